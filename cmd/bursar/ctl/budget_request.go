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
	return cmp.Or(strings.Join(mapped(r.Review.Approvers, func(o client.Owner) string { return o.Email }), ","), "an administrator")
}

// call describes the waiting call that has filed the request.
func (r requestRow) call() string {
	if r.Call == nil {
		return ""
	}
	return strings.TrimSpace(r.Call.Model + " " + formatAmount(r.Call.Amount, r.capability.Decimals))
}

func (r requestRow) remainingAfter() string {
	if r.Review == nil || r.Review.RemainingAfter == nil {
		return ""
	}
	return formatAmount(*r.Review.RemainingAfter, r.capability.Decimals)
}

var requestColumns = []column[requestRow]{
	{title: "REQUEST", cell: func(r requestRow) string { return r.ID }},
	{title: "STATE", cell: func(r requestRow) string { return r.State }},
	{title: "ENTITY", cell: func(r requestRow) string { return r.Entity }},
	{title: "MORE", number: true, cell: func(r requestRow) string { return formatAmount(r.Amount, r.capability.Decimals) }},
	{title: "LIMIT", number: true, cell: func(r requestRow) string { return formatAmount(r.Limit, r.capability.Decimals) }},
	{title: "UNIT", cell: func(r requestRow) string { return r.capability.Unit }},
	{title: "UNTIL", cell: func(r requestRow) string { return at(r.Until) }},
	{title: "BY", cell: requestRow.by},
	{title: "REASON", cell: func(r requestRow) string { return r.Reason }},
	{title: "ANSWER", cell: func(r requestRow) string { return r.Answer }},
	{title: "BUDGET", cell: func(r requestRow) string { return r.BudgetName }},
	{title: "REMAINING IF APPROVED", number: true, cell: requestRow.remainingAfter},
	{title: "APPROVER", cell: requestRow.decides},
	{title: "CALL", cell: requestRow.call},
}

func requestTable(ctx context.Context, s *Conn) printer[client.Request, requestRow] {
	return tableOf(s, requestColumns, func(r client.Request) requestRow { return requestRow{r, s.decimals(ctx, r.Capability)} })
}

type requestCreateCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" optional:"" help:"ID of the budget to raise. To find it, run bursar member home or bursar key balance. Default: whichever of your own budgets has the least left."`
	Amount     string `arg:"" optional:"" help:"Extra amount to request, such as 250.00."`
	More       string `name:"amount" help:"Extra amount to request, as an alternative to the amount argument." env:"-" placeholder:"AMOUNT"`
	Capability string `help:"Metric of the budget to raise, such as usd. Needed only if you have budgets in several metrics, or cannot view the budget." default:"usd" env:"-"`
	Reason     string `help:"Reason, shown to the approver." placeholder:"TEXT"`
	endFlags
	AdminFlags
}

func (c *requestCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	if (c.Amount == "") == (c.More == "") {
		return UsageError{message.New("Give the amount to request, either with --amount (such as --amount 5) or as an argument, but not both.")}
	}
	until, err := c.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *Conn) error {
		capability, err := c.budget(ctx, s)
		if err != nil {
			return err
		}
		amount, err := parseAmount(cmp.Or(c.Amount, c.More), capability.Decimals)
		if err != nil {
			return UsageError{fmt.Errorf("amount: %w", err)}
		}
		return requestTable(ctx, s).one(s.RequestMore(ctx, c.Account, client.Request{Assignment: c.Assignment, Amount: amount, Until: until, Reason: c.Reason}))
	})
}

// budget chooses the budget if the command names none, and returns its capability.
func (c *requestCreateCmd) budget(ctx context.Context, s *Conn) (client.Capability, error) {
	home, err := s.Home(ctx, c.Account)
	if c.Assignment != "" {
		for _, b := range allowancesOf(home) {
			if b.Assignment == c.Assignment {
				return s.capability(ctx, b.Capability)
			}
		}
		capability, err := s.capabilityOf(ctx, c.Account, c.Assignment)
		if errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrUnauthorized) { // a member, or an API key
			return s.capability(ctx, c.Capability)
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
		return client.Capability{}, UsageError{message.New("You have no %s budget of your own. Give the ID of the budget to raise. To see the budgets that apply to you, run: %s", c.Capability, input.Command("member home %s", c.Account))}
	}
	return s.capability(ctx, c.Capability)
}

type requestListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	State   string `enum:"pending,approved,denied,withdrawn,expired,all" default:"pending" help:"Only requests in this state: ${enum}."`
	AdminFlags
}

func (c *requestListCmd) Run(ctx context.Context, k *kong.Context) error {
	state := c.State
	if state == "all" {
		state = ""
	}
	return c.With(k, func(s *Conn) error { return requestTable(ctx, s).all(s.Requests(ctx, c.Account, state)) })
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
	AdminFlags
}

func (c *requestApproveCmd) Run(ctx context.Context, k *kong.Context) error {
	ends := endFlags{For: c.For}
	until, err := ends.time()
	if err != nil {
		return err
	}
	return c.With(k, func(s *Conn) error {
		as := client.Approval{Until: until}
		if c.Amount != "" {
			capability, err := s.requested(ctx, c.Account, c.ID)
			if err != nil {
				return err
			}
			if as.Amount, err = parseAmount(c.Amount, capability.Decimals); err != nil {
				return UsageError{fmt.Errorf("--amount: %w", err)}
			}
		}
		return requestTable(ctx, s).one(s.ApproveRequest(ctx, c.Account, c.ID, as))
	})
}

// requested returns the capability of which a pending request asks for more.
func (s *Conn) requested(ctx context.Context, account, id string) (client.Capability, error) {
	for r, err := range s.Requests(ctx, account, "pending") {
		if err != nil {
			return client.Capability{}, err
		}
		if r.ID == id {
			return s.capability(ctx, r.Capability)
		}
	}
	return client.Capability{}, message.New("The account %q has no pending request %q.", account, id)
}

type requestDenyCmd struct {
	requestRef
	Reason string `help:"Reason, shown to the requester." placeholder:"TEXT"`
	AdminFlags
}

func (c *requestDenyCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		return requestTable(ctx, s).one(s.DenyRequest(ctx, c.Account, c.ID, c.Reason))
	})
}

type requestWithdrawCmd struct {
	requestRef
	AdminFlags
}

func (c *requestWithdrawCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return requestTable(ctx, s).one(s.WithdrawRequest(ctx, c.Account, c.ID)) })
}
