package company

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/client"
)

// project is the id of the entity that has the teams.
const project = "staff"

// Keys has the id of each caller's key, by a person's email or a shared key's name.
type Keys map[string]string

// Install says where a company is created.
type Install struct {
	Root     *client.Admin
	Controls []string // URLs of the control planes. People join at all of them, because each limits its sign-ins
	Parent   string   // the entity below which the company goes
	Password string   // of all its people
}

// Create makes the teams with their budgets and shared keys, and has each person join and create a key.
// If it was cut short, another call completes it.
func (c *Company) Create(ctx context.Context, in Install) (Keys, error) {
	if len(c.Teams) == 0 {
		return Keys{}, nil
	}
	if err := c.createTeams(ctx, in); err != nil {
		return nil, fmt.Errorf("creating the teams: %w", err)
	}
	var members []client.Member
	for _, p := range c.People {
		roles := []client.HeldRole{{Role: "member", Entity: p.Team}}
		if p.Lead {
			roles = append(roles, client.HeldRole{Role: "team_lead", Entity: p.Team})
		}
		members = append(members, client.Member{Email: p.Email, Name: p.Name, Roles: roles})
	}
	keys, err := in.Join(ctx, c.Account, members)
	if err != nil {
		return nil, err
	}
	for _, t := range c.Teams {
		if keys[t.job.Name] != "" {
			continue
		}
		k, err := in.Root.CreateKey(ctx, c.Account, client.Key{Name: t.job.Name, Entity: t.ID})
		if err != nil {
			return nil, fmt.Errorf("creating the key %s: %w", t.job.Name, err)
		}
		keys[t.job.Name] = k.ID
	}
	return keys, nil
}

// createTeams makes soft budgets, because the history is recorded without asking them.
func (c *Company) createTeams(ctx context.Context, in Install) error {
	const perRequest = 500
	entities := []client.Entity{{ID: project, Type: "project", Name: "Staff", Parent: &in.Parent}}
	var budgets []client.Assignment
	for i, t := range c.Teams {
		center := map[string]string{"cost_center": fmt.Sprint(5100+10*i, " ", t.Name)}
		entities = append(entities, client.Entity{ID: t.ID, Type: "team", Name: t.Name, Parent: new(project), Metadata: center})
		budgets = append(budgets, client.Assignment{
			Entity: t.ID, Capability: "usd", Limit: &t.Budget, Cadence: client.Cadence{Every: "month"},
			Enforcement: "soft", AlertThresholds: []int{80, 100},
		})
	}
	for some := range slices.Chunk(entities, perRequest) {
		if _, err := in.Root.PutEntities(ctx, c.Account, some); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(budgets, perRequest) {
		if _, err := in.Root.PutAssignments(ctx, c.Account, some); err != nil {
			return err
		}
	}
	return nil
}

// Join has people join an account, and returns all of its keys. Those whose first role is member create a key there.
// A node admits about five people a second. If Join was cut short, another call completes it.
func (in Install) Join(ctx context.Context, account string, people []client.Member) (Keys, error) {
	keys, err := in.keys(ctx, account)
	if err != nil {
		return nil, err
	}
	members := map[string]client.Member{}
	for m, err := range in.Root.Members(ctx, account) {
		if err != nil {
			return nil, err
		}
		members[m.Email] = m
	}
	joining, joinCtx := errgroup.WithContext(ctx)
	joining.SetLimit(2 * len(in.Controls)) // so that each node has the next password waiting
	for i, who := range people {
		earlier := members[who.Email]
		lacksKey := needsKey(who) && keys[who.Email] == ""
		if earlier.Status != "active" || lacksKey {
			joining.Go(func() error { return in.join(joinCtx, in.Controls[i%len(in.Controls)], account, who, earlier.ID) })
		}
	}
	if err := joining.Wait(); err != nil {
		return nil, err
	}
	return in.keys(ctx, account)
}

func needsKey(who client.Member) bool { return who.Roles[0].Role == "member" }

func (in Install) keys(ctx context.Context, account string) (Keys, error) {
	keys := Keys{}
	for k, err := range in.Root.Keys(ctx, account, "") {
		switch {
		case err != nil:
			return nil, err
		case k.Owner != nil:
			keys[k.Owner.Email] = k.ID
		default:
			keys[k.Name] = k.ID
		}
	}
	return keys, nil
}

// join invites a person, who accepts. earlier is the id of the member that an interrupted Join has left, or "".
func (in Install) join(ctx context.Context, control, account string, who client.Member, earlier string) error {
	if earlier != "" { // an invitation's link is shown only once, so start again
		if err := in.Root.RemoveMember(ctx, account, earlier); err != nil {
			return err
		}
	}
	m, err := in.Root.InviteMember(ctx, account, who)
	if err != nil {
		return fmt.Errorf("inviting %s: %w", who.Email, err)
	}
	if m.Invitation == nil {
		return fmt.Errorf("%s has joined meanwhile: %w", who.Email, client.ErrOutcomeUnknown)
	}
	acceptance := client.Acceptance{Token: path.Base(m.Invitation.Link), Name: who.Name, Password: in.Password}
	own, _, err := acceptance.Accept(ctx, []string{control})
	if err != nil {
		return fmt.Errorf("accepting the invitation of %s: %w", who.Email, err)
	}
	defer own.Close()
	if needsKey(who) {
		_, err = own.CreateKey(ctx, account, client.Key{Name: "laptop", Entity: who.Roles[0].Entity, Own: true})
	}
	return errors.Join(err, own.SignOut(ctx))
}
