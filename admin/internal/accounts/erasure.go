package accounts

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) erasureRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/erasures", ID: "erase-person", Tag: "accounts",
		Summary: "Erase a member or an end user from every node, permanently; amounts and hashes stay. With dry_run, only say what would be removed and what would remain",
		Reach:   api.OfAccount, Needs: people.PersonErase}, h.erase)
}

type eraseInput struct {
	Account string `path:"account"`
	Body    client.ErasureRequest
}

// erase answers with the plan of a moment before its entry. The audit entry has the counts of the entry itself.
func (h *Handlers) erase(ctx context.Context, in *eraseInput) (*api.Response[client.Erasure], error) {
	c := fsm.Erase{Account: in.Account, ID: "ers_" + ulid.Make().String(), Subject: in.Body.Subject}
	preview, err := h.Machine().PreviewErasure(ctx, c)
	if err != nil {
		return nil, err
	}
	// The state knows only the reservations that are rows. Nodes know those on their leases.
	_, balances, err := h.budgets.BalancesOf(ctx, preview.Budgets)
	if err != nil {
		return nil, err
	}
	for i := range balances {
		if balances[i].Reserved > 0 {
			return nil, fsm.ErrCallsUnderWay
		}
	}
	h.Machine().View(func(v *fsm.View) {
		for _, n := range v.Nodes() {
			if mayHaveEvents := n.RemovedAt == 0 && (n.Dead || n.Drained); mayHaveEvents {
				preview.Remaining = append(preview.Remaining, "events that a node accepted before it went down (they can bring the person's name back, so erase again when all nodes are up)")
				return
			}
		}
	})
	out := wireErasure(&preview, strings.HasPrefix(c.Subject, api.MemberPrefix))
	refused, _ := h.refusals(ctx, enforcer.RefusalsRequest{Account: in.Account, Subject: c.Subject, Limit: api.PageMax})
	if len(refused) > 0 {
		out.Removed["refusals"] = int64(len(refused))
	}
	if out.DryRun = in.Body.DryRun; !out.DryRun {
		if err := h.Propose(ctx, c); err != nil {
			return nil, err
		}
		out.ID = c.ID
	}
	return &api.Response[client.Erasure]{Index: h.Applied(), Body: out}, nil
}

func wireErasure(p *fsm.ErasurePreview, ofMember bool) client.Erasure {
	out := client.Erasure{Pseudonym: api.OrNull(p.Pseudonym), Removed: map[string]int64{}, ClearLines: p.ClearLines, ClearEntries: p.ClearEntries}
	for kind, n := range p.Removed {
		out.Removed[kind] = int64(n)
	}
	if p.ClearLines > 0 {
		out.Remaining = append(out.Remaining, fmt.Sprintf("ledger lines and sums of events that were recorded without a pseudonym: %d", p.ClearLines))
	}
	if p.ClearEntries > 0 {
		out.Remaining = append(out.Remaining, fmt.Sprintf("audit entries that were written without a pseudonym: %d", p.ClearEntries))
	}
	out.Remaining = append(out.Remaining, p.Remaining...)
	if ofMember { // said of every member, so that no account learns who belongs to another
		out.Remaining = append(out.Remaining, "the person's sign-in, if they also belong to another account", "IP addresses and browsers in the audit trail")
	}
	out.Remaining = append(out.Remaining, "whatever callers put into event ids and metadata", "backups, exports, and what sinks and alert channels have received")
	return out
}

// pseudonymize returns the change of an account's setting, or nil if the request has none.
func (h *Handlers) pseudonymize(ctx context.Context, account string, subjects *[]string) (change *fsm.Pseudonymize, err error) {
	if subjects == nil || len(*subjects) == 0 && !h.Machine().Names(account).HasPseudonyms() {
		return nil, nil // so a request that asks for nothing new also works during an upgrade
	}
	return h.Machine().NewPseudonymize(ctx, account, *subjects)
}
