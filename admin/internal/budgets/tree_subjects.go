package budgets

import (
	"cmp"
	"context"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxRankedValues bounds the values of a subject whose budgets the tree lists, because each is read for every page.
const maxRankedValues = 20_000

// offerSubjects offers a page the budgets that members and other subjects have at the entities of a query.
func (h *Handlers) offerSubjects(ctx context.Context, in *getTreeInput, page *treePage) error {
	pools := map[schema.Spender]int{} // with the depth of their entity
	h.Machine().View(func(v *fsm.View) {
		found := []schema.Spender{{Entity: in.Account, Subject: schema.SubjectProvider + ":"}} // providers have budgets without a default
		for _, d := range v.DefaultsNear(in.Account, fsm.PartAt(in.Subtree)) {
			if d.Subject != "" {
				for _, place := range append(v.CustomersWithValuesIn(d, in.Subtree), d.Under) {
					found = append(found, schema.Spender{Entity: place, Subject: d.Subject + ":"})
				}
			}
		}
		for _, like := range found {
			if !v.Within(in.Account, like.Entity, in.Subtree) || v.Value(in.Account, like).Values > maxRankedValues {
				continue
			}
			pools[like] = 0
			for e := v.Entity(in.Account, like.Entity); e != nil; e = v.Entity(in.Account, e.Parent) {
				pools[like]++
			}
		}
	})
	for like, depth := range pools {
		for after, more := "", true; more; more = after != "" {
			values, next, err := h.listValuesSeen(ctx, in.Account, like, after, api.PageMax)
			if err != nil || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if err := h.offerValues(ctx, in.Account, values, depth, page); err != nil {
				return err
			}
			after = next
		}
	}
	return nil
}

// offerValues offers a page the budgets of some values at an entity of a depth.
func (h *Handlers) offerValues(ctx context.Context, account string, values []schema.Spender, depth int, page *treePage) error {
	var rows []fsm.TreeRow
	var uses []budgetUse
	at := api.Now()
	h.Machine().View(func(v *fsm.View) {
		for _, sp := range values {
			e := v.Entity(account, sp.Entity)
			for _, x := range v.BudgetsOf(account, sp) {
				if e == nil || e.Archived || x.ID == "" {
					continue
				}
				start, end := v.ZoneRules().Period(x.Cadence, at)
				b := cloneBudget(v.Budget(x, start))
				rows = append(rows, fsm.TreeRow{Entity: *e, Depth: depth, Assignment: *x, Budget: b, Start: start, End: end})
				uses = append(uses, useOf(x, &b, start, end))
			}
		}
	})
	known, err := knownPartOf(ctx, uses)
	h.Machine().View(func(v *fsm.View) {
		for i := range rows {
			if used, isFenced := known[i]; isFenced {
				page.query.fenced.note(rows[i].Entity.ID, rows[i].Assignment.Num, used)
			}
			page.offer(v, &rows[i])
		}
	})
	return err
}

// ofEndedHolder reports whether a row is of a key that is revoked or expired, or of a member who was removed.
func ofEndedHolder(v *fsm.View, r *fsm.TreeRow) bool {
	if isEndedKey(v, &r.Entity) {
		return true
	}
	if !strings.HasPrefix(r.Assignment.Subject, api.MemberPrefix) {
		return false
	}
	m := request.MemberOfSubject(v, r.Entity.Account, r.Assignment.Subject)
	return m != nil && m.Removed
}

// isEndedKey reports whether an entity is a key that is revoked or expired, or whose owner was removed.
func isEndedKey(v *fsm.View, e *schema.Entity) bool {
	k := access.Of(v).Key(e.Account, e.ID)
	if k == nil {
		return false
	}
	status := k.Status(api.Now())
	ownerHasLeft := k.Stopped() && k.OwnerStatus == access.OwnerRemoved
	return status == access.Revoked || status == access.Expired || ownerHasLeft
}
