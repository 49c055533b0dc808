package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// LedgerLine is one event as the ledger keeps it.
type LedgerLine struct {
	Seq          uint64            `json:"seq"`
	EventID      string            `json:"event_id"`
	Kind         string            `json:"kind"`
	Account      string            `json:"account"`
	Entities     []string          `json:"entities" nullable:"false"`
	Chain        []string          `json:"chain" nullable:"false"`
	Key          *string           `json:"key"`
	Member       *string           `json:"member"`
	Model        *string           `json:"model"`
	Usage        map[string]int64  `json:"usage"`
	PriceVersion *int64            `json:"price_version"` // of the price book, if usd was derived from it
	PriceModel   *string           `json:"price_model"`   // name under which that price map has Model
	PriceTerms   []PriceTerm       `json:"price_terms" nullable:"false"`
	ServiceTier  string            `json:"service_tier"` // of the model: "standard", "batch", "flex" or "priority"
	Basis        string            `json:"basis"`        // how the amounts are known: BasisTold, BasisCounted or BasisHeld
	Unpriced     bool              `json:"unpriced"`     // the model, or a part of the usage, has no price
	At           time.Time         `json:"at"`
	ReceivedAt   time.Time         `json:"received_at"`
	SettledAt    time.Time         `json:"settled_at"`
	Node         string            `json:"node"`
	NodeNumber   int               `json:"node_number"` // Hash covers this number instead of the name
	Index        uint64            `json:"index"`
	Reservation  *string           `json:"reservation"`
	Overage      bool              `json:"overage"`
	Late         bool              `json:"late"`
	Unattributed bool              `json:"unattributed"`
	Metadata     map[string]string `json:"metadata"`
	Corrects     *uint64           `json:"corrects"`   // in a void, adjust or reprice: seq of the event's line; Usage is then a difference
	Correction   *string           `json:"correction"` // the id of the adjustment
	Reason       string            `json:"reason"`
	Charges      []LedgerCharge    `json:"charges" nullable:"false"`
	BodyHash     string            `json:"body_hash"` // of the event as it was sent: SHA-256, hex
	Hash         *string           `json:"hash"`      // chains the line to the one before it: SHA-256, hex; see ChainHash

	// Most lines have none of these.
	Conditions
	PriceSource    string        `json:"price_source,omitempty"`    // layer of the price book that has PriceModel: "builtin", "imported" or "override"
	PriceRevision  uint64        `json:"price_revision,omitempty"`  // of the built-in prices and the overrides
	RequestedModel string        `json:"requested_model,omitempty"` // if the provider served another one, which is Model
	Parts          []LedgerPart  `json:"parts,omitempty"`           // Usage includes theirs; they have the price terms
	CostStated     bool          `json:"cost_stated,omitempty"`     // usd is what the provider said
	Uncertain      []string      `json:"uncertain,omitempty"`       // why usd may be wrong
	ProviderUsage  ProviderUsage `json:"provider_usage,omitempty"`  // of an uncertain line
	Subjects       Subjects      `json:"subjects,omitempty"`

	Names map[string]string `json:"names,omitempty" doc:"the names behind pseudonyms in member and subjects, unless they were erased; the hash does not cover them"`
}

// LedgerCharge is what a line has charged one budget.
type LedgerCharge struct {
	Assignment       *string   `json:"assignment"` // id; nil: the assignment has been deleted
	AssignmentNumber uint64    `json:"assignment_number"`
	PeriodStart      time.Time `json:"period_start"`
	Amount           int64     `json:"amount"`
	Drawn            int64     `json:"drawn"`    // the part of Amount that had been set aside
	DrawnOn          int       `json:"drawn_on"` // number of the node that had set it aside; 0: none, or the log
}

// Adjustment corrects what one event counts as.
type Adjustment struct {
	ID           string           `json:"id" required:"false" maxLength:"128" doc:"idempotency key: the same id takes effect once; default: a generated one"`
	EventID      string           `json:"event_id" minLength:"1"`
	EventSeq     uint64           `json:"event_seq,omitempty" doc:"the event's ledger line, if its id was used twice"`
	Kind         string           `json:"kind" enum:"void,adjust,reprice" doc:"void: cancel the event; adjust: use the given amounts; reprice: recompute usd from the price book"`
	Usage        map[string]int64 `json:"usage,omitempty" doc:"with adjust: the corrected amounts; other capabilities, derived ones included, are unchanged"`
	PriceVersion uint64           `json:"price_version,omitempty" doc:"with reprice: the version of the price book; if omitted: the one that is effective at the event's time"`
	Reason       string           `json:"reason" required:"false"`
	DryRun       bool             `json:"dry_run" required:"false" doc:"show the result without changing anything"`
	Seq          *uint64          `json:"seq" required:"false" readOnly:"true" doc:"of the line in the ledger; null in a dry run, or if nothing changes"`
	CountsAs     map[string]int64 `json:"counts_as" required:"false" readOnly:"true" doc:"the event's amounts after the correction"`
}

