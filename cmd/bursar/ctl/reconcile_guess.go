package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// guessedDoc says what the guesses of one capability were worth.
type guessedDoc struct {
	Capability string `json:"capability"`
	Counted    int    `json:"counted"` // events
	Held       int    `json:"held"`
	Amount     string `json:"amount"` // of ours, in all of them
	// Difference is ours less theirs on the days and models that have any of them.
	Difference string `json:"difference"`
}

// guesses reads the lines whose amounts nobody has told. There are few: the ledger's index finds them.
func (rc *comparison) guesses(ctx context.Context) error {
	from, to, _ := rc.Sheet.Span()
	for _, basis := range []string{client.BasisCounted, client.BasisHeld} {
		rc.progress.Step("Reading the estimated usage")
		f := client.LedgerFilter{Entity: rc.cmd.Entity, From: time.UnixMilli(from), To: time.UnixMilli(to), Basis: basis}
		for l, err := range rc.conn.StreamLedger(ctx, rc.cmd.Account, f) {
			if err != nil {
				return err
			}
			if l.Basis != basis || !rc.compares(&l) {
				continue
			}
			if err := rc.guess(ctx, &l); err != nil {
				return err
			}
		}
	}
	return nil
}

// guess adds one of them. A line that corrects one is no event of its own.
func (rc *comparison) guess(ctx context.Context, l *client.LedgerLine) error {
	shares := l.UsageByModel()
	for capability := range l.Usage {
		if !rc.Sheet.Compares(capability) {
			continue
		}
		known, err := rc.conn.CapabilityByID(ctx, capability)
		if err != nil {
			return err
		}
		compared := false
		for model, usage := range shares {
			if n, used := usage[capability]; used {
				in, err := rc.Sheet.Guessed(l.At.UnixMilli(), model, capability, n, known.Decimals)
				if err != nil {
					return err
				}
				compared = compared || in
			}
		}
		if compared && l.Kind == schema.KindUsage {
			if rc.guessed == nil {
				rc.guessed = map[string]map[string]int{client.BasisCounted: {}, client.BasisHeld: {}}
			}
			rc.guessed[l.Basis][capability]++
		}
	}
	return nil
}

// guessedOf states what the guesses of a capability were worth; nil if there were none.
func (rc *comparison) guessedOf(t *bill.Total) *guessedDoc {
	d := guessedDoc{Capability: t.Capability, Counted: rc.guessed[client.BasisCounted][t.Capability], Held: rc.guessed[client.BasisHeld][t.Capability]}
	if d.Counted+d.Held == 0 {
		return nil
	}
	d.Amount, d.Difference = t.Guessed.Text(decimalsOf(t.Capability)), t.Wrong.Text(decimalsOf(t.Capability))
	return &d
}

// writeGuesses says in words what the guesses were worth.
func (rc *comparison) writeGuesses(all []guessedDoc) {
	for i, g := range all {
		if i == 0 {
			fmt.Fprintln(rc.conn.Out, "\nEstimated, because the provider reported no usage:")
		}
		fmt.Fprintf(rc.conn.Out, "  %s: %s of the ledger's total is an estimate. Usage was estimated for %s, and the reserved amount was charged for %s. For the days and models that include estimates, the ledger differs from the bill by %s.\n",
			g.Capability, g.Amount, cli.Count(g.Counted, "call"), cli.Count(g.Held, "other call"), g.Difference)
	}
}
