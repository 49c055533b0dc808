package members

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// An import has no command of its own. Each row becomes the commands of its single requests, so it needs their authority
// and leaves their audit entries. They are first applied to a sandbox.
//
// Invariants:
//   - Nothing is written unless every row has passed in the sandbox.
//   - Only differences are written, so an import can be repeated.
//   - The commands of one person are written in order. Those of two people do not depend on each other.

// Bounds of imports.
const (
	maxImportBytes = 12 << 20 // of the request
	maxImports     = 2        // in progress on a node
	importWriters  = 128      // people written at once, whose entries share the log's syncs
	// importTime is how long an import begins new writes. Its response has the only copy of the invitations' links, and
	// must come before clients give up.
	importTime = 20 * time.Second
)

func (h *Handlers) importRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/member-imports", ID: "import-members", Tag: "members", MaxBody: maxImportBytes,
		Summary: "Invite and move members so that they match a spreadsheet, or preview that; if a row is wrong, nothing is written",
		Reach:   api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.importMembers)
}

type importInput struct {
	Account string `path:"account"`
	Body    client.MemberImport
}

func (h *Handlers) importMembers(ctx context.Context, in *importInput) (*api.Response[client.ImportedMembers], error) {
	deadline := time.Now().Add(importTime)
	defer h.imports.Add(-1)
	if h.imports.Add(1) > maxImports {
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "Bursar is already running %d imports. Retry when one has finished.", maxImports)
	}
	if !in.Body.DryRun { // two at once would invite the same people twice
		if _, isRunning := syncmap.Of(&h.importing).LoadOrStore(in.Account, true); isRunning {
			return nil, api.Conflict("Another import into this account is in progress. Retry when it has finished.")
		}
		defer syncmap.Of(&h.importing).Delete(in.Account)
	}
	p, err := h.planImport(ctx, in)
	if err != nil {
		return nil, err
	}
	if err := h.rehearse(ctx, p); err != nil {
		return nil, err
	}
	if !in.Body.DryRun {
		ctx := context.WithoutCancel(ctx) // an invitation that is written must also be mailed
		if err := h.writeImport(ctx, p, deadline); err != nil {
			return nil, err
		}
		h.mailInvitations(ctx, p)
	}
	out := client.ImportedMembers{NewTeams: []string{}, IgnoredColumns: api.OrNone(p.sheet.ignored), Notes: api.OrNone(p.notes())}
	out.Columns, out.AccountRoles = p.sheet.chosen, p.accountRoles()
	out.CostCenters = p.centers.texts()
	for _, c := range p.changes {
		out.Items = append(out.Items, c.ImportedMember)
	}
	for _, team := range p.teams.created {
		out.NewTeams = append(out.NewTeams, team.Name)
	}
	return &api.Response[client.ImportedMembers]{Index: h.Applied(), Body: out}, nil
}

// planImport compares a request's rows with the account.
func (h *Handlers) planImport(ctx context.Context, in *importInput) (p *importPlan, err error) {
	p = &importPlan{account: in.Account, asked: &in.Body, listed: map[string]sheetRow{}, wrong: map[int]*message.Text{}}
	p.centers = costCenters{}
	if err := h.Barrier(ctx); err != nil {
		return nil, err
	}
	var ids []string
	if err := h.viewAccount(p.account, func(v *fsm.View) { ids = people.Of(v).MemberIDs(p.account) }); err != nil {
		return nil, err
	}
	if p.sheet, err = sheetOf(p.asked); err != nil {
		return nil, err
	}
	if p.teams, err = h.teamIndexOf(ctx, p.account); err != nil {
		return nil, err
	}
	for _, row := range p.sheet.rows {
		err = cmp.Or(err, h.viewAccount(p.account, func(v *fsm.View) {
			if wrong := p.compare(ctx, v, row); wrong != nil {
				p.refuse(row.line, row.Email, wrong)
			}
		}))
	}
	for _, id := range ids {
		err = cmp.Or(err, h.viewAccount(p.account, func(v *fsm.View) {
			if m := people.Of(v).Member(p.account, id); m != nil {
				p.noteMissing(ctx, v, m)
			}
		}))
	}
	p.noteNamesakes()
	h.settleCostCenters(ctx, p)
	return p, err
}

// viewAccount reads the state, unless an account is gone.
func (h *Handlers) viewAccount(account string, read func(*fsm.View)) error {
	_, err := h.View(func(v *fsm.View) error {
		err := api.MustHaveAccount(v, account)
		if err == nil {
			read(v)
		}
		return err
	})
	return err
}

// commitFunc applies a command to the cluster, or to a sandbox.
type commitFunc func(context.Context, fsm.Body) error

// rehearse applies a plan to a sandbox. It returns the problem of all rows that are wrong.
func (h *Handlers) rehearse(ctx context.Context, p *importPlan) error {
	who := api.Caller(ctx)
	scope := fsm.SandboxScope{Account: p.account, Names: map[string]bool{who.By(p.account).ID: true, p.teams.parent: true}}
	others, own := p.writing(ctx)
	changes := append(others, own...)
	for _, c := range changes {
		scope.Members = append(scope.Members, c.Email)
		for _, g := range c.add {
			scope.Names[g.Entity] = true
		}
		if c.move != nil {
			scope.Names[c.move.To] = true
		}
	}
	if token := who.Token(); token != nil {
		scope.Names[token.Member] = true // whose rights back it
	}
	box, err := h.Machine().Sandbox(scope)
	if err != nil {
		return err
	}
	defer box.Discard()
	try := func(ctx context.Context, body fsm.Body) error {
		if err := h.AllowForOperators(ctx, body); err != nil {
			return err
		}
		_, err := box.Try(who.Actor(), body, api.Now())
		return err
	}
	if err := p.createTeams(ctx, try); err != nil {
		return api.InvalidField("team", "The import names new teams, such as %q, that cannot be created. %s", p.teams.created[0].Name, textOf(err))
	}
	var given []people.Grant
	for _, c := range changes {
		given = append(given, c.add...)
		if err := ctx.Err(); err != nil {
			return err
		}
		move := cmp.Or(c.move, new(client.MemberMove))
		before := dollarLimits(ctx, box, p.account, c.member, move.From)
		if err := h.writeChange(ctx, box.Machine, try, p.account, new(*c)); err != nil {
			p.refuse(c.Line, c.Email, api.ProblemOf(err))
		}
		if after := dollarLimits(ctx, box, p.account, c.member, move.To); after != before {
			c.Note = strings.TrimSuffix(fmt.Sprintf("from %s to %s; %s", before, after, c.Note), "; ")
		}
	}
	p.sheet.notes = append(p.sheet.notes, roleWarnings(box.Machine, p.account, given)...)
	return p.problem()
}

