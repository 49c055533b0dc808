package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type keyCmd struct {
	Create   keyCreateCmd   `cmd:"" help:"Create an API key. Its secret is printed only once."`
	List     keyListCmd     `cmd:"" help:"List an account's API keys."`
	Get      keyGetCmd      `cmd:"" help:"Show an API key."`
	Search   keySearchCmd   `cmd:"" help:"Find an API key by its secret, or by the shortened secret (hint) that bursar key list shows."`
	Set      keySetCmd      `cmd:"" help:"Change a key's name, expiry or budgets."`
	Rotate   keyRotateCmd   `cmd:"" help:"Rotate a key's secret. The new one is printed only once."`
	Disable  keyDisableCmd  `cmd:"" help:"Disable a key until it is enabled again."`
	Enable   keyEnableCmd   `cmd:"" help:"Enable a disabled key."`
	HandOver keyHandOverCmd `cmd:"" help:"Turn a member's personal key into a shared team or project key, so that the key keeps working after the member leaves."`
	Move     keyMoveCmd     `cmd:"" help:"Charge a shared key to another team or project from now on."`
	Revoke   keyRevokeCmd   `cmd:"" help:"Revoke a key permanently, on every node."`
	Balance  keyBalanceCmd  `cmd:"" help:"Show the remaining budgets of the key in BURSAR_KEY."`
	Child    keyChildCmd    `cmd:"" help:"Child keys: temporary keys created from the key in BURSAR_KEY."`
}

var keyColumns = []cli.Column[client.Key]{
	{Title: "KEY", Cell: func(k client.Key) string { return k.ID }},
	{Title: "NAME", Cell: func(k client.Key) string { return k.Name }},
	{Title: "ENTITY", Cell: func(k client.Key) string { return k.Entity }},
	{Title: "STATUS", Cell: func(k client.Key) string { return k.Status }},
	{Title: "POLICIES", Cell: func(k client.Key) string { return strings.Join(k.Policies, ",") }},
	{Title: "HINT", Cell: func(k client.Key) string { return k.Hint }},
	{Title: "EXPIRES", Cell: func(k client.Key) string {
		if k.ExpiresAt == nil {
			return "never"
		}
		return cli.FormatTime(k.ExpiresAt)
	}},
	{Title: "LAST USED", Cell: func(k client.Key) string {
		if k.LastUsedAt == nil {
			return "never"
		}
		return cli.FormatTime(k.LastUsedAt)
	}},
	{Title: "OWNER", Cell: func(k client.Key) string {
		if k.Owner == nil {
			return ""
		}
		if k.OwnerStatus != "" {
			return k.Owner.Email + " (" + k.OwnerStatus + ")"
		}
		if k.OwnerWithoutRole {
			return k.Owner.Email + " (no role in the key's team)"
		}
		return k.Owner.Email
	}},
	{Title: "PARENT", Cell: func(k client.Key) string { return k.Parent }},
	{Title: "OLD SECRET USED", Optional: true, Cell: func(k client.Key) string {
		if k.OldUntil != nil && k.OldUsedAt == nil {
			return "not since the rotation"
		}
		return cli.FormatTime(k.OldUsedAt)
	}},
	{Title: "LEADS", Optional: true, Cell: func(k client.Key) string {
		if k.LeadsMayRotate == nil {
			return ""
		}
		return "may rotate"
	}},
}

var keySecretColumn = cli.Column[client.Key]{Title: "SECRET (shown once)", Cell: func(k client.Key) string { return k.Secret }}

