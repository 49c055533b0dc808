package ledger

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
)

func (h *Handlers) unattributedRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/unattributed", ID: "sum-unattributed", Tag: "ledger",
		Summary: "Count and sum unattributed events, by the unknown entities that they named", Reach: api.OfAccount, Needs: "ledger:read"}, h.sumUnattributed)
}

type sumUnattributedInput struct {
	Account  string    `path:"account"`
	From     time.Time `query:"from" doc:"only events at or after this time"`
	To       time.Time `query:"to" doc:"only events before this time"`
	Unsolved bool      `query:"unsolved" doc:"only the last 7 days' events, and not the names that an entity has got since"`
	After    string    `query:"after" doc:"the next cursor of the previous page, of the same query"`
}

func (h *Handlers) sumUnattributed(ctx context.Context, in *sumUnattributedInput) (*api.Response[client.Unattributed], error) {
	from, to, err := api.TimeRange(in.From, in.To)
	if err != nil {
		return nil, err
	}
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	var isSolved func(name string) bool
	if in.Unsolved {
		from = max(from, api.Now()-attention.QuietName.Milliseconds())
		isSolved = func(name string) bool { return h.attention.IsSolved(ctx, in.Account, attention.UnknownName(name)) }
	}
	page, err := h.Machine().Unattributed(ctx, in.Account, from, to, after, isSolved)
	if err != nil {
		return nil, err
	}
	total, list := wireUnattributed(&page.Total), api.ListOf(page.Entities, api.SeqCursor(page.Next), wireUnattributed)
	out := client.Unattributed{Items: list.Items, Next: list.Next, Events: total.Events, Usage: total.Usage}
	if after == 0 {
		out.UnknownNames, err = h.otherUnknownNames(ctx, in.Account, from, to, page)
	}
	return &api.Response[client.Unattributed]{Index: index, Body: out}, err
}

// otherUnknownNames returns the unknown names of recent events that a page of unattributed events lacks.
func (h *Handlers) otherUnknownNames(
	ctx context.Context, account string, from, to int64, page *ledger.UnattributedPage,
) (others []client.UnattributedSum, _ error) {
	if now := api.Now(); to == 0 || to > now {
		to = now + 1
	}
	all, err := h.Machine().UnknownNames(ctx, account, from, to)
	for _, name := range all {
		if !slices.ContainsFunc(page.Entities, func(s ledger.UnattributedSum) bool { return s.Entity == name.Entity }) {
			others = append(others, wireUnattributed(&name))
		}
	}
	return others, err
}

func wireUnattributed(s *ledger.UnattributedSum) client.UnattributedSum {
	out := client.UnattributedSum{Entity: api.OrNull(s.Entity), Events: s.Events, Usage: map[string]int64{}}
	for _, q := range s.Usage {
		out.Usage[q.Capability] = q.Amount
	}
	return out
}
