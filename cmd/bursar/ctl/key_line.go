package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer/gateway/headroom"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	statusWait      = 700 * time.Millisecond // leaves the program time to start within a second
	statusInputWait = 100 * time.Millisecond // standard input may be a pipe to which nobody writes
	maxStatusInput  = 1 << 20
	askFromPercent  = 75

	askForMore = "ask for more on the console's Home page, or with bursar request create"
)

// printLine succeeds without a balance, too, because a status line shows nothing of a command that fails.
func (c *keyBalanceCmd) printLine(ctx context.Context, k *kong.Context) error {
	var printed sync.Once
	say := func(line string) { printed.Do(func() { fmt.Fprintln(k.Stdout, line) }) }
	giveUp := func() { say("budget unknown") }
	defer giveUp()
	soon, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	defer context.AfterFunc(soon, giveUp)()

	model := c.Model
	if model == "" && !node.IsTerminal(os.Stdin) {
		model = statusModel(os.Stdin)
	}
	var balance []client.Allowance
	h, _, err := c.open(ctx, k) // without the deadline: a renewal that is cut short could lose the login
	if err == nil {
		defer h.Close()
		balance, err = h.Balance(soon)
	}
	if err != nil {
		fmt.Fprintf(k.Stderr, "bursar: %v\n", c.explain(err))
		return nil
	}
	say(budgetLine(balance, model, c.InRun, time.Now()))
	return nil
}

// statusModel returns the model in what Claude Code gives the command of its status line, or "".
func statusModel(in io.Reader) string {
	found := make(chan string, 1)
	go func() {
		var status struct{ Model struct{ ID string } }
		_ = json.NewDecoder(io.LimitReader(in, maxStatusInput)).Decode(&status) // other input names no model
		model, _, _ := strings.Cut(status.Model.ID, "[")                        // a suffix such as [1m] is not sent with calls
		found <- model
	}()
	select {
	case model := <-found:
		return model
	case <-time.After(statusInputWait):
		return ""
	}
}

// budgetLine words a balance, with times in the zone of now.
func budgetLine(balance []client.Allowance, model string, inRun bool, now time.Time) string {
	var run *client.Allowance
	if inRun {
		run = budgetOfRun(balance)
	}
	tightest := headroom.Tightest(balance, strings.Fields(model)...)
	parts := []string{whatIsLeft(tightest, run)}
	if tightest != nil && tightest.ResetsAt != nil {
		parts = append(parts, "resets "+resetTime(*tightest.ResetsAt, now))
	}
	if run != nil && run != tightest {
		parts = append(parts, "this run "+dollars(*run.Used))
	}
	switch {
	case tightest == nil || !runsLow(tightest):
	case tightest == run: // a child key cannot ask for more
		parts = append(parts, "for more, run again with a larger --budget")
	default:
		parts = append(parts, askForMore)
	}
	return strings.Join(parts, " · ")
}

// budgetOfRun returns the budget that bursar run has given its key, or nil.
func budgetOfRun(balance []client.Allowance) *client.Allowance {
	for i, b := range balance {
		isOwnDollars := b.Of == client.OfKey && b.Capability == schema.CapUSD && b.Used != nil
		if isOwnDollars && b.ResetsAt == nil && len(b.Models) == 0 {
			return &balance[i]
		}
	}
	return nil
}

func runsLow(b *client.Allowance) bool {
	if percent, ok := headroom.UsedPercent(b); ok {
		return percent >= askFromPercent
	}
	return *b.Remaining <= 0
}

var presentPeriods = map[string]string{
	"minute": " this minute", "hour": " this hour", "day": " today", "week": " this week",
	"month": " this month", "quarter": " this quarter", "year": " this year",
}

func whatIsLeft(b, run *client.Allowance) string {
	if b == nil {
		return "no spending limit"
	}
	text := dollars(max(*b.Remaining, 0)) + " left"
	if _, hasLimit := headroom.UsedPercent(b); hasLimit { // reservations would make the amount jump with each call
		text = fmt.Sprintf("%s of %s left%s", dollars(max(*b.Limit-*b.Used, 0)), dollars(*b.Limit), presentPeriods[b.Every])
	}
	switch {
	case b == run:
		text += " in this run"
	case b.Of == client.OfShared:
		text += " in a shared budget"
	}
	if len(b.Models) > 0 {
		text += " for " + cli.Visible(strings.Join(b.Models, ", "))
	}
	return text
}

func resetTime(resets, now time.Time) string {
	layout := "Jan 2 15:04"
	if resets.Sub(now) <= 24*time.Hour {
		layout = "15:04"
	}
	return resets.In(now.Location()).Format(layout)
}