// keyRef names a key in a command.
type keyRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"key" help:"ID of the key (key_…), not its secret."`
}

// expiryFlags say when something ends.
type expiryFlags struct {
	ExpiresAt cli.Moment    `xor:"expiry" help:"Expiry time. Default: never." placeholder:"TIME"`
	ExpiresIn time.Duration `names:"expires_at" xor:"expiry" help:"How long the key lasts, such as 720h." placeholder:"DURATION"`
}

func (f *expiryFlags) time() (*time.Time, error) {
	if f.ExpiresIn < 0 {
		return nil, cli.UsageError{Err: message.New("--expires-in cannot be negative.")}
	}
	if f.ExpiresIn > 0 {
		t := time.Now().Add(f.ExpiresIn).UTC().Truncate(time.Second)
		return &t, nil
	}
	return f.ExpiresAt.OrNil(), nil
}

type keyCreateCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	Entity  string   `arg:"" help:"Team, project or other entity that the key's calls are charged to."`
	Name    string   `arg:"" help:"Name of the key."`
	Policy  []string `help:"Policies to bind to the key." placeholder:"POLICY"`
	Own     bool     `help:"Make it your personal key, whose calls count toward your budgets. This is the default if your role allows only personal keys."`

	LeadsMayRotate bool `env:"-" help:"Let the leads of the key's team rotate the key. A lead who rotates it sees the new secret."`

	expiryFlags
	budgetFlags
	Options apply.BudgetOptions `embed:"" envprefix:"BURSAR_BUDGET_"`
	cli.AdminFlags
}

func (c *keyCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	expires, err := c.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		budgets, err := budgetsWith(ctx, s, c.Budget, &c.Options)
		if err != nil {
			return err
		}
		if len(budgets) > 0 {
			apply.InheritCadences(ctx, s, c.Account, budgets, apply.BudgetsOfKeyDefaults(ctx, s, c.Account))
		}
		key := client.Key{Name: c.Name, Entity: c.Entity, Policies: c.Policy, ExpiresAt: expires, Budgets: budgets, Own: c.Own}
		if c.LeadsMayRotate {
			key.LeadsMayRotate = new(true)
		}
		key, err = s.CreateKey(ctx, c.Account, key)
		if key.RotationRenews && expires != nil {
			fmt.Fprintf(s.Warnings, "warning: this key expires at %s, earlier than you requested, because a policy limits key lifetimes. To keep using the key, rotate it before then.\n", cli.FormatTime(key.ExpiresAt))
		}
		return cli.Table(s, append([]cli.Column[client.Key]{keySecretColumn}, keyColumns...)).One(key, err)
	})
}

type keyListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `help:"Only keys of this entity."`

	Outliving bool   `env:"-" help:"Only keys that stay valid for longer than their policies allow (see bursar policy set --max-key-days)."`
	IdleDays  uint16 `env:"-" help:"Only active keys that have not been used for at least this many days." placeholder:"DAYS"`
	cli.AdminFlags
}

func (c *keyListCmd) selects(k *client.Key) bool {
	if c.Outliving && !k.OutlivesPolicy {
		return false
	}
	since := time.Now().AddDate(0, 0, -int(c.IdleDays))
	isIdle := k.Status == "active" && cmp.Or(k.LastUsedAt, k.CreatedAt, &since).Before(since)
	return c.IdleDays == 0 || isIdle
}

func (c *keyListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, keyColumns).All(func(yield func(client.Key, error) bool) {
			for key, err := range s.Keys(ctx, c.Account, c.Entity) {
				isLeftOut := err == nil && !c.selects(&key)
				if !isLeftOut && !yield(key, err) {
					return
				}
			}
		})
	})
}

type keyGetCmd struct {
	keyRef
	cli.AdminFlags
}

func (c *keyGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, keyColumns).One(s.Key(ctx, c.Account, c.ID)) })
}

type keySetCmd struct {
	keyRef
	Name         string   `help:"New name."`
	Policy       []string `names:"policies" list:"adds" xor:"policy" help:"Policies to bind to the key." placeholder:"POLICY"`
	NoPolicy     bool     `names:"policies" xor:"policy" help:"Unbind all policies from the key."`
	NeverExpires bool     `names:"expires_at" xor:"expiry" help:"Remove the key's own expiry date. The key still expires if a policy sets a maximum key lifetime."`

	LeadsMayRotate bool `env:"-" help:"Let the leads of the key's team rotate the key. A lead who rotates it sees the new secret. Turn off with --leads-may-rotate=false."`

	expiryFlags
	budgetFlags
	Options apply.BudgetOptions `embed:"" envprefix:"BURSAR_BUDGET_"`
	cli.AdminFlags
	cli.ChangeFlags[client.Key]
}

func (c *keySetCmd) Run(ctx context.Context, k *kong.Context) error {
	expires, err := c.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		key, err := s.Key(ctx, c.Account, c.ID)
		if err != nil || !cli.AsksForChange(k) {
			return cli.Table(s, keyColumns).One(key, err)
		}
		next := client.Key{ID: c.ID, Name: c.Name, ExpiresAt: expires, Policies: append([]string{}, c.Policy...)}
		if cli.IsGiven(k, "leads-may-rotate") {
			next.LeadsMayRotate = &c.LeadsMayRotate
		}
		if next.Budgets, err = budgetsWith(ctx, s, c.Budget, &c.Options); err != nil {
			return err
		}
		apply.InheritCadences(ctx, s, c.Account, next.Budgets, key.Budgets)
		removed, err := c.removedBudgets(ctx, s, key.ID, next.Budgets)
		if err != nil {
			return err
		}
		if e := s.Changes.Edit; len(e.Named)+len(e.Removals) > 0 || e.Resets {
			if key, err = s.PutKey(ctx, c.Account, next); err != nil {
				return err
			}
		}
		if len(removed) == 0 {
			return cli.Table(s, keyColumns).One(key, nil)
		}
		s.Changes.EndEdit()
		if err := deleteBudgets(ctx, s, c.Account, removed); err != nil {
			return err
		}
		return cli.Table(s, keyColumns).One(s.Key(ctx, c.Account, c.ID))
	})
}

// removedBudgets returns the budgets that --remove names, or that --replace leaves out. A key's PUT removes none.
func (c *keySetCmd) removedBudgets(ctx context.Context, s *cli.Conn, key string, given []client.Budget) ([]client.Assignment, error) {
	e, of := s.Changes.Edit, client.AssignmentFilter{Entity: key}
	removed, err := s.BudgetsToRemove(ctx, c.Account, of, e.TakeRemovals("budget", "budgets"))
	if e.Resets {
		e.NameAllOptions()
		removed, err = s.OwnBudgets(ctx, c.Account, of)
	}
	return slices.DeleteFunc(removed, func(a client.Assignment) bool {
		a.Entity = ""
		stored := []change.Object{change.ObjectOf(a)}
		isMeant := func(b client.Budget) bool { return e.Setting.Field("budgets").Meant(stored, change.ObjectOf(b)) == 0 }
		return slices.ContainsFunc(given, isMeant)
	}), err
}

type keyRotateCmd struct {
	keyRef
	Overlap time.Duration `help:"How long the current secret stays valid, such as 24h. Default: no overlap." placeholder:"DURATION"`
	cli.AdminFlags
}

func (c *keyRotateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, append([]cli.Column[client.Key]{keySecretColumn}, keyColumns...)).One(s.RotateKey(ctx, c.Account, c.ID, c.Overlap))
	})
}

type keyDisableCmd struct {
	keyRef
	cli.AdminFlags
}

func (c *keyDisableCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, keyColumns).One(s.DisableKey(ctx, c.Account, c.ID)) })
}

type keyEnableCmd struct {
	keyRef
	cli.AdminFlags
}

func (c *keyEnableCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, keyColumns).One(s.EnableKey(ctx, c.Account, c.ID)) })
}

type keyHandOverCmd struct {
	keyRef
	cli.AdminFlags
}

func (c *keyHandOverCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, keyColumns).One(s.HandOverKey(ctx, c.Account, c.ID)) })
}

type keyMoveCmd struct {
	keyRef
	Entity string `arg:"" help:"Entity that the key is charged to from now on."`
	cli.AdminFlags
}

func (c *keyMoveCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, keyColumns).One(s.MoveKey(ctx, c.Account, c.ID, c.Entity))
	})
}

type keySearchCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Hint    string `arg:"" optional:"" help:"Last four characters of the secret, or the shortened secret from bursar key list. To search by the whole secret, omit this argument and enter the secret at the prompt or on standard input."`
	cli.AdminFlags
}

func (c *keySearchCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	text := c.Hint
	if text == "" {
		if text, err = askSecret(k, "The key's secret: "); err != nil {
			return err
		}
	}
	return c.With(k, func(s *cli.Conn) error {
		found, err := s.SearchKeys(ctx, c.Account, text)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			return message.New("No matching key was found in account %s. The search covers only keys that you have permission to see.", c.Account)
		}
		return cli.Table(s, keyColumns).All(func(yield func(client.Key, error) bool) {
			for _, key := range found {
				if !yield(key, nil) {
					return
				}
			}
		})
	})
}

type keyRevokeCmd struct {
	keyRef
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *keyRevokeCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Revoke key %s permanently?", c.ID)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error { return s.RevokeKey(ctx, c.Account, c.ID) })
}
