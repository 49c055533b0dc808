package notice

import (
	"cmp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The types of channels.
const (
	Webhook = "webhook"
	Slack   = "slack"
	Email   = "email"
)

// Limits of channels.
const (
	MaxChannels = 100 // of an account

	// Somebody who manages only a part of an account may fill that part to MaxChannelsOfPart, and may not take the
	// account's last ReservedChannels.
	MaxChannelsOfPart = 20
	ReservedChannels  = 20

	MaxPeople   = 20                  // to whom one channel sends mail
	MaxEvents   = 32                  // patterns of one channel
	MaxSecrets  = 8                   // with which one webhook is signed at once
	MaxOverlap  = 90 * 24 * time.Hour // how long a replaced secret may go on signing
	maxURLBytes = 2_048
)

// Channel says where an account's alerts go. It is never changed in place.
type Channel struct {
	Account   string   `msgpack:"a"`
	ID        string   `msgpack:"i"`
	Type      string   `msgpack:"k"`
	URL       string   `msgpack:"u,omitempty"` // as people may see it
	Sealed    []byte   `msgpack:"x,omitempty"` // the whole URL, if people see only a part of it; see URLField
	To        []string `msgpack:"t,omitempty"` // addresses, with Email
	Events    []string `msgpack:"e"`           // events, and groups as budget.*
	Entity    string   `msgpack:"n,omitempty"` // only alerts of it and of what is below it; empty: all
	Secrets   []Secret `msgpack:"s,omitempty"` // of a webhook, the newest first
	Disabled  string   `msgpack:"d,omitempty"` // why nothing is sent; empty: the channel is active
	CreatedAt int64    `msgpack:"c"`
	UpdatedAt int64    `msgpack:"m"`

	Concerned bool `msgpack:"p,omitempty"` // with Email: it also writes to the members whom an alert is for

	// The state machine sets these two; see leavers.go.
	By      string   `msgpack:"b,omitempty"` // the member who has chosen its receiver; may be empty
	Readers []string `msgpack:"r,omitempty"` // the members in To who could read its alerts when they were listed
}

// Secret signs the calls of a webhook.
type Secret struct {
	Sealed []byte `msgpack:"s"`           // see SecretField
	Until  int64  `msgpack:"u,omitempty"` // 0: until it is replaced
}

// SecretField and URLField are the places that a channel's secrets are sealed for.
func SecretField(channel string) string { return "channel/" + channel + "/secret" }
func URLField(channel string) string    { return "channel/" + channel + "/url" }

// hears returns an alert as the channel gets it, or nil. A hard budget usually stops calls just short of its limit. So a
// channel that takes thresholds, but not EventExhausted, gets that event as the threshold 100, and only one of the two.
func (c *Channel) hears(v fsm.ModuleView, a *schema.Alert) *schema.Alert {
	isAboutStop := a.Event == schema.EventExhausted || a.Event == schema.EventThreshold
	takesExhausted := slices.ContainsFunc(c.Events, func(p string) bool { return fsm.MatchEvent(p, schema.EventExhausted) })
	switch {
	case !isAboutStop, a.Budget == nil, takesExhausted, v.Old(replay.ExhaustionRepeats):
	case a.Budget.RepeatsFull:
		return nil
	case a.Event == schema.EventExhausted:
		a = new(*a)
		a.Event = schema.EventThreshold
		a.Budget = new(*a.Budget)
		a.Budget.Threshold = 100
	}
	if !c.wants(v, a) {
		return nil
	}
	return a
}

// wants reports whether the channel is told of an alert.
func (c *Channel) wants(v fsm.ModuleView, a *schema.Alert) bool {
	if a.Event == schema.EventWeeklySummary { // each place has its own
		return c.names(a.Event) && c.place() == a.Entity
	}
	if a.IsCustomersSpike() && c.Entity == a.Entity { // that channel may lead to the customer, who must not learn the cost
		return false
	}
	return c.Disabled == "" && slices.ContainsFunc(c.Events, func(p string) bool { return fsm.MatchEvent(p, a.Event) }) &&
		(v.Within(a.Account, a.Entity, c.Entity) || isForLeads(v, a, c.Entity))
}

// names reports whether a channel asks for an event by its name or its group. That it asks for all is not enough.
func (c *Channel) names(event string) bool {
	return c.Disabled == "" && slices.ContainsFunc(c.Events, func(p string) bool { return p != "*" && fsm.MatchEvent(p, event) })
}

func (c *Channel) place() string { return cmp.Or(c.Entity, c.Account) }

// Naming returns the places whose channels name an event, each once and in no order.
func (s *State) Naming(event string) (places []schema.EntityID) {
	for account, lines := range s.accounts {
		first := len(places)
		for _, l := range lines {
			place := schema.EntityID{Account: account, ID: l.channel.place()}
			if l.channel.names(event) && !slices.Contains(places[first:], place) {
				places = append(places, place)
			}
		}
	}
	return places
}

// SlackMask is the mask of every incoming webhook at Slack itself.
const SlackMask = "https://hooks.slack.com/…"

// document is the channel in the audit trail, without its secrets.
func (c *Channel) document() any {
	if c == nil {
		return nil
	}
	doc := map[string]any{
		"id": c.ID, "type": c.Type, "url": schema.SecretURL{URL: c.URL, Sealed: string(c.Sealed)},
		"to": c.To, "events": c.Events, "entity": c.Entity, "disabled": c.Disabled, "secrets": len(c.Secrets),
	}
	if c.Concerned {
		doc["to_concerned"] = true
	}
	return doc
}

// Secrets implements fsm.SecretHolder.
func (s *State) Secrets(visit func(fsm.StoredSecret)) {
	for _, lines := range s.accounts {
		for _, l := range lines {
			c := l.channel
			field := func(part string, sealed *[]byte) {
				name := fsm.SecretName{Account: c.Account, Kind: "channel", ID: c.ID, Part: part}
				visit(fsm.StoredSecret{SecretName: name, Sealed: sealed, Key: channelRow(c.Account, c.ID), Row: c})
			}
			field("URL", &c.Sealed)
			for i := range c.Secrets {
				part := "signing secret"
				if i > 0 { // a rotation has replaced it
					part = ""
				}
				field(part, &c.Secrets[i].Sealed)
			}
		}
	}
}
