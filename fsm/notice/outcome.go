package notice

import (
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MailEvery is the least time between two mails to one person.
const MailEvery = time.Minute

// StatusRateLimited is the status of an attempt that does not count in Delivery.Failed, unless the delivery ends with it.
const StatusRateLimited = 429

// Record says how attempts ended.
type Record struct {
	Outcomes []Outcome        `msgpack:"o"`
	Mailed   map[string]int64 `msgpack:"m,omitempty"` // when people got a mail
}

// Outcome is how one attempt of a delivery ended.
type Outcome struct {
	Account  string    `msgpack:"a"`
	Channel  string    `msgpack:"c"`
	Delivery ulid.ULID `msgpack:"d"`
	Attempt  Attempt   `msgpack:"t"`
	State    string    `msgpack:"s"` // Pending: it is tried again at NextAt
	NextAt   int64     `msgpack:"n,omitempty"`
	Done     []string  `msgpack:"l,omitempty"` // with Email: addresses that have it now
	Disable  string    `msgpack:"x,omitempty"` // why the channel gets nothing more; empty: it stays as it is
}

var _ fsm.AlertListener = (*State)(nil)

// Alerted implements fsm.AlertListener: it makes the deliveries of an alert.
func (s *State) Alerted(t *fsm.Txn, v fsm.ModuleView, a *schema.Alert) {
	for _, l := range s.accounts[a.Account] {
		a := l.channel.hears(v, a)
		if a == nil {
			continue
		}
		if to := l.channel.recipients(v, a); len(to) > 0 || l.channel.Type != Email {
			set, _ := v.Settings()
			l.deliver(t, deliveryID(set.ClusterID, l.channel, a), t.ConcealAlert(a), to)
		}
	}
}

// deliver makes a delivery that is due at once.
func (l *line) deliver(t *fsm.Txn, id ulid.ULID, a *schema.Alert, to []string) {
	c := l.channel
	l.storeDelivery(t, &Delivery{ID: id, Account: c.Account, Channel: c.ID, Alert: *a, State: Pending, Since: a.At, NextAt: a.At, Left: to})
	l.trim(t, MaxBacklog)
}

func (l *line) storeDelivery(t *fsm.Txn, d *Delivery) {
	l.keep(d)
	row := deliveryRow(d.Account, d.Channel, d.ID)
	t.Put(row, d)
	if d.State == Pending {
		t.Put(pendingRow(row), true)
	} else {
		t.Delete(pendingRow(row))
	}
}

// forget deletes a delivery.
func (l *line) forget(t *fsm.Txn, id ulid.ULID) {
	l.close(id)
	l.ids = without(l.ids, id, ulid.ULID.Compare)
	l.ended = without(l.ended, id, ulid.ULID.Compare)
	row := deliveryRow(l.channel.Account, l.channel.ID, id)
	t.Delete(row)
	t.Delete(pendingRow(row))
}

func (s *State) record(v fsm.ModuleView, r *Record) fsm.Plan {
	return fsm.Plan{Do: func(t *fsm.Txn) {
		for i := range r.Outcomes {
			s.end(t, v.Now(), &r.Outcomes[i])
		}
		if len(r.Mailed) > 0 {
			remember(t, s.mailed, rowMailed, r.Mailed, v.Now()-MailEvery.Milliseconds())
		}
	}}
}

// end applies one outcome. It does nothing if the delivery is gone, or has ended already.
func (s *State) end(t *fsm.Txn, now int64, o *Outcome) {
	l := s.line(o.Account, o.Channel)
	if l == nil || l.open[o.Delivery] == nil {
		return
	}
	d := *l.open[o.Delivery]
	d.Attempts = append(slices.Clone(d.Attempts[max(0, len(d.Attempts)+1-maxAttempts):]), o.Attempt)
	d.State, d.NextAt = o.State, o.NextAt
	succeeded := o.State == Delivered || len(o.Done) > 0
	isFree := o.Attempt.Status == StatusRateLimited && o.State == Pending && !t.Old(replay.RateLimitsUseAttempts)
	if !succeeded && !isFree {
		d.Failed++
	}
	d.Left = slices.DeleteFunc(slices.Clone(d.Left), func(to string) bool { return slices.Contains(o.Done, to) })
	if len(o.Done) > 0 && len(d.Left) == 0 {
		d.State = Delivered
	}
	if d.State != Pending {
		d.NextAt = 0
	}
	l.storeDelivery(t, &d)
	l.noteAttempt(t, &d, succeeded)
	if o.Disable != "" && l.channel.Disabled == "" {
		l.disable(t, now, o.Disable)
	}
}

func (l *line) disable(t *fsm.Txn, now int64, why string) {
	c := *l.channel
	c.Disabled, c.UpdatedAt = why, now
	l.store(t, &c, "channel.disable", l.channel)
	l.giveUp(t)
}

// giveUp ends what is pending. The latest MaxDeliveries can be replayed.
func (l *line) giveUp(t *fsm.Txn) {
	l.trim(t, MaxDeliveries)
	for _, open := range slices.Clone(l.due) {
		d := *open
		d.State, d.NextAt = Dead, 0
		l.storeDelivery(t, &d)
	}
}

func (s *State) test(v fsm.ModuleView, x *Test) (fsm.Plan, *schema.Error) {
	l, err := s.named(x.Name)
	if err != nil {
		return fsm.Plan{}, err
	}
	if l.channel.Disabled != "" {
		return fsm.Plan{}, conflict("The channel %q is disabled: %s. Enable it first.", x.ID, l.channel.Disabled)
	}
	if l.channel.Type == Email && len(l.channel.To) == 0 {
		return fsm.Plan{}, conflict("The channel %q has no fixed email address to send a test to. It only emails the members that an alert affects. Add an address to the channel, or test another channel.", x.ID)
	}
	to := l.channel.Listed(v)
	if l.channel.Type == Email && len(to) == 0 {
		return fsm.Plan{}, conflict("The channel %q has no recipients left: they have left the account, or can no longer see its alerts. Add another address.", x.ID)
	}
	a := &schema.Alert{Event: EventTest, At: v.Now(), Account: x.Account, Entity: x.Account, Target: x.ID}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		l.deliver(t, x.Delivery, a, to)
		t.Audit("channel.test", x.Account, x.ID, nil, nil)
	}}, nil
}

