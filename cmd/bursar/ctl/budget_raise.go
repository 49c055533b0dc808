package ctl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type raiseCmd struct {
	Create raiseCreateCmd `cmd:"" help:"Raise a limit temporarily. It takes effect on every node immediately. To sell credits, use bursar credit grant instead."`
	List   raiseListCmd   `cmd:"" help:"List the temporary raises of a budget's limit that are in effect."`
	End    raiseEndCmd    `cmd:"" help:"End a temporary raise of a limit early."`
}

// raiseRow is a raise, with the capability that says how to write its amount.
type raiseRow struct {
	client.Raise
	capability client.Capability
}

var raiseColumns = []cli.Column[raiseRow]{
	{Title: "RAISE", Cell: func(r raiseRow) string { return r.ID }},
	{Title: "AMOUNT", Number: true, Cell: func(r raiseRow) string { return cli.FormatAmount(r.Amount, r.capability.Decimals) }},
	{Title: "UNIT", Cell: func(r raiseRow) string { return r.capability.Unit }},
	{Title: "UNTIL", Cell: func(r raiseRow) string { return cli.FormatTime(r.Until) }},
	{Title: "REASON", Cell: func(r raiseRow) string { return r.Reason }},
	{Title: "REQUEST", Cell: func(r raiseRow) string { return r.Request }},
}

// raiseTable prints raises of an assignment of a capability.
func raiseTable(s *cli.Conn, c client.Capability) cli.Printer[client.Raise] {
	return cli.TableOf(s, raiseColumns, func(r client.Raise) raiseRow { return raiseRow{r, c} })
}

// endFlags say when a raise ends.
type endFlags struct {
	Until cli.Moment    `xor:"until" help:"When the raise ends. Default: when the budget next resets." placeholder:"TIME"`
	For   time.Duration `xor:"until" help:"How long the raise lasts, such as 72h." placeholder:"DURATION"`
}

func (f *endFlags) time() (*time.Time, error) {
	if f.For < 0 {
		return nil, cli.UsageError{Err: message.New("--for cannot be negative.")}
	}
	if f.For > 0 {
		t := time.Now().Add(f.For).UTC().Truncate(time.Second)
		return &t, nil
	}
	return f.Until.OrNil(), nil
}

type raiseCreateCmd struct {
	budgetRef
	Amount  string `arg:"" help:"How much is added to the limit, such as 250.00."`
	Tighten bool   `help:"Lower the limit by the amount instead of raising it."`
	Reason  string `help:"Reason, shown with the budget." placeholder:"TEXT"`
	ID      string `env:"-" help:"An ID of your choice, such as a ticket number. Repeating the command with the same ID raises the limit only once." placeholder:"ID"`
	endFlags
	cli.AdminFlags
}

func (c *raiseCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	if strings.HasPrefix(c.ID, "rse_") {
		return cli.UsageError{Err: message.New("--id cannot begin with rse_, which is reserved for generated IDs. Choose another ID.")}
	}
	until, err := c.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{adds: true})
		if err != nil {
			return err
		}
		amount, err := cli.ParseAmount(c.Amount, capability.Decimals)
		if err != nil {
			return cli.UsageError{Err: fmt.Errorf("amount: %w", err)}
		}
		if c.Tighten {
			amount = -amount
		}
		raise := client.Raise{ID: c.ID, Amount: amount, Until: until, Reason: c.Reason}
		made, err := s.Raise(ctx, c.Account, c.Assignment, raise)
		if taken, ok := errors.AsType[*client.Problem](err); ok && c.For > 0 && taken.Numbers["until_ms"] != 0 { // --for counts from the first time
			raise.Until = new(time.UnixMilli(taken.Numbers["until_ms"]).UTC())
			made, err = s.Raise(ctx, c.Account, c.Assignment, raise)
		}
		if taken, ok := errors.AsType[*client.Problem](err); ok && c.Until.IsDate() {
			zone, _ := s.ZoneOf(ctx, c.Account) // readDates has reported its error
			for _, earlier := range cli.EarlierReadings(zone) {
				if c.Until.ReadIn(earlier); c.Until.UnixMilli() == taken.Numbers["until_ms"] {
					made, err = s.Raise(ctx, c.Account, c.Assignment, raise)
					break
				}
			}
		}
		return raiseTable(s, capability).One(made, err)
	})
}

// capabilityOf returns the capability that an assignment limits.
func capabilityOf(ctx context.Context, s *cli.Conn, account, assignment string) (client.Capability, error) {
	x, err := s.Assignment(ctx, account, assignment)
	if err != nil {
		return client.Capability{}, err
	}
	return s.CapabilityByID(ctx, x.Capability)
}

type raiseListCmd struct {
	budgetRef
	cli.AdminFlags
}

func (c *raiseListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{})
		if err != nil {
			return err
		}
		return raiseTable(s, capability).All(s.Raises(ctx, c.Account, c.Assignment))
	})
}

type raiseEndCmd struct {
	budgetRef
	Raise string `arg:"" help:"ID of the raise."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *raiseEndCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("End raise %s now?", c.Raise)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error {
		if !strings.HasPrefix(c.Assignment, "asg_") { // ending a raise needs no right to read its budget
			if _, err := c.find(ctx, s, budgetUse{}); err != nil {
				return err
			}
		}
		return s.EndRaise(ctx, c.Account, c.Assignment, c.Raise)
	})
}
