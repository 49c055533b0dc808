package notice

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// put makes or replaces a channel. A webhook keeps its secrets, and a channel the URL of which people
// see only a part.
func (s *State) put(v fsm.ModuleView, c *Channel, part string) (fsm.Plan, *schema.Error) {
	if v.Account(c.Account) == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no account %[1]q.", c.Account)
	}
	var f schema.Faults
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
		f.Add("secret", "The webhook's signing secret is missing.")
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if old == nil && len(s.accounts[c.Account]) >= MaxChannels {
		err := conflict("The account %s has %d channels, which is the limit. Delete one first.", message.Account(c.Account), MaxChannels)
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
func (s *State) roomInPart(v fsm.ModuleView, account, part string) *schema.Error {
	const advice = "Delete a channel, or ask an admin of the whole account to add this one."
	inPart := 0
	for _, l := range s.accounts[account] {
		if v.Within(account, l.channel.place(), part) {
			inPart++
		}
	}
	switch {
	case inPart >= MaxChannelsOfPart:
		return conflict("You cannot add a channel, because %[2]s already has %[1]d channels, and the limit is %[3]d. %[4]s", inPart, message.Entity(part), MaxChannelsOfPart, advice)
	case len(s.accounts[account]) >= MaxChannels-ReservedChannels:
		return conflict("You cannot add a channel, because the account is close to its channel limit. The last %d channels are reserved for admins of the whole account. %s", ReservedChannels, advice)
	}
	return nil
}

// store replaces a channel. old is nil if it is new.
func (l *line) store(t *fsm.Txn, c *Channel, action string, old *Channel) {
	l.channel = c
	t.Put(channelRow(c.Account, c.ID), c)
	t.Audit(action, c.Account, c.ID, old.document(), c.document())
}

func (c *Channel) check(f *schema.Faults, v fsm.ModuleView) {
	f.ID("id", "channel's ID", c.ID)
	switch c.Type {
	case Webhook, Slack:
		if c.URL == "" || len(c.URL) > maxURLBytes {
			f.Add("url", "The channel needs a URL of at most %d bytes.", maxURLBytes)
		}
		if len(c.To) > 0 {
			f.Add("to", "Only an email channel can have recipients. Remove them, or choose the type email.")
		}
		if c.Concerned {
			f.Add("to_concerned", "Only an email channel can notify the members affected by an alert. Turn that off, or choose the type email.")
		}
	case Email:
		if len(c.To) == 0 && !c.Concerned || len(c.To) > MaxPeople {
			f.Add("to", "The channel has %d recipients. Enter 1 to %d email addresses.", len(c.To), MaxPeople)
		}
		if len(c.To) == 0 && c.Concerned && c.names(schema.EventWeeklySummary) {
			f.Add("to", "This channel sends the weekly summary, but has no recipients for it. Enter their email addresses.")
		}
		if c.URL != "" {
			f.Add("url", "An email channel cannot have a URL. Remove it, or choose another type.")
		}
	default:
		f.Add("type", "There is no channel type %q. Choose webhook, slack or email.", c.Type)
	}
	if len(c.Events) == 0 || len(c.Events) > MaxEvents {
		f.Add("events", "You selected %d events for this channel. Select 1 to %d.", len(c.Events), MaxEvents)
	}
	for _, pattern := range c.Events {
		if !fsm.ValidEventPattern(pattern) || v.Old(unknownUnder(pattern)) {
			f.Add("events", "There is no event %q. Enter an event such as %s, a group such as budget.*, or * for all events.", pattern, schema.EventThreshold)
		}
	}
	if c.Entity != "" && v.Entity(c.Account, c.Entity) == nil {
		f.Add("entity", "There is no team, customer or key with the ID %[1]q. Choose an existing one for the channel.", c.Entity, c.Account)
	}
}

func (s *State) delete(n *Name) (fsm.Plan, *schema.Error) {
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

func (s *State) rotate(v fsm.ModuleView, r *Rotate) (fsm.Plan, *schema.Error) {
	l, err := s.named(r.Name)
	if err != nil {
		return fsm.Plan{}, err
	}
	var f schema.Faults
	if r.OverlapMS < 0 || r.OverlapMS > MaxOverlap.Milliseconds() {
		f.Add("overlap_ms", "The overlap must be from 0 to %[3]d days. This is how long the old secret keeps working.", r.OverlapMS, MaxOverlap.Milliseconds(), int(MaxOverlap.Hours()/24))
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if l.channel.Type != Webhook {
		return fsm.Plan{}, conflict("The channel %q is of type %s, so it has no secret to rotate. Only webhooks have one.", r.ID, l.channel.Type)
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
		return fsm.Plan{}, conflict("The channel %[2]q can have at most %[3]d signing secrets at a time. Wait until an old secret expires, or rotate with an overlap of 0, which stops all old secrets from working at once.", len(c.Secrets), c.ID, MaxSecrets)
	}
	return fsm.Plan{Do: func(t *fsm.Txn) { l.store(t, &c, "channel.rotate", l.channel) }}, nil
}
