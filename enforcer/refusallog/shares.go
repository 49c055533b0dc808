package refusallog

import "container/heap"

// shares is a tree of who holds how much: the accounts, below each the levels of Label.Spender, and then the records.
// Every operation takes logarithmic time. It is not safe for concurrent use.
type shares struct {
	root   share
	groups map[groupName]*share
	clock  uint64 // counts the records that were added
}

type groupName struct {
	parent *share
	name   uint64
}

// share is a group, or a record. A group's bytes are the sum of its parts' bytes, and a group without parts is removed.
type share struct {
	groupName
	bytes  int
	latest uint64 // shares.clock when it last gained a record
	index  int    // in its parent's parts
	parts  parts
	entry  *entry // nil: it is a group
}

// add places an entry below the groups that path names, outermost first.
func (s *shares) add(e *entry, path [levels + 1]uint64) {
	if s.groups == nil {
		s.groups = map[groupName]*share{}
	}
	parent := &s.root
	for _, name := range path {
		group := s.groups[groupName{parent, name}]
		if group == nil {
			group = &share{groupName: groupName{parent, name}}
			s.groups[group.groupName] = group
			heap.Push(&parent.parts, group)
		}
		parent = group
	}
	s.clock++
	e.in = s
	e.share = share{parent: parent, entry: e}
	heap.Push(&parent.parts, &e.share)
	for at := &e.share; at != &s.root; at = at.parent {
		at.bytes += e.size
		at.latest = s.clock
		heap.Fix(&at.parent.parts, at.index)
	}
	s.root.bytes += e.size
}

func (s *shares) remove(e *entry) {
	for at := &e.share; at != &s.root; at = at.parent {
		at.bytes -= e.size
		if at.bytes > 0 {
			heap.Fix(&at.parent.parts, at.index)
			continue
		}
		heap.Remove(&at.parent.parts, at.index)
		if at.entry == nil {
			delete(s.groups, at.groupName)
		}
	}
	s.root.bytes -= e.size
	e.in = nil
}

// nextToGo returns the oldest entry of the largest group at each level. The tree must not be empty.
func (s *shares) nextToGo() *entry {
	at := &s.root
	for at.entry == nil {
		at = at.parts[0]
	}
	return at.entry
}

// entries appends all entries below a share, in no order.
func (s *share) entries(all []*entry) []*entry {
	if s.entry != nil {
		return append(all, s.entry)
	}
	for _, part := range s.parts {
		all = part.entries(all)
	}
	return all
}

// parts is a heap. Its first share loses a record next.
type parts []*share

func (p parts) Len() int { return len(p) }

func (p parts) Less(i, j int) bool {
	areGroups := p[i].entry == nil
	if areGroups && p[i].bytes != p[j].bytes {
		return p[i].bytes > p[j].bytes
	}
	return p[i].latest < p[j].latest
}

func (p parts) Swap(i, j int) {
	p[i], p[j] = p[j], p[i]
	p[i].index = i
	p[j].index = j
}

func (p *parts) Push(x any) {
	s := x.(*share)
	s.index = len(*p)
	*p = append(*p, s)
}

func (p *parts) Pop() any {
	last := len(*p) - 1
	s := (*p)[last]
	(*p)[last] = nil
	*p = (*p)[:last]
	if last < cap(*p)/4 { // a flood that has passed keeps no memory
		*p = append(parts(nil), *p...)
	}
	return s
}
