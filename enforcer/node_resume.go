package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// After a restart the replica may be older than the journal, and a snapshot does not say what has ended on
// the way to it. So the node makes its slots only when its boot is applied (rule N6), and compares its table
// with the state then and after every snapshot.

// restoreTable takes up the reservations of the journal. They are in no slot yet, and do not expire.
func (e *Enforcer) restoreTable(restored journal.State) {
	e.forgot = restored.Forgot
	for i := range restored.Reservations {
		rec := &restored.Reservations[i]
		if restored.Rebooted && rec.Expires != journal.Over && !rec.Logged {
			rec.Expires = max(rec.Expires, restored.Watermark) // the crash may have taken an extension (N8)
		}
		e.rates.restoreTies(rec.Ties, rec.Expires)
		e.table.adopt(rec.ID, rec.Account, func(sh *tableShard, r *reservation) {
			sh.begin(r, rec)
			r.logged = rec.Logged
			r.sent = rec.Logged
			r.restoreHolders(e.c.Node)
		})
	}
}

// resume builds the slots from table and replica. It runs in Applied, when the replica has everything
// that earlier boots have done.
func (e *Enforcer) resume(b *batch) {
	var rows map[string]*schema.Reservation
	e.m.View(func(v *fsm.View) { rows = v.ReservationsOf(e.c.Node) })
	ended := e.endedOf(rows)
	e.table.each(func(sh *tableShard, r *reservation) {
		row := rows[r.id.String()]
		delete(rows, r.id.String())
		switch {
		case row != nil:
			r.restore(sh, row)
		case r.logged || ended[r.id]:
			b.end(sh, r, ending{settled: true})
		default:
			e.restoreOnLease(r)
		}
		if r.expires == journal.Over && sh.byID[r.id] == r { // its release was not committed, and may be repeated
			e.endSoon(sh, r, &ending{})
		}
	})
	e.takeUpRows(rows)
}

// restore makes a restored reservation what its row says. The journal may lack an extension or a growth.
func (r *reservation) restore(sh *tableShard, row *schema.Reservation) {
	if r.logged, r.sent = true, true; r.expires == journal.Over {
		return
	}
	r.follow(sh, row, 0)
	for _, k := range row.Holds {
		if h := holdIn(&r.holds, k.Budget); h.Amount < k.Amount {
			h.Amount, h.On, r.outgrown = k.Amount, r.id.Node, true
		}
	}
}

// restoreOnLease sets aside what a restored reservation holds on this node.
func (e *Enforcer) restoreOnLease(r *reservation) {
	r.holds = e.onSuccessors(r.holds)
	for i := range r.holds {
		if h := &r.holds[i]; h.On == e.c.Node {
			if s := e.lockSlot(h.Budget); s != nil {
				h.leased = s.Restore(h.Amount)
				s.mu.Unlock()
			}
		}
	}
	if e.forgot && len(r.caller) > 0 && r.caller.at() < e.now()-fsm.MarkerLife.Milliseconds() {
		r.caller = nil // the crash may have taken its release, and the log no longer knows: it must not be charged
	}
}

// takeUpRows deals with rows of this node that the journal lacks. If the journal is whole, no caller was told
// of them (rule N7).
func (e *Enforcer) takeUpRows(rows map[string]*schema.Reservation) {
	var failed error
	for _, row := range rows {
		id, ok := hold.ParseID([]byte(row.ID))
		switch {
		case ok && !e.forgot:
			e.disown(id, row.Account)
		case ok:
			rec := journal.Reservation{ID: id, Account: row.Account, Expires: row.Expires, Logged: true}
			e.table.adopt(id, row.Account, func(sh *tableShard, r *reservation) {
				sh.begin(r, &rec)
				r.restore(sh, row)
			})
			if err := e.journal.Reserve(&rec); err != nil {
				failed = err
			}
		}
	}
	if e.forgot && failed == nil {
		failed = e.journal.Remembered()
	}
	if failed != nil {
		e.log.Warn("reservations could not be copied from the log to the journal; the next start does it again", "error", failed)
	}
}

// review finds what the entries that a snapshot has replaced did to this node's reservations.
func (e *Enforcer) review(b *batch, index uint64) {
	var rows map[string]*schema.Reservation
	e.m.View(func(v *fsm.View) { rows = v.ReservationsOf(e.c.Node) })
	ended := e.endedOf(rows)
	e.table.each(func(sh *tableShard, r *reservation) {
		if ended[r.id] && !r.awaitsOwn("") {
			b.end(sh, r, ending{settled: true})
		}
	})
	for _, row := range rows {
		b.made(row)
		b.changed(row, index)
	}
}

// endedOf returns the reservations of the table whose end the log has. One that cannot be looked up lives on.
func (e *Enforcer) endedOf(rows map[string]*schema.Reservation) map[hold.ID]bool {
	accounts := map[hold.ID]string{}
	e.table.each(func(_ *tableShard, r *reservation) {
		if r.account == "" { // an older journal has it for another node
			r.account = e.accountOf(r.holds)
		}
		if rows[r.id.String()] == nil {
			accounts[r.id] = r.account
		}
	})
	ended := map[hold.ID]bool{}
	for id, account := range accounts { // without a lock, because it reads the disk
		if is, err := e.m.ReservationEnded(account, id.String()); err != nil {
			e.log.Error("a reservation could not be looked up", "reservation", id, "error", err)
		} else if is {
			ended[id] = true
		}
	}
	return ended
}

// mayGive reports whether this node knows everything that its leases owe: every reservation is over that a
// crash of the machine may have made it forget, and everything is applied that was committed until then (N8).
func (e *Enforcer) mayGive(now int64) bool {
	from := e.admitFrom.Load()
	return from == 0 || min(now, e.c.Wall(e.fresh.moment())) >= from
}
