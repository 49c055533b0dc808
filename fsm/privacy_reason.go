package fsm

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A line's hash covers its reason, and "Seat of kim@example.com" beside the member ~3 would name all of ~3's usage for
// good. So the line has "Seat of {~4}". The braces tell a pseudonym from an older "~4 calls", which
// must not get anybody's name.

// Bounds of the search for an erasure's report. Each line may have to come from the archive.
const (
	maxReasonsSearched = 2_000
	maxReasonSearch    = 5 * time.Second
)

// concealReason returns the reason of a new line as it is stored.
func (t *txn) concealReason(tn *accountState, reason string) string {
	if tn.Pseudonyms == nil || t.old(replay.ReasonsKeepNames) {
		return reason
	}
	covered := tn.Pseudonyms.Covered()
	r := schema.NameRewriter{Subjects: covered, Replace: func(subject, value string) string {
		looksLikePseudonym := subject == schema.SubjectText && strings.HasPrefix(value, "~")
		isName := !looksLikePseudonym && len(covered) > 0
		wouldBeRevealed := looksLikePseudonym && strings.Contains(reason, "{"+value+"}")
		if isName || wouldBeRevealed {
			return "{" + t.pseudonym(tn, subject, value) + "}"
		}
		return value
	}}
	return r.Text(reason)
}

// findInReasons reports the corrections and manual entries that have the name itself. Lines that cannot be read are
// reported too, and hold up no erasure.
func (m *Machine) findInReasons(ctx context.Context, x *Erasure) error {
	var seqs []uint64
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableCorrectionID, x.Account))
	err := m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var row schema.CorrectionRow
		err := schema.DecodeValue(value, &row)
		if row.Seq != 0 {
			seqs = append(seqs, row.Seq)
		}
		return len(seqs) <= maxReasonsSearched, err
	})
	if err != nil {
		return err
	}
	slices.Sort(seqs)
	found := 0
	ctx, cancel := context.WithTimeout(ctx, maxReasonSearch)
	defer cancel()
	err = m.readHistory(ctx, x.Account, func(h *ledger.Reader) error {
		for _, seq := range seqs {
			var l schema.Line
			if _, err := h.Line(seq, &l); err != nil {
				return err
			}
			if x.Mentions(l.Correction, l.Reason) {
				found++
			}
		}
		return nil
	})
	if found > 0 {
		x.Keep("ledger lines of corrections, refunds and manual entries with the name in their ID or reason: %d", found)
	}
	if err != nil || len(seqs) > maxReasonsSearched {
		x.Keep("any reasons with the name in the corrections that were not searched; search an export of the ledger")
	}
	return nil
}
