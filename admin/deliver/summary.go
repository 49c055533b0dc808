package deliver

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxNameRunes keeps a line of a summary short, whatever a team is called.
const maxNameRunes = 60

// summaryOf returns the details of a weekly summary, or nil for another alert.
func summaryOf(a *client.Alert) *client.WeeklySummary {
	x := &client.WeeklySummary{}
	if a.Event != schema.EventWeeklySummary || json.Unmarshal(a.Details, x) != nil {
		return nil
	}
	return x
}

func summaryWording(x *client.WeeklySummary, who string) wording {
	headline := fmt.Sprintf("%s spent %s from %s to %s", who, dollars(x.Spent), shortDay(x.From), shortDay(x.Through))
	return say(headline, ", compared with %s the week before.", dollars(x.Before))
}

// paragraphs returns what follows an alert's sentence. Only a summary has any.
func paragraphs(a *client.Alert) (all []string) {
	x := summaryOf(a)
	if x == nil {
		return nil
	}
	if drivers := insight.Notable(x.Drivers); len(drivers) > 0 {
		lines := []string{"Why it changed"}
		for _, d := range drivers {
			lines = append(lines, "- "+d.Reason()+": "+changeText(d.USD))
		}
		all = append(all, strings.Join(lines, "\n"))
	}
	if len(x.Teams) > 0 {
		lines := []string{"Teams"}
		for _, t := range x.Teams {
			lines = append(lines, changeLine(t.SpendChange)+". "+monthText(t))
		}
		if x.Other > 0 {
			lines = append(lines, "- All others: "+dollars(x.Other))
		}
		all = append(all, strings.Join(lines, "\n"))
	}
	if len(x.Changes) > 0 {
		lines := []string{"Largest changes"}
		for _, c := range x.Changes {
			lines = append(lines, changeLine(c))
		}
		all = append(all, strings.Join(lines, "\n"))
	}
	if len(x.Bills) > 0 {
		lines := []string{"Vendors' bills included in these totals"}
		for _, b := range x.Bills {
			lines = append(lines, "- "+b.ID+": "+billCoverage(shortDay(b.KnownThrough)))
		}
		all = append(all, strings.Join(lines, "\n"))
	}
	return all
}

func billCoverage(lastDay string) string {
	if lastDay == "" {
		return "no days are imported yet"
	}
	return "known through " + lastDay
}

func changeLine(c client.SpendChange) string {
	name := []rune(strings.Join(strings.FieldsFunc(cmp.Or(c.Name, c.ID, "Callers who are not members"), unicode.IsControl), " "))
	return fmt.Sprintf("- %s: %s, %s", string(name[:min(len(name), maxNameRunes)]), dollars(c.Spent), changeText(c.Spent-c.Before))
}

func changeText(usd int64) string {
	switch {
	case usd > 0:
		return "up " + dollars(usd)
	case usd < 0:
		return "down " + dollars(-usd)
	}
	return "unchanged"
}

func monthText(t client.TeamWeek) string {
	text := "This month " + dollars(t.Month)
	isMonthly := t.Budget != nil && t.Budget.Period == string(schema.EveryMonth)
	if isMonthly {
		text += " of " + dollars(t.Budget.Limit)
	}
	text += ", forecast " + dollars(t.Forecast)
	if isMonthly && t.Forecast > t.Budget.Limit {
		text += ", which is over budget"
	}
	return text + "."
}

// dollars writes nano-dollars in whole cents.
func dollars(n int64) string {
	const cent = 10_000_000
	return client.FormatAmount(schema.CapUSD, (n+n%cent)/cent*cent, 0)
}

// shortDay turns 2026-12-21 into 21 Dec.
func shortDay(date string) string {
	day, err := time.Parse(time.DateOnly, date)
	if err != nil {
		return date
	}
	return day.Format("2 Jan")
}
