package company

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/bursar-dev/bursar/client"
)

// project is the id of the entity that has the teams.
const project = "staff"

// Keys has the id of each caller's key, by a person's email or a shared key's name.
type Keys map[string]string

// Install says where a company is created.
type Install struct {
	Root     *client.Admin
	Control  string // URL of the control plane
	Parent   string // the entity below which the company goes
	Password string // of all its people
}

// Create makes the teams with their budgets and shared keys, and has each person join and create a key.
// That takes a fifth of a second for each, because a node limits its sign-ins. If it was cut short, another
// call completes it.
func (c *Company) Create(ctx context.Context, in Install) (Keys, error) {
	keys := Keys{}
	if len(c.Teams) == 0 {
		return keys, nil
	}
	if err := c.createTeams(ctx, in); err != nil {
		return nil, fmt.Errorf("creating the teams: %w", err)
	}
	for k, err := range in.Root.Keys(ctx, c.Account, "") {
		if err != nil {
			return nil, err
		}
		if k.Owner != nil {
			keys[k.Owner.Email] = k.ID
		} else {
			keys[k.Name] = k.ID
		}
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
	members := map[string]client.Member{}
	for m, err := range in.Root.Members(ctx, c.Account) {
		if err != nil {
			return nil, err
		}
		members[m.Email] = m
	}
	for _, p := range c.People {
		if keys[p.Email] != "" {
			continue
		}
		id, err := c.createPerson(ctx, in, p, members[p.Email])
		if err != nil {
			return nil, fmt.Errorf("adding %s: %w", p.Email, err)
		}
		keys[p.Email] = id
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

// createPerson returns the id of the person's new key. earlier is the member that an interrupted Create has left, or zero.
func (c *Company) createPerson(ctx context.Context, in Install, p Person, earlier client.Member) (string, error) {
	if earlier.ID != "" { // an invitation's link is shown only once, so start again
		if err := in.Root.RemoveMember(ctx, c.Account, earlier.ID); err != nil {
			return "", err
		}
	}
	roles := []client.HeldRole{{Role: "member", Entity: p.Team}}
	if p.Lead {
		roles = append(roles, client.HeldRole{Role: "team_lead", Entity: p.Team})
	}
	var key client.Key
	err := in.Join(ctx, c.Account, client.Member{Email: p.Email, Name: p.Name, Roles: roles}, func(own *client.Admin) (err error) {
		key, err = own.CreateKey(ctx, c.Account, client.Key{Name: "laptop", Entity: p.Team, Own: true})
		return err
	})
	return key.ID, err
}

// Join invites a person, accepts, and calls then, if it is set, while they are signed in. The error matches
// client.ErrConflict if they are a member already.
func (in Install) Join(ctx context.Context, account string, who client.Member, then func(own *client.Admin) error) error {
	m, err := in.Root.InviteMember(ctx, account, who)
	if err != nil {
		return fmt.Errorf("inviting %s: %w", who.Email, err)
	}
	if m.Invitation == nil { // a member who had another role
		return nil
	}
	acceptance := client.Acceptance{Token: path.Base(m.Invitation.Link), Name: who.Name, Password: in.Password}
	own, _, err := acceptance.Accept(ctx, []string{in.Control})
	if err != nil {
		return fmt.Errorf("accepting the invitation of %s: %w", who.Email, err)
	}
	defer own.Close()
	if then != nil {
		err = then(own)
	}
	return errors.Join(err, own.SignOut(ctx))
}
