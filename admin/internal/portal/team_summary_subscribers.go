package portal

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Finance may not manage channels, but may read all that a weekly summary says. So it may put its own address on one
// channel, which carries nothing else.
//
// The hazard: a channel mails an address, whatever has become of its member. So the leader takes off those who may no
// longer subscribe, before it raises a summary.

// subscribersChannel is the id of that channel. It exists while it has a subscriber.
const subscribersChannel = "weekly-summary-subscribers"

// subscriberNeeds are what a subscriber must be allowed in the whole account.
var subscriberNeeds = []people.Permission{"statement:write", "ledger:read", "assignment:read"}

func (h *Handlers) summaryRoutes() {
	const path = "/v1/accounts/{account}/me/weekly-summary"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-my-summary", Tag: "alerts",
		Summary: "Whether the caller has subscribed to the weekly summary; for members", Reach: api.OfAccount, Needs: "statement:read"}, h.getSubscription)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-my-summary", Tag: "alerts", BeginsEmpty: true,
		Summary: "Have the account's weekly summary mailed to the caller, or stop that; for members, who also need ledger:read and assignment:read", Reach: api.OfAccount, Needs: "statement:write"}, h.putSubscription)
}

// subscription is a caller's place on the channel.
type subscription struct {
	address   string
	channel   *notice.Channel // nil: nobody has subscribed
	others    []string        // the channel's addresses that are not the caller's
	isPresent bool
}

func (h *Handlers) readSubscription(ctx context.Context, account string) (s subscription, index uint64, err error) {
	index, err = h.View(func(v *fsm.View) error {
		me := people.Of(v).Member(account, api.Caller(ctx).Actor().ID)
		if me == nil || !api.Caller(ctx).Is(me.ID) {
			return api.NotFound("Only signed-in members can subscribe to the weekly summary. Sign in as a member, or add an alert channel for the event %s to receive the summary there.", schema.EventWeeklySummary)
		}
		s.address = people.Of(v).Address(me)
		s.channel = notice.Of(v).Channel(account, subscribersChannel)
		if s.channel == nil {
			return nil
		}
		for _, to := range s.channel.To {
			if m := people.Of(v).MemberByAnyAddress(account, to); m != nil && m.ID == me.ID {
				s.isPresent = true
			} else {
				s.others = append(s.others, to)
			}
		}
		return nil
	})
	return s, index, err
}

func (h *Handlers) getSubscription(ctx context.Context, in *api.AccountInput) (*api.Response[client.SummarySubscription], error) {
	s, index, err := h.readSubscription(ctx, in.Account)
	subscribed := s.isPresent && carriesOnlySummary(s.channel)
	return &api.Response[client.SummarySubscription]{Index: index, Body: client.SummarySubscription{Subscribed: subscribed}}, err
}

type putSubscriptionInput struct {
	Account string `path:"account"`
	Body    client.SummarySubscription
}

func (h *Handlers) putSubscription(ctx context.Context, in *putSubscriptionInput) (*api.Response[client.SummarySubscription], error) {
	for _, needs := range subscriberNeeds {
		if err := h.Allow(ctx, in.Account, needs, in.Account); err != nil {
			return nil, err
		}
	}
	read := schema.Revision{Index: h.Applied(), Account: in.Account, Targets: []string{subscribersChannel}}
	s, _, err := h.readSubscription(ctx, in.Account)
	if err != nil {
		return nil, err
	}
	if s.channel != nil && !carriesOnlySummary(s.channel) {
		return nil, api.Conflict("You cannot change your weekly summary subscription here, because its alert channel %q was edited or disabled. Ask an admin to add or remove your email address in that channel.", subscribersChannel)
	}
	to := s.others
	if in.Body.Subscribed {
		to = append(to, s.address)
	}
	if s.isPresent != in.Body.Subscribed {
		err = h.Propose(h.IfUnchanged(ctx, read), setSubscribers(in.Account, to))
	}
	return &api.Response[client.SummarySubscription]{Index: h.Applied(), Body: in.Body}, err
}

// carriesOnlySummary reports whether the channel is still as setSubscribers writes it. Otherwise it is an admin's.
func carriesOnlySummary(c *notice.Channel) bool {
	isPlainMail := c.Type == notice.Email && !c.Concerned && c.Entity == "" && c.Disabled == ""
	return isPlainMail && slices.Equal(c.Events, []string{schema.EventWeeklySummary})
}

// setSubscribers returns the command that gives the channel some addresses, or deletes it if there are none.
func setSubscribers(account string, to []string) fsm.Body {
	if len(to) == 0 {
		return notice.Body(notice.Command{Delete: &notice.Name{Account: account, ID: subscribersChannel}})
	}
	channel := notice.Channel{Account: account, ID: subscribersChannel, Type: notice.Email, To: to, Events: []string{schema.EventWeeklySummary}}
	return notice.Body(notice.Command{Put: &channel})
}

// updateSubscribers leaves on the channel the present addresses of those who may still subscribe.
func (s Summaries) updateSubscribers(ctx context.Context, account string, propose func(context.Context, fsm.Body) error) error {
	var before, after []string
	s.Machine.View(func(v *fsm.View) {
		if c := notice.Of(v).Channel(account, subscribersChannel); c != nil && carriesOnlySummary(c) {
			before = c.To
		}
		for _, to := range before {
			if m := people.Of(v).MemberByAnyAddress(account, to); maySubscribe(v, m) {
				after = append(after, people.Of(v).Address(m))
			}
		}
	})
	if slices.Equal(before, after) {
		return nil
	}
	return propose(ctx, setSubscribers(account, after))
}

// maySubscribe reports whether a member may have the summary. m may be nil.
func maySubscribe(v *fsm.View, m *people.Member) bool {
	if m == nil || m.Removed || m.Status != people.Active {
		return false
	}
	return !slices.ContainsFunc(subscriberNeeds, func(p people.Permission) bool {
		j := people.Of(v).Judge(v, m.Rights(), p, m.Account)
		return !j.Allowed()
	})
}