// replay makes a delivery pending again, under the same id.
func (s *State) replay(v fsm.ModuleView, given *Delivery) (fsm.Plan, *schema.Error) {
	d := *given
	l, err := s.named(Name{d.Account, d.Channel})
	switch {
	case err != nil:
		return fsm.Plan{}, err
	case !l.known(d.ID):
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "The channel %q has no delivery %q.", d.Channel,
			d.Name())
	case l.open[d.ID] != nil:
		return fsm.Plan{}, conflict("You do not need to resend this alert. Bursar is still trying to deliver it to the channel %[2]q, and retries automatically.", d.Name(), d.Channel)
	case l.channel.Disabled != "":
		return fsm.Plan{}, conflict("The channel %q is disabled: %s. Enable it first.", d.Channel, l.channel.Disabled)
	}
	d.State, d.Failed, d.Since, d.NextAt, d.Left = Pending, 0, v.Now(), v.Now(), l.channel.recipients(v, &d.Alert)
	if l.channel.Type == Email && len(d.Left) == 0 {
		return fsm.Plan{}, conflict("This alert cannot be resent, because the channel %q no longer has anyone to send it to. Add an email address to the channel, then retry.", d.Channel)
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		l.storeDelivery(t, &d)
		t.Audit("channel.replay", d.Account, d.Channel, nil, map[string]string{"delivery": d.Name()})
	}}, nil
}
