package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// callFlags describe a call.
type callFlags struct {
	Account  string   `arg:"" optional:"" help:"ID of the account."`
	Entities []string `arg:"" optional:"" name:"entity" help:"Entities, such as a team or a customer, that the call is charged to."`

	Key    string            `help:"Check a call made with this API key, instead of naming an account and entities." placeholder:"bk_…"`
	Usage  map[string]string `short:"u" mapsep:"," help:"Usage of the call, such as tokens=1200 or usd=0.25. Default: one request of unknown cost." placeholder:"METRIC=AMOUNT"`
	Raw    bool              `help:"Read amounts as integers in the metric's smallest unit, such as nano-dollars for usd."`
	Model  string            `help:"Model that is called."`
	Member string            `help:"Member that the call is made for."`

	Subject cli.Subjects `help:"An end user, session or tag of the call, such as end_user:u-17; repeatable." placeholder:"NAME:VALUE"`
}

// usage reads the amounts.
func (f *callFlags) usage(ctx context.Context, s *cli.Conn) (client.Usage, error) {
	if len(f.Usage) == 0 {
		return nil, nil
	}
	usage := make(client.Usage, len(f.Usage))
	for _, id := range sorting.Keys(f.Usage) {
		decimals := 0
		if !f.Raw {
			c, err := s.CapabilityByID(ctx, id)
			if errors.Is(err, client.ErrForbidden) {
				return nil, cli.UsageError{Err: message.New("Your token does not have permission to look up the unit of the metric %s. Retry with --raw, and give each amount as a whole number in its smallest unit, such as nano-dollars for usd.", id)}
			}
			if err != nil {
				return nil, err
			}
			decimals = c.Decimals
		}
		n, err := cli.ParseAmount(f.Usage[id], decimals)
		if err != nil {
			return nil, cli.UsageError{Err: fmt.Errorf("--usage %s: %w", id, err)}
		}
		usage[id] = n
	}
	return usage, nil
}

// checkCmd exits with 1 if the call is refused, so that a script can use it.
type checkCmd struct {
	callFlags
	IP      string        `name:"ip" help:"IP address of the caller."`
	Reserve time.Duration `help:"Reserve the amounts for this long (1s to 48h)." placeholder:"DURATION"`
	Explain bool          `help:"Show every budget that applies."`
	cli.DataFlags
}

// Help is shown below the flags' summary.
func (*checkCmd) Help() string {
	return "The exit code is 0 if the call is allowed and 1 if not. The check does not affect any budget unless you add --reserve."
}

// ErrDenied makes a refused check exit with 1. The reasons have been printed.
var ErrDenied = errors.New("denied")

func (c *checkCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn, cl *client.Client) error {
		usage, err := c.usage(ctx, s)
		if err != nil {
			return err
		}
		d, err := cl.Check(ctx, client.CheckRequest{
			Account: c.Account, Entities: c.Entities, Key: c.Key, Usage: usage, Model: c.Model, IP: c.IP, Member: c.Member, Subjects: client.Subjects(c.Subject),
			ReserveTTLMS: c.Reserve.Milliseconds(), Explain: c.Explain,
		})
		if err != nil {
			return err
		}
		if err := showDecision(ctx, s, d); err != nil {
			return err
		}
		if !d.Allowed {
			return ErrDenied
		}
		return nil
	})
}