// dollarLimits names the hard limits that a member has at a place, if the caller may read its budgets.
func dollarLimits(ctx context.Context, box *fsm.Sandbox, account, member, place string) (words string) {
	box.Machine.View(func(v *fsm.View) {
		if may := api.Sees(ctx, v, account, "assignment:read"); may != nil && !may(place) {
			words = "a limit that you cannot see"
			return
		}
		var limits []string
		for _, b := range api.HeldAbove(v, account, place, place, member) {
			if b.IsPersonalLimit() {
				limits = append(limits, v.Amount(b.Capability, b.Limit).String()+"/"+wire.Cadence(b.Cadence).Period())
			}
		}
		words = strings.Join(limits, " and ")
	})
	return cmp.Or(words, "no limit")
}

// problem names the rows that are wrong, or returns nil.
func (p *importPlan) problem() error {
	var faults schema.Faults
	for _, line := range slices.Sorted(maps.Keys(p.wrong)) {
		field := p.sheet.field(line)
		if line == 0 {
			field = "remove_missing"
		}
		faults.Add(field, "%s", p.wrong[line])
	}
	if err := faults.Err(); err != nil {
		return api.ProblemOf(err)
	}
	return nil
}

// writing returns the changes that write something. The caller's own goes last, since it may change their rights.
func (p *importPlan) writing(ctx context.Context) (others, own []*memberChange) {
	for _, c := range p.changes {
		switch {
		case !c.writes():
		case c.member != "" && api.Caller(ctx).Is(c.member):
			own = append(own, c)
		default:
			others = append(others, c)
		}
	}
	return others, own
}

func (p *importPlan) createTeams(ctx context.Context, commit commitFunc) error {
	if len(p.teams.created) == 0 {
		return nil
	}
	return commit(ctx, fsm.PutEntities{Account: p.account, Items: p.teams.created})
}

// writeImport writes a plan. A row that fails now says so, because the links of the others must still be returned.
func (h *Handlers) writeImport(ctx context.Context, p *importPlan, deadline time.Time) error {
	if err := h.checkMailQueue(len(p.sheet.rows)); err != nil {
		return err
	}
	if err := p.createTeams(ctx, h.Propose); err != nil {
		return err
	}
	h.writeCostCenters(ctx, p)
	var failed atomic.Int64
	others, own := p.writing(ctx)
	for _, changes := range [][]*memberChange{others, own} {
		var writers errgroup.Group
		writers.SetLimit(importWriters)
		for _, c := range changes {
			writers.Go(func() error {
				var err error = api.Conflict("The import ran out of time before this row. Repeat the import.")
				if time.Now().Before(deadline) {
					err = h.writeChange(ctx, h.Machine(), h.Propose, p.account, c)
				}
				if err != nil {
					c.Action, c.Note = actionFailed, h.Words(ctx, p.account, textOf(err))
					failed.Add(1)
				}
				return nil
			})
		}
		_ = writers.Wait() // each row has its own error
	}
	if n := failed.Load(); n > 0 {
		p.sheet.notes = append(p.sheet.notes, fmt.Sprintf("Some rows failed (%d in all). Repeat the import to retry those rows.", n))
	}
	return nil
}

// writeChange commits the commands of one person to a state.
func (h *Handlers) writeChange(ctx context.Context, state *fsm.Machine, commit commitFunc, account string, c *memberChange) error {
	by := api.Caller(ctx).By(account)
	if c.Action == actionRemoved {
		return commit(ctx, people.Body(people.RemoveMember{By: by, Account: account, Member: c.member}))
	}
	// The roles come first: after the move, a repeated import would no longer know the team whose lead they were.
	if c.member != "" && len(c.add) > 0 {
		var grants []people.Grant
		state.View(func(v *fsm.View) {
			if m := people.Of(v).Member(account, c.member); m != nil {
				grants = slices.DeleteFunc(slices.Clone(m.Grants), func(g people.Grant) bool { return slices.Contains(c.drop, g) })
			}
		})
		roles := people.SetRoles{By: by, Account: account, Member: c.member, Grants: append(grants, c.add...)}
		if err := commit(ctx, people.Body(roles)); err != nil {
			return err
		}
	}
	if c.move != nil {
		move, err := prepareMove(ctx, state, account, c.member, *c.move)
		if err == nil {
			err = commit(ctx, people.Body(move))
		}
		if err != nil {
			return err
		}
	}
	if !c.invites {
		return nil
	}
	invite, secret := h.newInvite(ctx, account, c.Email, c.Name, c.add)
	if err := commit(ctx, people.Body(invite)); err != nil {
		return err
	}
	c.secret, c.Invitation = secret, &client.Invitation{ExpiresAt: api.Moment(invite.Invitation.ExpiresAt)}
	return nil
}
