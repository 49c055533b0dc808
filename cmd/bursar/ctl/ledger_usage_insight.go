package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// insightFlags choose a report in place of the sums.
type insightFlags struct {
	Cache    bool       `xor:"report" env:"-" help:"Show what prompt cache misses cost. Use --by to group them by cause, member, key, model, provider or subject:session."`
	Misses   int        `env:"-" help:"With --cache: also list this many of the latest misses, with their ledger lines." placeholder:"N"`
	Why      bool       `xor:"report" env:"-" help:"Show why spend changed. Default: this month so far, compared with the same part of last month."`
	BaseFrom cli.Moment `env:"-" help:"With --why: the start of the period to compare with." placeholder:"TIME"`
	BaseTo   cli.Moment `env:"-" help:"With --why: the end of the period to compare with." placeholder:"TIME"`
}

// checkReport refuses flags that the chosen report would ignore.
func (c *usageCmd) checkReport(hasEvery bool) error {
	isReport, hasBase := c.Cache || c.Why, c.BaseFrom != cli.Moment{} || c.BaseTo != cli.Moment{}
	cutsHours := c.Period != "" || c.Exact
	switch {
	case !c.Cache && (c.Misses != 0 || slices.Contains(c.By, "cause")):
		return message.New("--misses and --by cause work only with --cache.")
	case isReport && cutsHours:
		return message.New("--period and --exact do not work with --cache or --why. Choose the date range with only --from and --to.")
	case !c.Why && hasBase:
		return message.New("--base-from and --base-to work only with --why.")
	case isReport && (hasEvery || c.Capability != "" || c.Output == cli.OutputCSV):
		return message.New("--every, --capability and -o csv do not work with --cache or --why. Remove them to see the report, which shows dollar totals for the whole date range.")
	case c.Cache && (len(c.By) > 1 || c.EntityType != ""):
		return message.New("The --cache report can be grouped by only one value, and not by entity type. Use a single value, such as --by model, and leave out --entity-type.")
	case c.Why && (len(c.By) > 0 || c.Limit != 0):
		return message.New("--by and --limit do not work with --why. To narrow the report, use --entity, --member or --model instead.")
	}
	return nil
}

const nothingSpent = "No spend matches this date range and these filters."

var causeWords = map[string]string{
	"idle":     "the cache expired during a pause",
	"switched": "another model or provider",
	"other":    "the prompt changed, or the provider lost its cache",
}

var lifetimeWords = map[string]string{
	"1h": "a 1-hour cache (ENABLE_PROMPT_CACHING_1H=1)",
	"5m": "a 5-minute cache (FORCE_PROMPT_CACHING_5M=1)",
}

func inCents(nano int64) string { return fmt.Sprintf("%.2f", float64(nano)/1e9) }

func shareText(part, whole int64) string {
	return fmt.Sprintf("%.0f%%", 100*float64(part)/float64(max(whole, 1)))
}

// lifetimeAdvice returns "" unless another lifetime would be cheaper.
func lifetimeAdvice(g client.CacheGroup) string {
	if g.CheaperLifetime == "" {
		return ""
	}
	gain := g.JudgedUSD - min(g.USDWith5m, g.USDWith1h)
	return fmt.Sprintf("about %s less with %s", shareText(gain, g.JudgedUSD), lifetimeWords[g.CheaperLifetime])
}

func cacheColumns(by string) []cli.Column[client.CacheGroup] {
	type group = client.CacheGroup
	columns := []cli.Column[group]{{Title: strings.ToUpper(by), Cell: func(g group) string { return cmp.Or(orDash(g.ID), "(no "+by+")") }}}
	if by == "key" {
		columns = append(columns, cli.Column[group]{Title: "NAME", Cell: func(g group) string { return g.Name }})
	}
	columns = append(columns,
		cli.Column[group]{Title: "MISSES", Number: true, Cell: func(g group) string { return strconv.FormatInt(g.Misses, 10) }},
		cli.Column[group]{Title: "EXCESS", Number: true, Cell: func(g group) string { return inCents(g.ExcessUSD) }})
	if by == "cause" {
		return append(columns, cli.Column[group]{Title: "MEANING", Cell: func(g group) string { return causeWords[cli.TextOf(g.ID)] }})
	}
	return append(columns,
		cli.Column[group]{Title: "ANALYZED", Number: true, Cell: func(g group) string { return inCents(g.JudgedUSD) }},
		cli.Column[group]{Title: "WOULD COST", Cell: lifetimeAdvice})
}

