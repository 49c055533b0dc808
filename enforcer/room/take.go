package room

import "math"

// Taken is the receipt for an amount that a check has set aside. The zero value stands for nothing.
type Taken struct{ amount int64 }

// Held is an amount that a reservation has on the lease. Only a Change frees it.
type Held struct{ amount int64 }

// Amount returns how much is held.
func (h Held) Amount() int64 { return h.amount }

// Keep adds what was taken to what a reservation holds. It cannot be undone afterwards.
func (h *Held) Keep(t *Taken) {
	h.amount += t.amount
	t.amount = 0
}

// Take sets an amount aside if a hard budget has that much on the lease, or if the budget refuses nothing.
// left is what is available then. It needs no lock.
func (r *Room) Take(amount int64) (t Taken, left int64, ok bool) {
	least := amount
	if r.Kind() > Tight {
		// A soft or unlimited budget may go below zero. Only a closed room refuses.
		least = closed/2 + 1
	}
	for {
		v := r.avail.Load()
		if v < least {
			return Taken{}, v, false
		}
		if r.avail.CompareAndSwap(v, v-amount) {
			r.taken.Add(amount)
			return Taken{amount}, v - amount, true
		}
	}
}

// Undo gives back what was taken and not kept. It needs no lock.
func (r *Room) Undo(t *Taken) {
	r.avail.Add(t.amount)
	t.amount = 0
}

// Want counts demand that the lease was too small for. It needs no lock.
func (r *Room) Want(amount int64) { r.taken.Add(amount) }

// Restore sets aside what a reservation of an earlier boot holds, even if there is too little.
func (r *Room) Restore(amount int64) Held {
	r.avail.Add(-amount)
	r.Excuse()
	return Held{amount}
}

// takeUpTo sets aside as much of an amount as it can, and returns how much. It may take avail down to −below.
func (r *Room) takeUpTo(amount, below int64) int64 {
	for {
		v := r.avail.Load()
		got := min(amount, v+below)
		if got <= 0 {
			return 0
		}
		if r.avail.CompareAndSwap(v, v-got) {
			return got
		}
	}
}

// Pending is the receipt for what an accepted event charges beyond its reservation.
type Pending struct {
	// drawn is the part that the lease covers, and overdraft is the rest.
	drawn, overdraft int64
}

// Drawn returns the part that the lease covers.
func (p Pending) Drawn() int64 { return p.drawn }

// Draw counts an amount that an event charges. The lease covers as much of it as is available.
func (r *Room) Draw(amount int64) Pending {
	var got int64
	if r.b.Leased {
		got = r.takeUpTo(amount, 0)
		r.taken.Add(got)
	}
	r.pending += got
	r.overdraft += amount - got
	r.rebase(got)
	return Pending{got, amount - got}
}

// Pend counts the charge of an event for which it is already decided how much the lease covers, as for an event from
// the outbox after a restart. It counts the charge even if the lease has too little.
func (r *Room) Pend(drawn, overdraft int64) Pending {
	r.pending += drawn
	r.overdraft += overdraft
	r.rebase(0)
	if drawn > 0 {
		r.Excuse()
	}
	return Pending{drawn, overdraft}
}

// Unpend takes back a charge that was never sent to the log: its event could not be stored, or is charged anew.
func (r *Room) Unpend(p *Pending) {
	r.pending -= p.drawn
	r.overdraft -= p.overdraft
	r.rebase(0)
	*p = Pending{}
}

// GiveUp takes up to an amount off the books for a release, and returns how much. That includes room held back
// as excess, because a lease may be given back even if it cannot be spent.
func (r *Room) GiveUp(amount int64) int64 {
	got := r.takeUpTo(amount, r.Excess())
	r.releasing += got
	r.rebase(got)
	return got
}

// Drain takes all that is available off the books for a DrainNode, and returns what has to stay on the lease.
func (r *Room) Drain() (keep int64) {
	got := r.takeUpTo(math.MaxInt64, 0)
	r.releasing += got
	r.drained += got
	r.rebase(got)
	return max(0, r.Held()+r.pending)
}

// Credit lets the node spend a grant of lease as soon as the leader reports it. The grant counts until the replica
// has applied its index, and so shows it as part of the lease.
func (r *Room) Credit(amount int64, index uint64) {
	if amount > 0 && index > r.index {
		r.credits = append(r.credits, credit{amount, index})
		r.rebase(0)
	}
}
