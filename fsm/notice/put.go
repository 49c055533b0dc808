package notice

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// put makes or replaces a channel. A webhook keeps its secrets, and a channel the URL of which people
// see only a part.
func (s *State) put(v fsm.ModuleView, c *Channel, part string) (fsm.Plan, *fsm.Error) {
	if v.Account(c.Account) == nil {
		return fsm.Plan{}, &fsm.Error{Code: fsm.CodeNotFound, Message: "there is no account " + c.Account}
	}
	var f fsm.Faults
	c.check(&f, v)
	l := s.line(c.Account, c.ID)
	var old *Channel
	if c.CreatedAt, c.UpdatedAt = v.Now(), v.Now(); l != nil {
		old = l.channel
		c.CreatedAt = old.CreatedAt
		if c.Sealed == nil && c.URL == old.URL {
			c.Sealed = old.Sealed
		}
		if c.Type == Webhook && len(old.Secrets) > 0 {
			c.Secrets = old.Secrets
		}
	}
	if c.Type == Webhook && len(c.Secrets) == 0 {
		f.Add("secret", "is missing")
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if old == nil && len(s.accounts[c.Account]) >= MaxChannels {
		err := conflict("account %q has %d channels, as many as an account can have; delete one first", c.Account, MaxChannels)
		err.Numbers = map[string]int64{"limit": MaxChannels}
		return fsm.Plan{}, err
	}
	if old == nil && part != "" {
		if err := s.roomInPart(v, c.Account, part); err != nil {
			return fsm.Plan{}, err
		}
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		if !t.Old(replay.AlertsOutliveAccess) {
			c.noteAuthor(t, old)
			c.noteReaders(v, old)
		}
		if l == nil {
			at, _ := s.find(c.Account, c.ID)
			l = newLine(c)
			s.accounts[c.Account] = slices.Insert(s.accounts[c.Account], at, l)
		}
		l.store(t, c, "channel.put", old)
		if c.Disabled != "" {
			l.giveUp(t)
		}
	}}, nil
}

// roomInPart refuses a new channel with which a part of an account would crowd out the others.
func (s *State) roomInPart(v fsm.ModuleView, account, part string) *fsm.Error {
	const advice = "Delete one, or ask an admin of the whole account to add this one."
	inPart := 0
	for _, l := range s.accounts[account] {
		if v.Within(account, l.channel.place(), part) {
			inPart++
		}
	}
	switch {
	case inPart >= MaxChannelsOfPart:
		return conflict("%q has %d channels, and its admins may fill it to %d. %s", part, inPart, MaxChannelsOfPart, advice)
	case len(s.accounts[account]) >= MaxChannels-ReservedChannels:
		return conflict("The account's last %d channels are reserved. %s", ReservedChannels, advice)
	}
	return nil
}

// store replaces a channel. old is nil if it is new.
func (l *line) store(t *fsm.Txn, c *Channel, action string, old *Channel) {
	l.channel = c
	t.Put(channelRow(c.Account, c.ID), c)
	t.Audit(action, c.Account, c.ID, old.document(), c.document())
}

func (c *Channel) check(f *fsm.Faults, v fsm.ModuleView) {
	f.ID("id", "ID", c.ID)
	switch c.Type {
	case Webhook, Slack:
		if c.URL == "" || len(c.URL) > maxURLBytes {
			f.Add("url", "must have 1 to %d bytes", maxURLBytes)
		}
		if len(c.To) > 0 {
			f.Add("to", "is for channels of type email; leave it out")
		}
		if c.Concerned {
			f.Add("to_concerned", "is for channels of type email; leave it out")
		}
	case Email:
		if len(c.To) == 0 && !c.Concerned || len(c.To) > MaxPeople {
			f.Add("to", "has %d addresses; give 1 to %d", len(c.To), MaxPeople)
		}
		if len(c.To) == 0 && c.Concerned && c.names(fsm.EventWeeklySummary) {
			f.Add("to", "is empty, and %s concerns no single member; give the addresses of its readers", fsm.EventWeeklySummary)
		}
		if c.URL != "" {
			f.Add("url", "does not go with type email; leave it out")
		}
	default:
		f.Add("type", "is %q; use webhook, slack or email", c.Type)
	}
	if len(c.Events) == 0 || len(c.Events) > MaxEvents {
		f.Add("events", "has %d items; give 1 to %d", len(c.Events), MaxEvents)
	}
	for _, pattern := range c.Events {
		if !fsm.ValidEventPattern(pattern) || v.Old(unknownUnder(pattern)) {
			f.Add("events", "has %q, which no alert has; use events such as %s, groups such as budget.*, or *", pattern, fsm.EventThreshold)
		}
	}
	if c.Entity != "" && v.Entity(c.Account, c.Entity) == nil {
		f.Add("entity", "is %q, which is not an entity of account %q", c.Entity, c.Account)
	}
}

func (s *State) delete(n *Name) (fsm.Plan, *fsm.Error) {
	l, err := s.named(*n)
	if err != nil {
		return fsm.Plan{}, err
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		l.keepLatest(t, 0)
		l.setHealth(t, Health{})
		at, _ := s.find(n.Account, n.ID)
		s.accounts[n.Account] = slices.Delete(s.accounts[n.Account], at, at+1)
		t.Delete(channelRow(n.Account, n.ID))
		t.Audit("channel.delete", n.Account, n.ID, l.channel.document(), nil)
	}}, nil
}

func (s *State) rotate(v fsm.ModuleView, r *Rotate) (fsm.Plan, *fsm.Error) {
	l, err := s.named(r.Name)
	if err != nil {
		return fsm.Plan{}, err
	}
	var f fsm.Faults
	if r.OverlapMS < 0 || r.OverlapMS > MaxOverlap.Milliseconds() {
		f.Add("overlap_ms", "is %d; use 0 to %d, which is %d days", r.OverlapMS, MaxOverlap.Milliseconds(), int(MaxOverlap.Hours()/24))
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if l.channel.Type != Webhook {
		return fsm.Plan{}, conflict("channel %q is of type %s and has no secret; only webhooks are signed", r.ID, l.channel.Type)
	}
	c := *l.channel
	c.UpdatedAt, c.Secrets = v.Now(), []Secret{{Sealed: r.Sealed}}
	end := v.Now() + r.OverlapMS
	for _, before := range l.channel.Secrets {
		if before.Until == 0 || before.Until > end {
			before.Until = end
		}
		if before.Until > v.Now() {
			c.Secrets = append(c.Secrets, before)
		}
	}
	if len(c.Secrets) > MaxSecrets {
		return fsm.Plan{}, conflict("%d secrets of channel %q would sign at once, and at most %d can; rotate with overlap_ms 0, or wait until an overlap is over", len(c.Secrets), c.ID, MaxSecrets)
	}
	return fsm.Plan{Do: func(t *fsm.Txn) { l.store(t, &c, "channel.rotate", l.channel) }}, nil
}
