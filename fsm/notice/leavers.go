package notice

import (
	"bytes"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a channel outlives the access of the person whom it reaches.
//
// An address that is or was a member's gets nothing while that member is suspended or removed. If the member could read the
// channel's alerts when they were listed, it also stops with that role. Listing somebody who could not was a choice, which stays.
// Nothing tells who controls a URL or an outside address, so the channel records who chose it.

// NobodyListed says why an email channel has no address left.
const NobodyListed = "its addresses belong to members who have left, or have lost the role that let them read its alerts"

// Listed returns the addresses in To that get mail now.
func (c *Channel) Listed(v fsm.ModuleView) []string {
	return slices.DeleteFunc(slices.Clone(c.To), func(address string) bool {
		m := people.Of(v).MemberByAnyAddress(c.Account, address)
		if m == nil || v.Old(replay.AlertsOutliveAccess) {
			return false
		}
		hasLostRole := slices.Contains(c.Readers, m.ID) && !c.isReadBy(v, m)
		return m.HasLeft() || hasLostRole || m.IsSuspendedIn(v, c.place())
	})
}

// isReadBy reports whether a member's roles let them read the channel's alerts, whatever their status is.
func (c *Channel) isReadBy(v fsm.ModuleView, m *people.Member) bool {
	roles := &people.Rights{Account: m.Account, ID: m.ID, Grants: m.Grants}
	j := people.Of(v).Judge(v, roles, people.Read("alert"), c.place())
	return j.Allowed()
}

// ReachesOutside reports whether the channel sends to anything but members' addresses.
func (c *Channel) ReachesOutside(v fsm.ModuleView) bool {
	isOutside := func(address string) bool { return people.Of(v).MemberByAnyAddress(c.Account, address) == nil }
	return c.Disabled == "" && (c.Type != Email || slices.ContainsFunc(c.To, isOutside))
}

// noteAuthor sets By. old is nil if the channel is new.
func (c *Channel) noteAuthor(t *fsm.Txn, old *Channel) {
	c.By = t.Author()
	if old != nil && old.URL == c.URL && bytes.Equal(old.Sealed, c.Sealed) && slices.Equal(old.To, c.To) {
		c.By = old.By
	}
}

// noteReaders sets Readers. A reader stays one while they are listed, so a repeated put brings no mail back. old may be nil.
func (c *Channel) noteReaders(v fsm.ModuleView, old *Channel) {
	c.Readers = nil
	for _, address := range c.To {
		m := people.Of(v).MemberByAnyAddress(c.Account, address)
		if m == nil {
			continue
		}
		wasReader := old != nil && old.place() == c.place() && slices.Contains(old.Readers, m.ID)
		if wasReader || c.isReadBy(v, m) {
			c.Readers = append(c.Readers, m.ID)
		}
	}
}

var (
	_ fsm.MemberListener  = (*State)(nil)
	_ fsm.UpgradeListener = (*State)(nil)
)

// MemberStatusChanged implements fsm.MemberListener: it takes a leaver off the mail that is still waiting.
func (s *State) MemberStatusChanged(t *fsm.Txn, v fsm.ModuleView, account, member string) {
	if v.Old(replay.AlertsOutliveAccess) || !people.Of(v).Member(account, member).HasLeft() {
		return
	}
	isLeavers := func(address string) bool {
		m := people.Of(v).MemberByAnyAddress(account, address)
		return m != nil && m.ID == member
	}
	for _, l := range s.accounts[account] {
		if l.channel.Type != Email {
			continue
		}
		for _, pending := range slices.Clone(l.due) {
			if d := *pending; d.dropAddresses(isLeavers) {
				l.storeDelivery(t, &d)
			}
		}
	}
}

// dropAddresses takes addresses off a copy of a delivery, and reports whether it had any. It ends one that has none left.
func (d *Delivery) dropAddresses(is func(address string) bool) bool {
	if !slices.ContainsFunc(d.Left, is) {
		return false
	}
	d.Left = slices.DeleteFunc(slices.Clone(d.Left), is)
	if len(d.Left) == 0 && d.State == Pending {
		d.State = Dead
		d.NextAt = 0
	}
	return true
}

// Upgraded implements fsm.UpgradeListener: it notes the readers of stored channels.
func (s *State) Upgraded(t *fsm.Txn, v fsm.ModuleView, from schema.Version) {
	if !from.Old(replay.AlertsOutliveAccess) || v.Old(replay.AlertsOutliveAccess) {
		return
	}
	for _, account := range sorting.Keys(s.accounts) {
		for _, l := range s.accounts[account] {
			c := *l.channel
			c.noteReaders(v, nil)
			if len(c.Readers) > 0 {
				l.channel = &c
				t.Put(channelRow(account, c.ID), &c)
			}
		}
	}
}
