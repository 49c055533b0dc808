package fsm

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
)

// A line's hash covers its reason, and "Seat of kim@example.com" beside the member ~3 would name all of ~3's usage for
// good. So the line has "Seat of {~4}". The braces tell a pseudonym from an older "~4 calls", which
// must not get anybody's name.

var pseudonymInReason = regexp.MustCompile(`\{(` + pseudonymPattern + `)\}`)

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
	r := rewriter{subjects: covered, replace: func(subject, value string) string {
		looksLikePseudonym := subject == subjectText && strings.HasPrefix(value, "~")
		isName := !looksLikePseudonym && len(covered) > 0
		wouldBeRevealed := looksLikePseudonym && strings.Contains(reason, "{"+value+"}")
		if isName || wouldBeRevealed {
			return "{" + t.pseudonym(tn, subject, value) + "}"
		}
		return value
	}}
	return r.text(reason)
}

// Reason returns a line's reason with names, and with ErasedText for those that are erased.
func (n *Names) Reason(stored string) string {
	if !n.Used() {
		return stored
	}
	return pseudonymInReason.ReplaceAllStringFunc(stored, func(found string) string {
		_, name := n.lookUp(strings.Trim(found, "{}"))
		return cmp.Or(name, ErasedText)
	})
}

// OfLine is OfEvent with the pseudonyms in the line's reason.
func (n *Names) OfLine(l *Line) map[string]string {
	names := nameTable(n.OfEvent(&l.Event))
	if n.Used() && l.Reason != "" {
		for _, match := range pseudonymInReason.FindAllStringSubmatch(l.Reason, -1) {
			_, name := n.lookUp(match[1])
			names.add(match[1], name)
		}
	}
	return names
}

// findInReasons reports the corrections and manual entries that have the name itself. Lines that cannot be read are
// reported too, and hold up no erasure.
func (m *Machine) findInReasons(ctx context.Context, x *Erasure) error {
	var seqs []uint64
	lower, upper := prefixRange(accountPrefix(tableCorrectionID, x.Account))
	err := m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var row corrected
		err := DecodeValue(value, &row)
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
	err = m.readHistory(ctx, x.Account, func(h *Reader) error {
		for _, seq := range seqs {
			var l Line
			if _, err := h.line(seq, &l); err != nil {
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
