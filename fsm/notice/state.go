package notice

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ID is the module's number in the log and in the store.
const ID = 5

// State is the module. Read it only inside fsm.Machine.View. What it returns is never changed in place,
// so it may be kept.
type State struct {
	accounts map[string][]*line // ascending by the channel's id
	mailed   map[string]int64   // when people got their last mail, if that was less than MailEvery ago
	reported map[string]int64   // when something was last reported, if that was less than ReportEvery ago
}

// New returns the module before its first command.
func New() *State {
	return &State{accounts: map[string][]*line{}, mailed: map[string]int64{}, reported: map[string]int64{}}
}

// Of returns the module as of a view, or nil if the machine was opened without it.
func Of(v fsm.ModuleView) *State {
	s, _ := v.Module(ID).(*State)
	return s
}

// The module's rows.
const (
	rowChannel  = "c" // account NUL channel: Channel
	rowDelivery = "d" // account NUL channel NUL id: Delivery
	rowPending  = "p" // the same key, for each delivery that is pending: nothing
	rowHealth   = "h" // account NUL channel: Health
	rowMailed   = "m" // address: time
	rowReported = "r" // account NUL event NUL target: time
)

func channelRow(account, id string) string { return rowChannel + account + "\x00" + id }

func deliveryRow(account, channel string, id ulid.ULID) string {
	return rowDelivery + account + "\x00" + channel + "\x00" + id.String()
}

func pendingRow(deliveryRow string) string { return rowPending + deliveryRow[len(rowDelivery):] }

// Load implements fsm.Module. It reads only pending deliveries; of the others it keeps the ids.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	err := fsm.EachRow(r, rowChannel, func(_ string, c *Channel) {
		s.accounts[c.Account] = append(s.accounts[c.Account], newLine(c)) // the rows are in order
	})
	if err != nil {
		return nil, err // its deliveries would have no channel
	}
	pending := map[string]bool{}
	err = errors.Join(
		fsm.EachRow(r, rowHealth, func(key string, h *Health) {
			account, id, _ := strings.Cut(key, "\x00")
			s.line(account, id).health = *h
		}),
		r.Scan(rowPending, func(key string, _ []byte) error {
			pending[key[len(rowPending):]] = true
			return nil
		}),
		r.Scan(rowDelivery, func(key string, value []byte) error {
			parts := strings.Split(key[len(rowDelivery):], "\x00")
			l := s.line(parts[0], parts[1])
			id, err := ulid.ParseStrict(parts[2])
			if err != nil {
				return err
			}
			l.ids = append(l.ids, id)
			if !pending[key[len(rowDelivery):]] {
				l.ended = append(l.ended, id)
				return nil
			}
			d := new(Delivery)
			l.open[id], l.due = d, append(l.due, d)
			return schema.DecodeValue(value, d)
		}),
		times(r, rowMailed, s.mailed),
		times(r, rowReported, s.reported),
	)
	for _, lines := range s.accounts {
		for _, l := range lines {
			slices.SortFunc(l.due, byDue)
		}
	}
	return s, err
}

func times(r fsm.ModuleReader, row string, into map[string]int64) error {
	return fsm.EachRow(r, row, func(key string, at *int64) { into[key] = *at })
}

// find returns the place of a channel in its account's list.
func (s *State) find(account, id string) (at int, found bool) {
	return slices.BinarySearchFunc(s.accounts[account], id, func(l *line, id string) int { return cmp.Compare(l.channel.ID, id) })
}

// line returns a channel with its deliveries, or nil.
func (s *State) line(account, id string) *line {
	if at, found := s.find(account, id); found {
		return s.accounts[account][at]
	}
	return nil
}

// Channel returns a channel, or nil.
func (s *State) Channel(account, id string) *Channel {
	if l := s.line(account, id); l != nil {
		return l.channel
	}
	return nil
}

// Channels returns an account's channels by id.
func (s *State) Channels(account string) (all []*Channel) {
	for _, l := range s.accounts[account] {
		all = append(all, l.channel)
	}
	return all
}

// Due calls f for each channel that has pending deliveries, with those that are due at a time, the
// longest due first. The order of the channels has no meaning.
func (s *State) Due(now int64, f func(c *Channel, due []*Delivery)) {
	for _, lines := range s.accounts {
		for _, l := range lines {
			n, _ := slices.BinarySearchFunc(l.due, now+1, func(d *Delivery, now int64) int { return cmp.Compare(d.NextAt, now) })
			if n > 0 {
				f(l.channel, l.due[:n])
			}
		}
	}
}

// Failure returns what went wrong in the latest attempt of a channel's latest delivery that was tried, or "" if that
// one arrived.
func Failure(m *fsm.Machine, account, channel string) (string, error) {
	const lookBack = 10
	latest, _, err := List(m, account, channel, "", lookBack)
	for _, d := range latest {
		if len(d.Attempts) == 0 {
			continue
		}
		last := d.Attempts[len(d.Attempts)-1]
		switch {
		case d.State == Delivered || d.Failed == 0:
			return "", err
		case last.Status != 0:
			return fmt.Sprintf("its receiver responded with %d", last.Status), err
		}
		return last.Answer, err
	}
	return "", err
}

// Mailed returns when a person got his last mail, or 0 if that is longer ago than MailEvery.
func (s *State) Mailed(address string) int64 { return s.mailed[address] }

// Read returns one delivery, or nil.
func Read(m *fsm.Machine, account, channel string, id ulid.ULID) (*Delivery, error) {
	d := new(Delivery)
	ok, err := fsm.ReadModule(m, ID, deliveryRow(account, channel, id), d)
	if !ok {
		return nil, err
	}
	return d, err
}

// List returns a channel's deliveries, newest first. It goes on below after, which is empty at the
// start; next is empty at the end.
func List(m *fsm.Machine, account, channel, after string, limit int) (all []Delivery, next string, err error) {
	var ids []ulid.ULID
	before, paged := ParseID(after)
	m.View(func(v *fsm.View) {
		l := Of(v).line(account, channel)
		if l == nil {
			return
		}
		end := len(l.ids)
		if paged {
			end, _ = slices.BinarySearchFunc(l.ids, before, ulid.ULID.Compare)
		}
		ids = slices.Clone(l.ids[max(0, end-limit-1):end])
	})
	slices.Reverse(ids)
	for i, id := range ids {
		if i == limit {
			return all, all[i-1].Name(), nil
		}
		d, err := Read(m, account, channel, id)
		if err != nil {
			return nil, "", err
		}
		if d != nil { // it may have gone since the view
			all = append(all, *d)
		}
	}
	return all, "", nil
}
