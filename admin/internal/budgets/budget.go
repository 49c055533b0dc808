package budgets

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) assignmentRoutes() {
	const path = "/v1/accounts/{account}/assignments"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-assignments", Tag: "assignments",
		Summary: "List an account's budgets, oldest first", Reach: api.OfAccount, Needs: "assignment:read", At: "query.entity", Parts: true}, h.listAssignments)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-assignments", Tag: "assignments",
		Summary: "Create or change budgets, all or none; a budget is identified by its entity, subject, capability, scope, models and cadence", Reach: api.OfAccount, Needs: "assignment:write", At: "body.assignments.entity", AtTop: true}, h.putAssignments)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-assignment", Tag: "assignments",
		Summary: "Get a budget", Reach: api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.getAssignment)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-assignment", Tag: "assignments",
		Summary: "Delete a budget; ledger lines are kept", Reach: api.OfAccount, Needs: "assignment:write", At: "path.id"}, h.deleteAssignment)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{id}/guarantee", ID: "put-guarantee", Tag: "assignments",
		Summary: "Turn a budget's guarantee_allocations on or off; needs only the permission to write budgets below its entity", Reach: api.OfAccount, Needs: "assignment:write", At: api.InHandler}, h.putGuarantee)
}

type listAssignmentsInput struct {
	Account    string `path:"account"`
	Entity     string `query:"entity" doc:"only for this entity"`
	Capability string `query:"capability" doc:"only for this capability"`
	Subject    string `query:"subject" address:"subject" doc:"only for this value of a subject, such as end_user:u-17"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listAssignments(ctx context.Context, in *listAssignmentsInput) (*api.Response[client.List[client.Assignment]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	items, next, err := h.assignmentsSeen(ctx, in.Account, fsm.AssignmentFilter{
		Entity: in.Entity, Capability: in.Capability, Subject: schema.NormalSubject(in.Subject), Configured: true,
	}, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.Assignment]]{Index: index, Body: api.ListOf(items, next, wireAssignment)}, nil
}

// assignmentsSeen lists the assignments that the caller may read.
func (h *Handlers) assignmentsSeen(
	ctx context.Context, account string, filter fsm.AssignmentFilter, after string, limit int,
) ([]schema.Assignment, string, error) {
	filter.Part = h.PartSeen(ctx, account, "assignment:read")
	return api.ListPart(ctx, h.API, account, "assignment:read", after, limit,
		func(_ *fsm.View, x *schema.Assignment, may func(string) bool) bool { return may(x.Entity) },
		func(after string, limit int) ([]schema.Assignment, string, error) {
			page, next, err := h.Machine().ListAssignments(account, filter, after, limit)
			if err == nil {
				page, err = withoutFormer(ctx, h, page, func(_ *fsm.View, x *schema.Assignment) []*schema.Assignment { return []*schema.Assignment{x} })
			}
			return page, next, err
		})
}

type putAssignmentsInput struct {
	Account string `path:"account"`
	RawBody []byte
	Body    client.Assignments
}

func (h *Handlers) putAssignments(ctx context.Context, in *putAssignmentsInput) (*api.Response[client.Assignments], error) {
	put := fsm.PutAssignments{Account: in.Account, Items: make([]fsm.AssignmentPut, len(in.Body.Assignments))}
	for i := range in.Body.Assignments {
		x := &in.Body.Assignments[i]
		if x.Policy != "" { // only a list that is sent back has one; writing it would make a second budget beside the policy's
			return nil, api.InvalidField(fmt.Sprintf("assignments[%d].policy", i), "This budget comes from the policy %s. To change the budget, edit that policy. To create a separate budget instead, leave the field \"policy\" out.", message.Policy(x.Policy))
		}
		put.Items[i] = fsm.AssignmentPut{
			Assignment: DomainAssignment(in.Account, "asg_"+ulid.Make().String(), x),
			Backfill:   x.Backfill,
		}
	}
	h.Machine().View(func(v *fsm.View) {
		budgets := newBudgetIndex(v, in.Account)
		for i := range put.Items {
			a := &put.Items[i].Assignment
			put.Items[i].FromExport = in.Body.Assignments[i].FromExport && mayRestore(ctx, v, in.Account)
			stored := budgets.meantBy(a)
			a.DropZone(stored...)
			alignCadence(v.Account(in.Account), a, in.Body.Assignments[i].Cadence, stored)
			FollowBillingPeriod(ctx, v, schema.EntityID{Account: in.Account, ID: a.Entity}, a, in.Body.Assignments[i].Cadence, slices.Concat(stored...))
		}
	})
	if err := cmp.Or(h.allowAtTop(ctx, &put), h.allocateFromPools(ctx, &put)); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) { keepGuarantees(v, &put) })
	var given struct{ Assignments []struct{ Backfill *bool } } // false and a missing field differ
	if err := json.Unmarshal(in.RawBody, &given); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		budgets := newBudgetIndex(v, in.Account)
		for i := range put.Items {
			a := &put.Items[i].Assignment
			stored := budgets.find(a)
			isNew := stored == nil || stored.ID == "" // a default's budget may be still to be made
			if given.Assignments[i].Backfill == nil && isNew {
				put.Items[i].Backfill = v.BackfillsUnasked(a)
			}
			api.Replaces(ctx, a.Entity, api.WireOrNil(stored, wireAssignment))
		}
	})
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	out := api.Response[client.Assignments]{Body: client.Assignments{Assignments: make([]client.Assignment, len(put.Items))}}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		budgets := newBudgetIndex(v, in.Account)
		for i := range put.Items {
			want := &put.Items[i].Assignment
			x := budgets.find(want)
			if x == nil {
				return api.GoneAgain("budget of", want.Entity)
			}
			out.Body.Assignments[i] = wireAssignment(x)
			out.Body.Assignments[i].Warnings = overruledWarnings(ctx, budgets, x, x.Limit)
		}
		return nil
	})
	return &out, err
}

// mayRestore reports whether the caller's budgets can count as those of an export, which is for a whole account.
func mayRestore(ctx context.Context, v *fsm.View, account string) bool {
	return !api.Caller(ctx).IsView() && mayRead(ctx, v, account, "assignment:write", account)
}

// allowAtTop judges the budgets that an embedded view writes at its own top.
func (h *Handlers) allowAtTop(ctx context.Context, put *fsm.PutAssignments) (err error) {
	if !api.Caller(ctx).IsView() {
		return nil
	}
	rights := api.Caller(ctx).In(put.Account)
	h.Machine().View(func(v *fsm.View) {
		budgets := newBudgetIndex(v, put.Account)
		for _, item := range put.Items {
			fresh := item.Assignment
			if fresh.Entity != rights.Within {
				continue
			}
			fresh.OfView = true
			if j := people.Of(v).JudgeBudget(v, rights, "assignment:write", cmp.Or(budgets.find(&fresh), &fresh)); !j.Allowed() {
				err = api.MayNot("assignment:write", fresh.Entity)
			}
		}
	})
	return err
}

type assignmentInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

func (h *Handlers) getAssignment(ctx context.Context, in *assignmentInput) (*api.Response[client.Assignment], error) {
	index := h.Applied()
	x, err := h.Assignment(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.Assignment]{Index: index, Body: wireAssignment(&x)}, nil
}

func (h *Handlers) deleteAssignment(ctx context.Context, in *assignmentInput) (*api.Done, error) {
	if err := h.Propose(ctx, fsm.DeleteAssignment{Account: in.Account, ID: in.ID}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}
