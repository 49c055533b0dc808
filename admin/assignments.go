package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func (a *api) assignmentRoutes() {
	const path = "/v1/accounts/{account}/assignments"
	handle(a, route{method: http.MethodGet, path: path, id: "list-assignments", tag: "assignments",
		summary: "List an account's budgets, oldest first", reach: ofAccount, needs: "assignment:read", at: "query.entity", parts: true}, a.listAssignments)
	handle(a, route{method: http.MethodPut, path: path, id: "put-assignments", tag: "assignments",
		summary: "Create or change budgets, all or none; a budget is identified by its entity, subject, capability, scope, models and cadence", reach: ofAccount, needs: "assignment:write", at: "body.assignments.entity"}, a.putAssignments)
	handle(a, route{method: http.MethodGet, path: path + "/{id}", id: "get-assignment", tag: "assignments",
		summary: "Get a budget", reach: ofAccount, needs: "assignment:read", at: "path.id"}, a.getAssignment)
	handle(a, route{method: http.MethodDelete, path: path + "/{id}", id: "delete-assignment", tag: "assignments",
		summary: "Delete a budget; ledger lines are kept", reach: ofAccount, needs: "assignment:write", at: "path.id"}, a.deleteAssignment)
	handle(a, route{method: http.MethodPut, path: path + "/{id}/guarantee", id: "put-guarantee", tag: "assignments",
		summary: "Turn a budget's guarantee_allocations on or off; needs only the permission to write budgets below its entity", reach: ofAccount, needs: "assignment:write", at: inHandler}, a.putGuarantee)
}

type listAssignmentsInput struct {
	Account    string `path:"account"`
	Entity     string `query:"entity" doc:"only for this entity"`
	Capability string `query:"capability" doc:"only for this capability"`
	Subject    string `query:"subject" doc:"only for this value of a subject, such as end_user:u-17"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listAssignments(ctx context.Context, in *listAssignmentsInput) (*answer[client.List[client.Assignment]], error) {
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	items, next, err := a.assignmentsSeen(ctx, in.Account, fsm.AssignmentFilter{Entity: in.Entity, Capability: in.Capability, Subject: fsm.NormalSubject(in.Subject), Configured: true}, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &answer[client.List[client.Assignment]]{Index: index, Body: listOf(items, next, wireAssignment)}, nil
}

// assignmentsSeen lists the assignments that the caller may read.
func (a *api) assignmentsSeen(ctx context.Context, account string, filter fsm.AssignmentFilter, after string, limit int) ([]fsm.Assignment, string, error) {
	return listPart(ctx, a, account, "assignment:read", after, limit, func(_ *fsm.View, x *fsm.Assignment, may func(string) bool) bool { return may(x.Entity) },
		func(after string, limit int) ([]fsm.Assignment, string, error) {
			return a.machine.ListAssignments(account, filter, after, limit)
		})
}

type putAssignmentsInput struct {
	Account string `path:"account"`
	Body    client.Assignments
}

func (a *api) putAssignments(ctx context.Context, in *putAssignmentsInput) (*answer[client.Assignments], error) {
	put := fsm.PutAssignments{Account: in.Account, Items: make([]fsm.AssignmentPut, len(in.Body.Assignments))}
	for i := range in.Body.Assignments {
		x := &in.Body.Assignments[i]
		if x.Policy != "" { // only a list that is sent back has one; writing it would make a second budget beside the policy's
			return nil, invalidField(fmt.Sprintf("assignments[%d].policy", i), "is %q: change the policy, or omit the field to create a separate budget", x.Policy)
		}
		put.Items[i] = fsm.AssignmentPut{
			Assignment: domainAssignment(in.Account, "asg_"+ulid.Make().String(), x),
			Backfill:   x.Backfill,
		}
	}
	if err := a.allocateFromPools(ctx, &put); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, put); err != nil {
		return nil, err
	}
	out := answer[client.Assignments]{Body: client.Assignments{Assignments: make([]client.Assignment, len(put.Items))}}
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		for i := range put.Items {
			want := &put.Items[i].Assignment
			x := findAssignment(v, want)
			if x == nil {
				return goneAgain("the budget of "+want.Capability+" to", want.Entity)
			}
			out.Body.Assignments[i] = wireAssignment(x)
		}
		return nil
	})
	return &out, err
}

// findAssignment returns the stored assignment with the identity of want, or nil.
func findAssignment(v *fsm.View, want *fsm.Assignment) *fsm.Assignment {
	for _, x := range v.BudgetsOf(want.Account, want.Spender()) {
		if x.Capability == want.Capability && x.Cadence == want.Cadence && slices.Equal(x.Scope, want.Scope) && x.Policy == want.Policy && slices.Equal(x.Models, want.Models) {
			return x
		}
	}
	return nil
}

type assignmentInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

func (a *api) getAssignment(_ context.Context, in *assignmentInput) (*answer[client.Assignment], error) {
	index := a.applied()
	x, err := a.assignment(in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	return &answer[client.Assignment]{Index: index, Body: wireAssignment(&x)}, nil
}

func (a *api) deleteAssignment(ctx context.Context, in *assignmentInput) (*done, error) {
	if err := a.propose(ctx, fsm.DeleteAssignment{Account: in.Account, ID: in.ID}); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}
