package ctl

import (
	"context"
	"fmt"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type entityCmd struct {
	Set       entitySetCmd       `cmd:"" help:"Create an entity, or change its name, its metadata or whether its limits are enforced."`
	List      entityListCmd      `cmd:"" help:"List an account's entities."`
	Summary   entitySummaryCmd   `cmd:"" help:"List entities, such as customers, with this month's spend, balance and utilization; search and sort them."`
	Get       entityGetCmd       `cmd:"" help:"Show an entity."`
	Move      entityMoveCmd      `cmd:"" help:"Move an entity and its descendants to another parent."`
	Plan      entityPlanCmd      `cmd:"" help:"Show a customer's plan, or set, change, pause or cancel it."`
	Periods   entityPeriodsCmd   `cmd:"" help:"List the closed billing periods of one customer or all customers, with their overage."`
	Paid      entityPaidCmd      `cmd:"" help:"Record or list what a customer paid for each billing period."`
	Policies  entityPoliciesCmd  `cmd:"" help:"Show or replace an entity's policies. If the new policies have a budget with the same metric, period and models as before, its usage carries over."`
	Archive   entityArchiveCmd   `cmd:"" help:"Archive an entity and its descendants, so that their calls are refused."`
	Unarchive entityUnarchiveCmd `cmd:"" help:"Restore an archived entity."`
}

var entityColumns = []cli.Column[client.Entity]{
	{Title: "ENTITY", Cell: func(e client.Entity) string { return e.ID }},
	{Title: "TYPE", Cell: func(e client.Entity) string { return e.Type }},
	{Title: "PARENT", Cell: func(e client.Entity) string { return cli.TextOf(e.Parent) }},
	{Title: "NAME", Cell: func(e client.Entity) string { return e.Name }},
	{Title: "ARCHIVED", Cell: func(e client.Entity) string { return cli.YesNo(e.Archived) }},
	{Title: "CREATED", Cell: func(e client.Entity) string { return cli.FormatTime(e.CreatedAt) }},
	{Title: "LIMITS", Cell: switchOf, Optional: true},
}

type entitySetCmd struct {
	Account  string            `arg:"" help:"ID of the account."`
	Entity   string            `arg:"" help:"ID of the entity."`
	Type     string            `names:"type" arg:"" optional:"" help:"Type of the entity, such as team or customer. Required for a new entity."`
	Parent   string            `help:"Parent entity. Default: the account's root."`
	Name     string            `help:"Display name."`
	Metadata map[string]string `help:"Custom key-value pairs to store with the entity." placeholder:"KEY=VALUE"`
	Observe  bool              `names:"observe" xor:"observe" env:"-" help:"Allow calls that exceed the limits of this entity and its descendants, and record which calls would have been refused."`
	Enforce  bool              `names:"observe" xor:"observe" env:"-" help:"Enforce the limits of this entity and its descendants. This overrides --observe on a parent entity."`
	cli.AdminFlags
	cli.ChangeFlags[client.Entity]
}

func (c *entitySetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		entity := client.Entity{ID: c.Entity, Type: c.Type, Parent: cli.NonEmpty(c.Parent), Name: c.Name, Metadata: c.Metadata}
		if c.Observe || c.Enforce {
			entity.Observe = &c.Observe
		}
		if c.Type == "" {
			s.Changes.Edit.Incomplete = message.New("The entity's type is missing. Add a type, such as team or customer, after the entity's ID.")
		}
		stored, err := apply.PutEntities(ctx, s, c.Account, []client.Entity{entity})
		return cli.Table(s, entityColumns).List(stored, err)
	})
}

// switchOf returns the position of an entity's own switch, or "".
func switchOf(e client.Entity) string {
	switch {
	case e.Observe == nil:
		return ""
	case *e.Observe:
		return "observe"
	}
	return "enforce"
}

type entityListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *entityListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, entityColumns).All(s.Entities(ctx, c.Account))
	})
}

// entityArg is a command about one entity.
type entityArg struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `arg:"" help:"ID of the entity."`
	cli.AdminFlags
}

func (c *entityArg) do(ctx context.Context, k *kong.Context, call func(*client.Admin, context.Context, string, string) (client.Entity, error)) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, entityColumns).One(call(s.Admin, ctx, c.Account, c.Entity))
	})
}

type entityGetCmd struct{ entityArg }

func (c *entityGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).Entity)
}

type entityArchiveCmd struct{ entityArg }

func (c *entityArchiveCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		archived, err := s.ArchiveEntity(ctx, c.Account, c.Entity)
		if err == nil {
			c.warnOfLivePlans(ctx, s, archived.Warnings)
			warnOfReferences(ctx, s, c.Account, c.Entity)
		}
		return cli.Table(s, entityColumns).One(archived, err)
	})
}

// warnOfLivePlans prints an archiving's warnings, which are of plans that still renew, and the command that ends one.
func (c *entityArchiveCmd) warnOfLivePlans(ctx context.Context, s *cli.Conn, warnings []string) {
	if len(warnings) == 0 {
		return
	}
	s.PrintWarnings(warnings...)
	customer := "ID" // of one below the entity
	own, err := s.EntityPlan(ctx, c.Account, c.Entity)
	if err == nil && slices.Contains([]string{"scheduled", "active", "paused"}, own.Status) {
		customer = c.Entity
	}
	fmt.Fprintln(s.Warnings, "note: To cancel a plan, run:", input.Command("entity plan %s %s --cancel", c.Account, customer))
}

type entityUnarchiveCmd struct{ entityArg }

func (c *entityUnarchiveCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).UnarchiveEntity)
}

type entityMoveCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `arg:"" help:"ID of the entity."`
	Parent  string `arg:"" help:"New parent entity."`
	cli.AdminFlags
}

func (c *entityMoveCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		moved, err := s.MoveEntity(ctx, c.Account, c.Entity, c.Parent)
		if err == nil {
			s.PrintWarnings(moved.Warnings...)
			warnOfReferences(ctx, s, c.Account, c.Entity)
		}
		return cli.Table(s, entityColumns).One(moved, err)
	})
}

type entityTypeCmd struct {
	Set  entityTypeSetCmd  `cmd:"" help:"Create or change an entity type."`
	List entityTypeListCmd `cmd:"" help:"List entity types."`
}

type entityTypeSetCmd struct {
	Type    string   `arg:"" help:"ID of the entity type."`
	Name    string   `help:"Display name."`
	Parents []string `list:"selects" help:"Allowed parent types. Default: any." placeholder:"TYPE"`
	cli.AdminFlags
	cli.ChangeFlags[client.EntityType]
}

func (c *entityTypeSetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		s.Changes.Edit.Ensures = true // the setup makes the usual types, and a script need not know which
		return cli.Table(s, entityTypeColumns).List(s.PutEntityTypes(ctx, []client.EntityType{{ID: c.Type, Name: c.Name, Parents: c.Parents}}))
	})
}

type entityTypeListCmd struct{ cli.AdminFlags }

func (c *entityTypeListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, entityTypeColumns).All(s.EntityTypes(ctx))
	})
}
