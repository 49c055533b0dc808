package spec

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// step is one transition.
type step struct {
	to     state
	due    bool // the system takes it by itself, sooner or later; callers and faults owe nothing
	breaks violation
	format string
	args   [4]int
}

func (s *step) String() string {
	var args []any
	for _, a := range s.args[:strings.Count(s.format, "%d")] {
		args = append(args, a)
	}
	return fmt.Sprintf(s.format, args...)
}

// steps collects the transitions out of one state.
type steps struct {
	*config
	from     *state
	caughtUp [nodes]bool
	list     []step
}

// step adds a transition, and returns its target for the caller to change before it adds the next.
func (x *steps) step(due bool, format string, args ...int) *state {
	x.list = slices.Grow(x.list, 1)[:len(x.list)+1]
	s := &x.list[len(x.list)-1]
	s.to, s.due, s.breaks, s.format = *x.from, due, "", format
	copy(s.args[:], args)
	return &s.to
}

func (x *steps) may(format string, args ...int) *state  { return x.step(false, format, args...) }
func (x *steps) must(format string, args ...int) *state { return x.step(true, format, args...) }

// origin returns the node that manages call i.
func (x *steps) origin(i int) *node { return &x.from.node[x.calls[i].origin] }

// expand returns the transitions out of a state. They are valid until its next call.
func (x *steps) expand(from *state) []step {
	x.from, x.list = from, x.list[:0]
	for n := range nodes {
		x.nodeSteps(n)
		x.leaseEntries(n)
		x.silenceSteps(n)
	}
	for i := range x.calls {
		x.callerSteps(i)
		x.callEntries(i)
		if !x.origin(i).down {
			x.originSteps(i)
		}
	}
	if x.reduced() {
		for i := range x.list {
			x.reduce(&x.list[i].to)
		}
	}
	return x.list
}

// visit is a state that the search has reached.
type visit struct {
	state
	parent int32 // -1 for the first state
	next   int32 // where its first due step leads; -1: it is at rest
}

const (
	pageSize         = 1 << 12
	defaultMaxStates = 3_000_000 // a state takes about 120 bytes
)

// visited is the set of states, numbered in the order of discovery. It compares whole states, so no
// collision of hashes hides one. A state and its mirror image are one element.
type visited struct {
	*config
	mirrors bool
	seed    maphash.Seed
	pages   []*[pageSize]visit
	count   int32
	table   []uint64 // open addressing: 32 bits of the hash, then the number plus 1
}

func (v *visited) at(id int32) *visit { return &v.pages[id/pageSize][id%pageSize] }

// add returns the number of a state, and whether it is new.
func (v *visited) add(s *state, parent int32) (id int32, added bool) {
	image, hash := *s, maphash.Comparable(v.seed, *s)
	if v.mirrors {
		image = v.mirror(image)
		hash += maphash.Comparable(v.seed, image)
	}
	hash >>= 32
	mask := uint64(len(v.table) - 1)
	i := hash & mask
	for ; v.table[i] != 0; i = (i + 1) & mask {
		if v.table[i]>>32 != hash {
			continue
		}
		id = int32(uint32(v.table[i])) - 1
		if old := &v.at(id).state; *old == *s || *old == image {
			return id, false
		}
	}
	id = v.count
	if id%pageSize == 0 {
		v.pages = append(v.pages, new([pageSize]visit))
	}
	*v.at(id) = visit{*s, parent, -1}
	v.count++
	v.table[i] = hash<<32 | uint64(v.count)
	if int(v.count) > len(v.table)/2 {
		v.double()
	}
	return id, true
}

func (v *visited) double() {
	old := v.table
	v.table = make([]uint64, 2*len(old))
	mask := uint64(len(v.table) - 1)
	for _, entry := range old {
		if entry == 0 {
			continue
		}
		i := entry >> 32 & mask
		for v.table[i] != 0 {
			i = (i + 1) & mask
		}
		v.table[i] = entry
	}
}

// result is the outcome of a search.
type result struct {
	states int
	found  violation // empty: none
	trace  []string  // a shortest way to it
}

func (r result) String() string {
	if r.found == "" {
		return fmt.Sprintf("%d states, no violation", r.states)
	}
	return fmt.Sprintf("%s, after %d states:\n\t%s", r.found, r.states, strings.Join(r.trace, "\n\t"))
}

// explore visits every state of a configuration, breadth first, until one breaks an invariant.
func explore(c config) result {
	c.maxStates = cmp.Or(c.maxStates, defaultMaxStates)
	x := steps{config: &c}
	v := visited{config: &c, mirrors: c.symmetric(), seed: maphash.MakeSeed(), table: make([]uint64, 1024)}
	first := c.first()
	v.add(&first, -1)
	for id := int32(0); id < v.count; id++ {
		if int(v.count) > c.maxStates {
			return result{states: int(v.count), found: unfinished}
		}
		here := v.at(id)
		if c.overspent(&here.state) {
			return v.failure(overspend, id)
		}
		list := x.expand(&here.state)
		for i := range list {
			s := &list[i]
			if s.breaks != "" {
				return v.failure(s.breaks, id, s.String())
			}
			if s.to == here.state {
				continue
			}
			if to, _ := v.add(&s.to, id); s.due && here.next < 0 {
				here.next = to
			}
		}
		if here.next < 0 {
			if found := c.atRest(&here.state); found != "" {
				return v.failure(found, id)
			}
		}
	}
	if id := v.circling(); id >= 0 {
		return v.failure(restless, id)
	}
	return result{states: int(v.count)}
}

// circling returns a state from which due steps never lead to rest, or -1. Without it, a protocol
// that is busy for ever would pass the checks at rest.
func (v *visited) circling() int32 {
	walk := make([]int32, v.count) // which walk has passed a state, plus 1
	for start := range v.count {
		id := start
		for ; id >= 0 && walk[id] == 0; id = v.at(id).next {
			walk[id] = start + 1
		}
		if id >= 0 && walk[id] == start+1 {
			return start
		}
	}
	return -1
}

// failure names the steps that have led to a state, followed by more.
func (v *visited) failure(found violation, id int32, more ...string) result {
	x := steps{config: v.config}
	var trace []string
	for here := v.at(id); here.parent >= 0; here = v.at(here.parent) {
		list := x.expand(&v.at(here.parent).state)
		i := slices.IndexFunc(list, func(s step) bool { return s.to == here.state })
		trace = append(trace, list[i].String())
	}
	slices.Reverse(trace)
	return result{int(v.count), found, append(trace, more...)}
}
