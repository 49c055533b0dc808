package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
)

type alertCmd struct {
	List alertListCmd `cmd:"" help:"List alerts, newest first."`
}

// alertRow is an alert, with the capability that says how to write its amounts.
type alertRow struct {
	client.Alert
	capability client.Capability
}

// says is an alert in a few words.
func (r alertRow) says() string {
	if x := new(client.Spike); r.Event == schema.EventSpike && json.Unmarshal(r.Details, x) == nil {
		if x.Driver != "" {
			x.Model += ", " + client.SpendDriver{ID: x.Driver}.Reason()
		}
		if x.New {
			x.Who += " (no spending history yet, so compared with the average member or key)"
		}
		amount := dollars
		if x.Capability != "" {
			amount = func(n int64) string { return client.FormatAmount(x.Capability, n, x.Decimals) }
		}
		return strings.TrimSuffix(fmt.Sprintf("%s: %s today, usually %s, %s", x.Who, amount(x.Spent), amount(x.Usual), x.Model), ", ")
	}
	if x := new(client.CacheFailure); r.Event == schema.EventCacheFailing && json.Unmarshal(r.Details, x) == nil {
		where := strings.TrimSuffix(x.Model+" at "+x.Provider, " at ")
		return strings.TrimPrefix(fmt.Sprintf("%s: cache misses of %s cost $%s extra", r.TargetName, where, inCents(x.Excess)), ": ")
	}
	if x := new(client.WeeklySummary); r.Event == schema.EventWeeklySummary && json.Unmarshal(r.Details, x) == nil {
		return fmt.Sprintf("%s to %s: %s spent, compared with %s the week before", x.From, x.Through, dollars(x.Spent), dollars(x.Before))
	}
	if x := new(client.Retirement); r.Event == schema.EventModelRetiring && json.Unmarshal(r.Details, x) == nil {
		return strings.TrimSuffix(fmt.Sprintf("%s: retired on %s, used by %s", r.Target, x.RetiresOn, x.KeyNames()), ", used by ")
	}
	if x := new(fsm.Loss); r.Event == schema.EventNodeLost && json.Unmarshal(r.Details, x) == nil {
		return x.Node + ": " + x.Gap()
	}
	if x := new(fsm.SilentNode); r.Event == schema.EventNodeSilent && json.Unmarshal(r.Details, x) == nil {
		return x.Node + ": down since " + x.DeadAt.Format(time.RFC3339) + ", so its leases were released"
	}
	if x := new(fsm.SilentNode); r.Event == schema.EventNodeReturned && json.Unmarshal(r.Details, x) == nil {
		return x.Node + ": back since " + x.ReturnedAt.Format(time.RFC3339)
	}
	if x := new(notice.Expiry); strings.HasSuffix(r.Event, ".expiring") && json.Unmarshal(r.Details, x) == nil {
		return strings.TrimSpace(x.Node+" "+x.Name) + ": valid until " + x.ExpiresAt.Format(time.RFC3339)
	}
	if x := new(client.CapacityLimit); strings.HasPrefix(r.Event, "capacity.") && json.Unmarshal(r.Details, x) == nil {
		return x.Summary
	}
	amount := func(n int64) string { return cli.FormatAmount(n, r.capability.Decimals) + " " + r.Capability }
	if r.Unallocated {
		return fmt.Sprintf("unallocated: %s of %s", cli.FormatAmount(*r.Used, r.capability.Decimals), amount(*r.Limit))
	}
	if x := new(client.PlanPeriod); r.Event == schema.EventPeriodClosed && json.Unmarshal(r.Details, x) == nil {
		return fmt.Sprintf("%s: %s used, %s of overage", x.Plan, amount(x.Used), amount(x.Overage))
	}
	if x := new(client.CreditAlert); r.Assignment != "" && r.Threshold == 0 && json.Unmarshal(r.Details, x) == nil {
		words := describeCredits(client.CreditBalance{CreditRemaining: &x.CreditRemaining, Overdraft: &x.Overdraft}, amount)
		switch {
		case x.Overage > 0:
			words = amount(x.Overage) + " of overage, to be invoiced"
		case r.ExhaustedAt != nil:
			words += "; overage starts at " + cli.FormatTime(r.ExhaustedAt) + " at this pace"
		}
		if x.Grant != "" {
			words = fmt.Sprintf("%s of %s expired; %s", amount(x.Expired), x.Grant, words)
		}
		return strings.TrimPrefix(r.Subject+": "+words, ": ")
	}
	if r.Used == nil || r.Limit == nil {
		if r.TargetName != "" {
			return r.Target + " (" + r.TargetName + ")"
		}
		return r.Target
	}
	words := fmt.Sprintf("%s of %s %s", cli.FormatAmount(*r.Used, r.capability.Decimals), cli.FormatAmount(*r.Limit, r.capability.Decimals), r.Capability)
	if r.Cadence != nil && r.Details == nil { // credits have a period of their own
		words += ", " + describeCadence(*r.Cadence)
		if r.ResetsAt != nil && !r.ResetsAt.After(r.At) {
			words += " from " + cli.FormatTime(r.PeriodStart)
		}
	}
	if r.Threshold != 0 {
		words = fmt.Sprintf("%d%%: %s", r.Threshold, words)
	}
	if r.Subject != "" {
		words = r.Subject + ": " + words
	}
	if r.ExhaustedAt != nil {
		words += ", on pace to run out at " + cli.FormatTime(r.ExhaustedAt)
	}
	return words
}

var alertColumns = []cli.Column[alertRow]{
	{Title: "SEQ", Number: true, Cell: func(r alertRow) string { return fmt.Sprint(r.Seq) }},
	{Title: "AT", Cell: func(r alertRow) string { return r.At.UTC().Format(time.RFC3339) }},
	{Title: "EVENT", Cell: func(r alertRow) string { return r.Event }},
	{Title: "ENTITY", Cell: func(r alertRow) string { return r.Entity }},
	{Title: "DETAIL", Cell: alertRow.says},
}

type alertListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `help:"Only for this entity and its descendants."`
	Event   string `help:"Only alerts of this type, or of a group of types such as budget.*" placeholder:"EVENT"`
	Limit   int    `help:"Maximum rows; 0 for all." default:"100" placeholder:"N"`
	cli.AdminFlags
}

func (c *alertListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		row := func(a client.Alert) alertRow {
			r := alertRow{Alert: a}
			if a.Capability != "" {
				r.capability = s.Decimals(ctx, a.Capability)
			}
			return r
		}
		return cli.TableOf(s, alertColumns, row).UpTo(s.Alerts(ctx, c.Account, client.AlertFilter{Entity: c.Entity, Event: c.Event}), c.Limit)
	})
}