func showDecision(ctx context.Context, s *cli.Conn, d *client.CheckResponse) error {
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, d)
	}
	verdict := "denied"
	if d.Allowed {
		verdict = "allowed"
	}
	fmt.Fprintf(s.Out, "%s: %s\n", verdict, d.Code)
	if why := d.WouldRefuse; why != nil {
		fmt.Fprintf(s.Out, "would refuse: %s: %s\n", cli.Visible(string(why.Code)), cli.Visible(why.Message))
	}
	if n := d.DeniedBy; n != nil {
		if !d.DeniedUnknownAmount() {
			writeDenial(ctx, s, n)
		}
		fmt.Fprintf(s.Out, "message: %s\n", cli.Visible(d.Message))
	}
	if d.Policy != "" {
		fmt.Fprintf(s.Out, "policy: %s at %s\n", cli.Visible(d.Policy), cli.Visible(d.BoundTo))
	}
	if d.Detail != "" {
		fmt.Fprintf(s.Out, "why: %s\n", cli.Visible(d.Detail))
	} else if d.Code == client.CodeUngoverned && len(d.Warnings) == 0 {
		fmt.Fprintln(s.Out, "why: no budget applies to this call. If you expected one, run bursar tree to check the entity IDs.")
	}
	if d.Reservation != "" {
		fmt.Fprintf(s.Out, "reservation: %s until %s\n", cli.Visible(d.Reservation), cli.FormatTime(d.ExpiresAt))
	}
	if len(d.Remaining) > 0 {
		fmt.Fprintf(s.Out, "remaining: %s\n", usageText(ctx, s, d.Remaining))
	}
	for _, w := range d.Warnings {
		if w.Code == string(client.CodeModelUnpriced) {
			fmt.Fprintf(s.Out, "warning: %s: this model has no price, so the call does not count toward the hard limit of %s. An operator can set a price with bursar prices set.\n", w.Code, cli.Visible(w.Entity))
			continue
		}
		if w.Code == string(client.CodeEntityUnknown) {
			fmt.Fprintf(s.Out, "warning: %s: %s does not exist, so only a default budget can limit its calls. Run bursar tree to check the entity IDs.\n",
				w.Code, cli.Visible(w.Entity))
			continue
		}
		if w.Code == client.WarningEntityForeign {
			fmt.Fprintf(s.Out, "warning: %s: the call is not charged to %s, which is not part of the customer that pays for the call. Name only one customer's entities in each call.\n", w.Code, cli.Visible(w.Entity))
			continue
		}
		dec := s.Decimals(ctx, w.Capability).Decimals
		fmt.Fprintf(s.Out, "warning: %s: %s has used %s of %s\n", cli.Visible(w.Code), cli.Visible(w.Entity),
			cli.Visible(client.FormatAmount(w.Capability, w.Used, dec)), cli.Visible(client.FormatAmount(w.Capability, w.Limit, dec)))
	}
	if len(d.Chain) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return showChain(ctx, s, d.Chain)
}

func writeDenial(ctx context.Context, s *cli.Conn, n *client.Denial) {
	decimals := cmp.Or(n.Decimals, s.Decimals(ctx, n.Capability).Decimals) // a service token cannot read capabilities
	amount := func(x int64) string { return cli.Visible(client.FormatAmount(n.Capability, x, decimals)) }
	if n.CreditRemaining != nil {
		fmt.Fprintf(s.Out, "%s (%s) has too few credits: reserved %s, requested %s; %s\n",
			cli.Visible(withSubject(n.Entity, n.Subject)), cli.Visible(n.Type), amount(n.Reserved), amount(n.Requested),
			describeCredits(n.CreditBalance, amount))
		return
	}
	fmt.Fprintf(s.Out, "%s (%s) may use %s per %s: used %s, reserved %s, requested %s; resets %s\n",
		cli.Visible(n.Entity), cli.Visible(n.Type), amount(n.Limit), cli.Visible(describeCadence(n.Cadence)),
		amount(n.Used), amount(n.Reserved), amount(n.Requested), resets(n.ResetsAt))
}

type chainRow struct {
	client.ChainRow
	capability client.Capability
}

