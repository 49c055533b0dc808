package journal

import "cmp"

// List records several reservations with one write. Its records keep their order among those of other callers. The
// zero value is an empty list, and Commit empties it again. A List is for one goroutine.
type List struct {
	group *group // has the list's newest records; the list counts among its callers
	err   error  // of the write of an earlier group
}

// Add is Reserve without the write. Nobody may learn of the reservation until Commit has returned nil.
func (j *Journal) Add(l *List, r *Reservation) error {
	if err := j.prepare(r); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if l.group != j.next {
		j.leaveGroup(l) // another caller has begun to write that group
		l.group = j.next
		l.group.callers++
	}
	j.next.buf = appendReserve(j.next.buf, recordReserve, r)
	j.Records.Add(1)
	return nil
}

// Commit writes a list's records. Once it returns nil, all of its reservations survive the process.
func (j *Journal) Commit(l *List) error {
	if l.group == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.leaveGroup(l)
	err := l.err
	*l = List{}
	return err
}

// leaveGroup waits until the list's group is written, if it has one. The caller holds j.mu.
func (j *Journal) leaveGroup(l *List) {
	if l.group != nil {
		l.err = cmp.Or(l.err, j.await(l.group))
	}
}