var missColumns = []cli.Column[client.CacheMiss]{
	{Title: "SEQ", Number: true, Cell: func(m client.CacheMiss) string { return strconv.FormatUint(m.Seq, 10) }},
	{Title: "AT", Cell: func(m client.CacheMiss) string { return cli.FormatTime(&m.At) }},
	{Title: "SPENDER", Cell: func(m client.CacheMiss) string { return cmp.Or(m.Member, m.Key) }},
	{Title: "MODEL", Cell: func(m client.CacheMiss) string { return m.Model }},
	{Title: "CAUSE", Cell: func(m client.CacheMiss) string { return m.Cause }},
	{Title: "EXCESS", Number: true, Cell: func(m client.CacheMiss) string { return inCents(m.ExcessUSD) }},
}

func (c *usageCmd) printCache(ctx context.Context, s *cli.Conn, f client.UsageFilter) error {
	const maxGroups = 5000
	x, err := s.CacheUsage(ctx, c.Account, f, min(cmp.Or(c.Limit, maxGroups), maxGroups), c.Misses)
	if err != nil {
		return err
	}
	if x.PendingLines > 0 {
		fmt.Fprintf(s.Warnings, "warning: This report may be incomplete, because Bursar has not analyzed %s yet. Retry shortly.\n",
			cli.Count(x.PendingLines, "usage record"))
	}
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, x)
	}
	total := x.Total
	if total.USD == 0 && total.JudgedUSD == 0 {
		_, err := fmt.Fprintln(s.Out, nothingSpent)
		return err
	}
	if total.JudgedUSD == 0 {
		_, err := fmt.Fprintf(s.Out, "None of the $%s spent could be analyzed. Cache analysis covers only calls from coding agents, such as Claude Code and Codex.\n", inCents(total.USD))
		return err
	}
	fmt.Fprintf(s.Out, "Cache misses cost about $%s, or %s of the spend that Bursar analyzed. The analysis covered $%s of your $%s total spend.\n",
		inCents(total.ExcessUSD), shareText(total.ExcessUSD, total.JudgedUSD), inCents(total.JudgedUSD), inCents(total.USD))
	if err := cli.WriteTable(s.Out, cacheColumns(cmp.Or(strings.Join(f.GroupBy, ""), "cause")), x.Items); err != nil {
		return err
	}
	if x.Groups > len(x.Items) {
		fmt.Fprintf(s.Out, "Only the first %d of %d rows are shown.\n", len(x.Items), x.Groups)
	}
	if advice := lifetimeAdvice(total); advice != "" {
		fmt.Fprintf(s.Out, "In Claude Code, the analyzed calls would cost %s.\n", advice)
	}
	if len(x.Calls) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return cli.Table(s, missColumns).List(x.Calls, nil)
}

type comparedPeriod struct {
	from, to time.Time
	usd      int64
}

var periodsColumns = []cli.Column[comparedPeriod]{
	{Title: "FROM", Cell: func(p comparedPeriod) string { return cli.FormatTime(&p.from) }},
	{Title: "UNTIL", Cell: func(p comparedPeriod) string { return cli.FormatTime(&p.to) }},
	{Title: "USD", Number: true, Cell: func(p comparedPeriod) string { return inCents(p.usd) }},
}

var driverColumns = []cli.Column[client.SpendDriver]{
	{Title: "CHANGE", Number: true, Cell: func(d client.SpendDriver) string { return fmt.Sprintf("%+.2f", float64(d.USD)/1e9) }},
	{Title: "DRIVER", Cell: client.SpendDriver.Reason},
}

func (c *usageCmd) printWhy(ctx context.Context, s *cli.Conn, f client.UsageFilter) error {
	x, err := s.UsageChange(ctx, c.Account, f, c.BaseFrom.Time, c.BaseTo.Time)
	if err != nil {
		return err
	}
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, x)
	}
	if x.USD == 0 && x.BaseUSD == 0 {
		_, err := fmt.Fprintln(s.Out, nothingSpent)
		return err
	}
	periods := []comparedPeriod{{x.BaseFrom, x.BaseTo, x.BaseUSD}, {x.From, x.To, x.USD}}
	if err := cli.Table(s, periodsColumns).List(periods, nil); err != nil {
		return err
	}
	fmt.Fprintln(s.Out)
	return cli.WriteTable(s.Out, driverColumns, insight.Notable(x.Drivers))
}