// Repricing selects the events whose price is computed again.
type Repricing struct {
	Model        string     `json:"model" minLength:"1"`
	From         *time.Time `json:"from,omitempty" doc:"only events at or after this time; if omitted: those of every month"`
	To           *time.Time `json:"to,omitempty" doc:"only events before this time"`
	PriceVersion uint64     `json:"price_version,omitempty" doc:"if omitted: the one that is effective at each event's time"`
	Reason       string     `json:"reason" required:"false"`
	DryRun       bool       `json:"dry_run" required:"false" doc:"only show the differences"`
	Limit        int        `json:"limit,omitempty" minimum:"1" maximum:"1000" doc:"lines to look at; 500 if omitted"`
	After        string     `json:"after,omitempty" doc:"the next cursor of the previous page"`
}

// Repriced is one page of a Repricing.
type Repriced struct {
	Items  []RepricedEvent `json:"items" nullable:"false" doc:"events whose cost differs"`
	Looked int             `json:"looked" doc:"events that were looked at"`
	Kept   int             `json:"kept" doc:"events that keep a cost which was adjusted by hand, although the prices give another"`
	DryRun bool            `json:"dry_run"`
	Next   *string         `json:"next"`
}

// RepricedEvent is an event whose cost differs, in nano-dollars.
type RepricedEvent struct {
	EventID string `json:"event_id"`
	From    int64  `json:"from"`
	To      int64  `json:"to"`
}

// LedgerPart is a part of a call in its ledger line. In a line that corrects another, Usage has
// differences.
type LedgerPart struct {
	Model       string `json:"model"`
	ServiceTier string `json:"service_tier"`
	Conditions
	Usage        map[string]int64 `json:"usage" nullable:"false"`
	PriceVersion *int64           `json:"price_version"`
	PriceModel   *string          `json:"price_model"`
	PriceSource  string           `json:"price_source,omitempty"`
	PriceTerms   []PriceTerm      `json:"price_terms" nullable:"false"`
	Unpriced     bool             `json:"unpriced"`
}

// UsageByModel divides a line's usage among its models. What belongs to no part counts under the
// line's model, or under "" if it has none.
func (l *LedgerLine) UsageByModel() map[string]Usage {
	own := ""
	if l.Model != nil {
		own = *l.Model
	}
	all := map[string]Usage{own: {}}
	maps.Copy(all[own], l.Usage)
	for _, p := range l.Parts {
		if all[p.Model] == nil {
			all[p.Model] = Usage{}
		}
		for capability, n := range p.Usage {
			all[p.Model][capability] += n
			all[own][capability] -= n
		}
	}
	return all
}

// LedgerFilter narrows Ledger and ExportLedger. Zero fields match all. From is inclusive, To
// exclusive. Both refer to the event's own time.
type LedgerFilter struct {
	Entity       string // the entity, or anything below it
	Key          string
	Model        string
	Member       string
	Capability   string
	EventID      string
	From, To     time.Time
	Unattributed bool   // only events that named no existing entity
	Unpriced     bool   // only events without a price for the model or a part of the usage
	Basis        string // only events whose amounts are known in this way: BasisTold, BasisCounted or BasisHeld
	OldestFirst  bool
	Uncertain    bool   // only events whose cost may be wrong
	Subject      string // only events with this subject, as "end_user:u-17"

	// After leaves out the line with this Seq, and all that come before it in the order. With OldestFirst, the Seq of
	// the last line of one export gives the next export each further line once.
	After uint64

	// ExactText keeps the texts of a CSV export as they are. Otherwise one that a spreadsheet would run as a formula gets an
	// apostrophe before it.
	ExactText bool
}

func (f LedgerFilter) query() url.Values {
	q := url.Values{}
	setText(q, "entity", f.Entity)
	setText(q, "key", f.Key)
	setText(q, "model", f.Model)
	setText(q, "member", f.Member)
	setText(q, "subject", f.Subject)
	setText(q, "capability", f.Capability)
	setText(q, "event_id", f.EventID)
	setTime(q, "from", f.From)
	setTime(q, "to", f.To)
	if f.Uncertain {
		q.Set("uncertain", "true")
	}
	if f.Unattributed {
		q.Set("unattributed", "true")
	}
	if f.Unpriced {
		q.Set("unpriced", "true")
	}
	setText(q, "basis", f.Basis)
	if f.After > 0 {
		q.Set("after", strconv.FormatUint(f.After, 10))
	}
	if f.OldestFirst {
		q.Set("order", "asc")
	}
	return q
}

