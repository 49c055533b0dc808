package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type requestCmd struct {
	Create   requestCreateCmd   `cmd:"" help:"Request a temporary raise of a budget."`
	List     requestListCmd     `cmd:"" help:"List the requests for more budget that you made or can approve."`
	Spend    requestSpendCmd    `cmd:"" help:"Help decide a request for more budget: show what the budget's owner has spent today and this month, by model."`
	Approve  requestApproveCmd  `cmd:"" help:"Approve a request, for the requested amount or a different amount. The raise takes effect on every node at once."`
	Deny     requestDenyCmd     `cmd:"" help:"Deny a request."`
	Withdraw requestWithdrawCmd `cmd:"" help:"Withdraw your own request."`
}

// requestRow is a request, with the capability that says how to write its amounts.
type requestRow struct {
	client.Request
	capability client.Capability
}

func (r requestRow) by() string {
	if r.By == nil {
		return ""
	}
	return cmp.Or(r.ByName, r.By.ID)
}

// decides names who may decide the request, or who has.
func (r requestRow) decides() string {
	if r.Review == nil {
		return cmp.Or(r.DecidedByName, r.DecidedBy)
	}
	return cmp.Or(strings.Join(cli.Mapped(r.Review.Approvers, func(o client.Owner) string { return o.Email }), ","), "an administrator")
}

// call describes the waiting call that has filed the request.
func (r requestRow) call() string {
	if r.Call == nil {
		return ""
	}
	return strings.TrimSpace(r.Call.Model + " " + cli.FormatAmount(r.Call.Amount, r.capability.Decimals))
}

func (r requestRow) remainingAfter() string {
	if r.Review == nil || r.Review.RemainingAfter == nil {
		return ""
	}
	return cli.FormatAmount(*r.Review.RemainingAfter, r.capability.Decimals)
}

var requestColumns = []cli.Column[requestRow]{
	{Title: "REQUEST", Cell: func(r requestRow) string { return r.ID }},
	{Title: "STATE", Cell: func(r requestRow) string { return r.State }},
	{Title: "ENTITY", Cell: func(r requestRow) string { return r.Entity }},
	{Title: "MORE", Number: true, Cell: func(r requestRow) string { return cli.FormatAmount(r.Amount, r.capability.Decimals) }},
	{Title: "LIMIT", Number: true, Cell: func(r requestRow) string { return cli.FormatAmount(r.Limit, r.capability.Decimals) }},
	{Title: "UNIT", Cell: func(r requestRow) string { return r.capability.Unit }},
	{Title: "UNTIL", Cell: func(r requestRow) string { return cli.FormatTime(r.Until) }},
	{Title: "BY", Cell: requestRow.by},
	{Title: "REASON", Cell: func(r requestRow) string { return r.Reason }},
	{Title: "ANSWER", Cell: func(r requestRow) string { return r.Answer }},
	{Title: "BUDGET", Cell: func(r requestRow) string { return r.BudgetName }},
	{Title: "REMAINING IF APPROVED", Number: true, Cell: requestRow.remainingAfter},
	{Title: "APPROVER", Cell: requestRow.decides},
	{Title: "CALL", Cell: requestRow.call},
}

func requestTable(ctx context.Context, s *cli.Conn) cli.Printer[client.Request] {
	return cli.TableOf(s, requestColumns, func(r client.Request) requestRow { return requestRow{r, s.Decimals(ctx, r.Capability)} })
}

type requestCreateCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" optional:"" help:"ID of the budget to raise. To find it, run bursar member home or bursar key balance. Default: whichever of your own budgets has the least left."`
	Amount     string `arg:"" optional:"" help:"Extra amount to request, such as 250.00."`
	More       string `name:"amount" help:"Extra amount to request, as an alternative to the amount argument." env:"-" placeholder:"AMOUNT"`
	Capability string `help:"Metric of the budget to raise, such as usd. Needed only if you have budgets in several metrics, or cannot view the budget." default:"usd" env:"-"`
	Reason     string `help:"Reason, shown to the approver." placeholder:"TEXT"`
	endFlags
	cli.AdminFlags
}

