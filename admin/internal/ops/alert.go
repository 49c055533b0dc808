package ops

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/deliver"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Deliverer returns what carries alerts to people while a node leads.
func Deliverer(m *fsm.Machine, v *api.Vault, o api.Outside, log *slog.Logger) *deliver.Deliverer {
	return deliver.New(deliver.Config{Machine: m, Open: v.Open, Wire: namedAlert(m), Mail: o.Mail, Allow: o.Allow, PublicURL: o.PublicURL, Log: log})
}

func (h *Handlers) alertRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/alerts", ID: "list-alerts", Tag: "alerts",
		Summary: "List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000", Reach: api.OfAccount, Needs: "alert:read", At: "query.entity", Parts: true}, h.listAlerts)
}

type listAlertsInput struct {
	Account  string `path:"account"`
	Entity   string `query:"entity" doc:"only alerts for this entity and its descendants"`
	Event    string `query:"event" doc:"an event, such as budget.exhausted, or a group, such as budget.*"`
	Unsolved bool   `query:"unsolved" doc:"leave out the spikes and the retirements whose cause is gone; a page may then be short"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After    string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listAlerts(ctx context.Context, in *listAlertsInput) (*api.Response[client.List[client.Alert]], error) {
	if in.Event != "" && !fsm.ValidEventPattern(in.Event) {
		return nil, api.InvalidField("event", "There is no alert event %q. Use an event such as %s, or a group such as budget.*.", in.Event,
			schema.EventThreshold)
	}
	if _, err := api.SeqAfter(in.After); err != nil {
		return nil, err
	}
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		if in.Entity != "" && v.Entity(in.Account, in.Entity) == nil {
			return api.NoEntity(in.Account, in.Entity)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	filter := fsm.AlertFilter{Part: fsm.PartAt(in.Entity), Event: in.Event}
	if in.Entity == "" {
		filter.Part = h.PartSeen(ctx, in.Account, "alert:read")
	}
	// A retirement is an alert of the whole account. The reader of a part who asks for retirements gets that part's keys.
	part := filter.Part
	readsPart := part != nil && !slices.Contains(part, in.Account)
	narrows := readsPart && in.Event == schema.EventModelRetiring && api.Caller(ctx).Screen() == nil
	if narrows {
		filter.Part = nil
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	see := func(v *fsm.View, x *schema.Alert, may func(string) bool) bool {
		if narrows { // retirementsOfPart has judged the alert
			return true
		}
		concerns := x.At
		if x.Budget != nil {
			concerns = min(x.At, x.Budget.End) // a late event can raise an alert for a period that has ended
		}
		return may(x.Entity) && !arrivals.Predates(x.Entity, concerns) && !api.IsOfFormerCustomer(v, arrivals, in.Account, x.Target)
	}
	alerts, next, err := api.ListPart(ctx, h.API, in.Account, "alert:read", in.After, in.Limit, see,
		func(after string, limit int) ([]schema.Alert, string, error) {
			seq, err := api.SeqAfter(after)
			if err != nil {
				return nil, "", err
			}
			page, next, err := h.Machine().ListAlerts(in.Account, filter, seq, limit)
			if narrows {
				page = h.retirementsOfPart(ctx, in.Account, part, page)
			}
			if s := api.Caller(ctx).Screen(); s != nil {
				page = slices.DeleteFunc(page, func(x schema.Alert) bool {
					if x.Budget == nil {
						return s.HidesCosts() || hidesCreditsOfSpike(s, &x) // such alerts have costs in their details
					}
					return s.Hides(x.Budget.Capability) || s.HidesSubject(x.Budget.Subject)
				})
			}
			return page, api.SeqCursor(next), err
		})
	if err == nil && in.Unsolved {
		alerts, err = h.unsolvedAlerts(ctx, in.Account, alerts)
	}
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.Alert]]{Index: index, Body: api.ListOf(alerts, next, namedAlert(h.Machine()))}, nil
}

// namedAlert returns wireAlert with the target's name. Call the result outside any view.
func namedAlert(m *fsm.Machine) func(*schema.Alert) client.Alert {
	return func(x *schema.Alert) client.Alert {
		if x.Pseudonyms {
			x = m.Names(x.Account).Alert(x)
		}
		a := wireAlert(x)
		m.View(func(v *fsm.View) {
			id := x.Target
			if r := request.Of(v).Request(x.Account, id); r != nil {
				id = r.By
			}
			a.TargetName = api.MemberOrKeyName(v, x.Account, id)
			for e := v.Entity(x.Account, x.Entity); e != nil && e.Parent != ""; e = v.Entity(x.Account, e.Parent) {
				a.Ancestors = append(a.Ancestors, e.Parent)
			}
			if customer := v.CustomerOf(x.Account, x.Entity); customer != nil {
				a.Customer, a.CustomerName = customer.ID, customer.Name
			}
			if x.Event == schema.EventWeeklySummary {
				a.Details = namedSummary(v, x)
			}
			if x.Event == schema.EventModelRetiring {
				a.Details = namedRetirement(v, x)
			}
		})
		if name := api.AskerInView(m, x.Account, x.Target); name != "" {
			a.TargetName = name
		}
		return a
	}
}

// namedSummary returns the details of a summary with the present names of its spenders.
func namedSummary(v *fsm.View, x *schema.Alert) json.RawMessage {
	var s client.WeeklySummary
	if json.Unmarshal(x.Details, &s) != nil {
		return x.Details
	}
	for i := range s.Changes {
		s.Changes[i].Name = api.MemberOrKeyName(v, x.Account, s.Changes[i].ID)
	}
	details, _ := json.Marshal(s) // numbers and strings
	return details
}

func wireAlert(x *schema.Alert) client.Alert {
	a := client.Alert{Seq: x.Seq, Event: x.Event, At: api.Moment(x.At), Entity: x.Entity, Target: x.Target, Details: x.Details}
	b := x.Budget
	if b == nil {
		return a
	}
	cadence, start := wire.Cadence(b.Cadence), api.Moment(b.Start)
	a.Assignment, a.Capability, a.Scope, a.Cadence, a.Enforcement = b.Assignment, b.Capability, b.Scope, &cadence, string(b.Enforcement)
	a.Models, a.Subject, a.Default = b.Models, b.Subject, b.Default
	a.HasBookings = b.HasBookings
	a.Unallocated = b.Unallocated
	a.Limit, a.Used, a.PeriodStart, a.ExhaustedAt = &b.Limit, &b.Used, &start, api.MomentOrNull(b.ExhaustedAt)
	if b.End != schema.Forever {
		a.ResetsAt = api.MomentOrNull(b.End)
	}
	if b.Threshold != 0 {
		also := api.OrNone(b.Also)
		a.Threshold, a.Also = b.Threshold, &also
	}
	return a
}