// Ledger lists an account's ledger lines, newest first unless OldestFirst.
func (a *Admin) Ledger(ctx context.Context, account string, f LedgerFilter) iter.Seq2[LedgerLine, error] {
	return pages[LedgerLine](ctx, a, accountPath(account)+"/ledger", f.query())
}

// Adjust corrects what an event counts as, by a new line in the ledger. If x has no id, it gets
// one, so the correction takes effect once however often it is sent.
func (a *Admin) Adjust(ctx context.Context, account string, x Adjustment) (Adjustment, error) {
	if x.ID == "" {
		x.ID = "adj_" + NewEventID()
	}
	return write[Adjustment](ctx, a, http.MethodPost, accountPath(account)+"/adjustments", repeatable, x)
}

// Reprice computes the price of a page of an account's events again. Next is where the next page
// begins.
func (a *Admin) Reprice(ctx context.Context, account string, q Repricing) (Repriced, error) {
	return write[Repriced](ctx, a, http.MethodPost, accountPath(account)+"/adjustments/reprice", once, q)
}

// The formats of ExportLedger.
const (
	CSV    = "text/csv"
	NDJSON = "application/x-ndjson"
)

// ExportLedger streams an account's ledger lines into w, as CSV or NDJSON. Only ctx bounds it. An
// error after the first byte leaves w with a part, and nothing is sent twice.
func (a *Admin) ExportLedger(ctx context.Context, account string, f LedgerFilter, format string, w io.Writer) error {
	q := f.query()
	if format == CSV {
		q.Set("spreadsheet", strconv.FormatBool(!f.ExactText))
	}
	return a.copy(ctx, accountPath(account)+"/ledger"+a.query(q), format, w)
}

// StreamLedger is Ledger in a single answer, for many lines. It holds one line in memory at a time.
// It ends with the first error, and then the rest of the lines is missing.
func (a *Admin) StreamLedger(ctx context.Context, account string, f LedgerFilter) iter.Seq2[LedgerLine, error] {
	return func(yield func(LedgerLine, error) bool) {
		path := accountPath(account) + "/ledger" + a.query(f.query())
		resp, err := a.caller.stream(ctx, &request{method: http.MethodGet, path: path, accept: NDJSON})
		if err != nil {
			yield(LedgerLine{}, err)
			return
		}
		defer resp.Body.Close()
		lines := json.NewDecoder(resp.Body)
		for {
			var l LedgerLine
			err := lines.Decode(&l)
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(LedgerLine{}, fmt.Errorf("%s: %w", path, err))
				return
			}
			if !yield(l, nil) {
				return
			}
		}
	}
}

// Refund gives an event's credits and features back, and leaves its cost.
type Refund struct {
	EventID  string `json:"event_id" minLength:"1" maxLength:"128"`
	EventSeq uint64 `json:"event_seq,omitempty" doc:"the event's ledger line, if its id was used twice"`
	Reason   string `json:"reason,omitempty"`

	Refunded map[string]int64 `json:"refunded,omitempty" readOnly:"true" doc:"all that was given back for the event, in each capability's smallest unit"`
	Lapsed   map[string]int64 `json:"lapsed,omitempty" readOnly:"true" doc:"the part that cannot be spent, because its grant has expired or is void. A repeat leaves it out"`
	Repeated bool             `json:"repeated,omitempty" readOnly:"true" doc:"the event had been refunded before"`
}

// Refund gives an event's credits back, by a new line in the ledger. It is safe to repeat.
func (a *Admin) Refund(ctx context.Context, account string, x Refund) (Refund, error) {
	return write[Refund](ctx, a, http.MethodPost, accountPath(account)+"/refunds", repeatable, x)
}

// LedgerTotal is the sum of the ledger lines that pass a filter.
type LedgerTotal struct {
	Events int64            `json:"events" doc:"the number of calls; a voided call does not count"`
	Usage  map[string]int64 `json:"usage" nullable:"false" doc:"with the filter model, only that model's share of calls that used several models"`

	LacksWrittenOff bool `json:"lacks_written_off,omitempty" doc:"lines of this time were lost and written off, and are not in the total"`
}

// LedgerTotal adds up all lines that pass a filter. The filter's OldestFirst, After and ExactText do not apply.
func (a *Admin) LedgerTotal(ctx context.Context, account string, f LedgerFilter) (LedgerTotal, error) {
	f.OldestFirst = false
	f.After = 0
	f.ExactText = false
	return find[LedgerTotal](ctx, a, accountPath(account)+"/ledger/total", f.query())
}