func (c *requestCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	if (c.Amount == "") == (c.More == "") {
		return cli.UsageError{Err: message.New("Give the amount to request, either with --amount (such as --amount 5) or as an argument, but not both.")}
	}
	until, err := c.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.budget(ctx, s)
		if err != nil {
			return err
		}
		amount, err := cli.ParseAmount(cmp.Or(c.Amount, c.More), capability.Decimals)
		if err != nil {
			return cli.UsageError{Err: fmt.Errorf("amount: %w", err)}
		}
		return requestTable(ctx, s).One(s.RequestMore(ctx, c.Account, client.Request{Assignment: c.Assignment, Amount: amount, Until: until, Reason: c.Reason}))
	})
}

// budget chooses the budget if the command names none, and returns its capability.
func (c *requestCreateCmd) budget(ctx context.Context, s *cli.Conn) (client.Capability, error) {
	home, err := s.Home(ctx, c.Account)
	if c.Assignment != "" {
		for _, b := range allowancesOf(home) {
			if b.Assignment == c.Assignment {
				return s.CapabilityByID(ctx, b.Capability)
			}
		}
		capability, err := capabilityOf(ctx, s, c.Account, c.Assignment)
		if errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrUnauthorized) { // a member, or an API key
			return s.CapabilityByID(ctx, c.Capability)
		}
		return capability, err
	}
	if err != nil {
		return client.Capability{}, message.New("Give the ID of the budget to raise. Bursar could not look up your budgets to choose one for you: %w", err)
	}
	var least *int64
	for _, b := range home.Budgets {
		if b.Of == client.OfMember && b.Capability == c.Capability && !b.Soft && b.Remaining != nil && (least == nil || *b.Remaining < *least) {
			c.Assignment, least = b.Assignment, b.Remaining
		}
	}
	if least == nil {
		return client.Capability{}, cli.UsageError{Err: message.New("You have no %s budget of your own. Give the ID of the budget to raise. To see the budgets that apply to you, run: %s", c.Capability, input.Command("member home %s", c.Account))}
	}
	return s.CapabilityByID(ctx, c.Capability)
}

type requestListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	State   string `enum:"pending,approved,denied,withdrawn,expired,all" default:"pending" help:"Only requests in this state: ${enum}."`
	cli.AdminFlags
}

func (c *requestListCmd) Run(ctx context.Context, k *kong.Context) error {
	state := c.State
	if state == "all" {
		state = ""
	}
	return c.With(k, func(s *cli.Conn) error { return requestTable(ctx, s).All(s.Requests(ctx, c.Account, state)) })
}

// requestRef names a request in a command.
type requestRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"request" help:"ID of the request (req_…)."`
}

type requestApproveCmd struct {
	requestRef
	Amount string        `help:"Approve this amount instead of the requested one, such as 250.00." placeholder:"AMOUNT"`
	For    time.Duration `help:"How long the raise lasts from now, such as 72h. Default: as requested." placeholder:"DURATION"`
	cli.AdminFlags
}

func (c *requestApproveCmd) Run(ctx context.Context, k *kong.Context) error {
	ends := endFlags{For: c.For}
	until, err := ends.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		as := client.Approval{Until: until}
		if c.Amount != "" {
			capability, err := requested(ctx, s, c.Account, c.ID)
			if err != nil {
				return err
			}
			if as.Amount, err = cli.ParseAmount(c.Amount, capability.Decimals); err != nil {
				return cli.UsageError{Err: fmt.Errorf("--amount: %w", err)}
			}
		}
		return requestTable(ctx, s).One(s.ApproveRequest(ctx, c.Account, c.ID, as))
	})
}

// requested returns the capability of which a pending request asks for more.
func requested(ctx context.Context, s *cli.Conn, account, id string) (client.Capability, error) {
	for r, err := range s.Requests(ctx, account, "pending") {
		if err != nil {
			return client.Capability{}, err
		}
		if r.ID == id {
			return s.CapabilityByID(ctx, r.Capability)
		}
	}
	return client.Capability{}, message.New("The account %q has no pending request %q.", account, id)
}

type requestDenyCmd struct {
	requestRef
	Reason string `help:"Reason, shown to the requester." placeholder:"TEXT"`
	cli.AdminFlags
}

func (c *requestDenyCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return requestTable(ctx, s).One(s.DenyRequest(ctx, c.Account, c.ID, c.Reason))
	})
}

type requestWithdrawCmd struct {
	requestRef
	cli.AdminFlags
}

func (c *requestWithdrawCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return requestTable(ctx, s).One(s.WithdrawRequest(ctx, c.Account, c.ID)) })
}