var chainColumns = []cli.Column[chainRow]{
	{Title: "ENTITY", Cell: func(r chainRow) string { return r.Entity }},
	{Title: "TYPE", Cell: func(r chainRow) string { return r.Type }},
	{Title: "METRIC", Cell: func(r chainRow) string { return r.Capability }},
	{Title: "SCOPE", Cell: func(r chainRow) string { return strings.Join(r.Scope, ",") }},
	{Title: "EVERY", Cell: func(r chainRow) string { return describeCadence(r.Cadence) }},
	{Title: "ENFORCEMENT", Cell: func(r chainRow) string { return r.Enforcement }},
	{Title: "LIMIT", Number: true, Cell: func(r chainRow) string { return cli.FormatLimit(r.Limit, r.capability.Decimals) }},
	{Title: "USED", Number: true, Cell: func(r chainRow) string { return cli.FormatAmount(r.Used, r.capability.Decimals) }},
	{Title: "RESERVED", Number: true, Cell: func(r chainRow) string { return cli.FormatAmount(r.Reserved, r.capability.Decimals) }},
	{Title: "REMAINING", Number: true, Cell: func(r chainRow) string { return cli.FormatLimit(r.Remaining, r.capability.Decimals) }},
	{Title: "RESETS", Cell: func(r chainRow) string { return resets(r.ResetsAt) }},
	{Title: "ALLOWED", Cell: func(r chainRow) string { return cli.YesNo(r.Allowed) }},
}

func showChain(ctx context.Context, s *cli.Conn, chain []client.ChainRow) error {
	row := func(r client.ChainRow) chainRow {
		return chainRow{ChainRow: r, capability: s.Decimals(ctx, r.Capability)}
	}
	return cli.WriteTable(s.Out, chainColumns, cli.Mapped(chain, row))
}

type reservationCmd struct {
	Release reservationReleaseCmd `cmd:"" help:"Release a reservation, so that its amount is available in the budgets again."`
	Extend  reservationExtendCmd  `cmd:"" help:"Postpone the expiry of a reservation, for a call that is still running."`
}

type reservationReleaseCmd struct {
	Reservation string `arg:"" help:"ID of the reservation."`
	cli.DataFlags
}

func (c *reservationReleaseCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn, cl *client.Client) error {
		released, err := cl.ReleaseReservation(ctx, c.Reservation)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, client.ReleaseResponse{Released: released})
		}
		_, err = fmt.Fprintf(s.Out, "released: %s\n", cli.Visible(usageText(ctx, s, released)))
		return err
	})
}

type reservationExtendCmd struct {
	Reservation string        `arg:"" help:"ID of the reservation."`
	TTL         time.Duration `arg:"" name:"ttl" help:"New lifetime of the reservation, counted from now (1s to 48h)."`
	cli.DataFlags
}

func (c *reservationExtendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn, cl *client.Client) error {
		expires, err := cl.ExtendReservation(ctx, c.Reservation, c.TTL)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, client.ExtendResponse{ExpiresAt: expires})
		}
		_, err = fmt.Fprintf(s.Out, "expires: %s\n", expires.UTC().Format(time.RFC3339))
		return err
	})
}

// ingestSummary is what ingest prints.
type ingestSummary struct {
	Accepted   uint64             `json:"accepted"`
	Duplicates uint64             `json:"duplicates"`
	Rejected   []client.Rejection `json:"rejected"`
	Skipped    uint64             `json:"skipped,omitempty"` // lines of a ledger's export
}

func (sum ingestSummary) write(w io.Writer, format string) error {
	if format == cli.OutputJSON {
		return cli.WriteJSON(w, sum)
	}
	fmt.Fprintf(w, "accepted: %s, duplicates: %s, rejected: %d\n",
		strconv.FormatUint(sum.Accepted, 10), strconv.FormatUint(sum.Duplicates, 10), len(sum.Rejected))
	if sum.Skipped > 0 {
		fmt.Fprintf(w, "skipped: %d\n", sum.Skipped)
	}
	for _, r := range sum.Rejected {
		fmt.Fprintf(w, "rejected %s: %s: %s\n", cli.Visible(r.ID), cli.Visible(r.Code), cli.Visible(r.Detail))
	}
	return nil
}
