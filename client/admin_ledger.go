package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Balances lists the present balance of each assignment of an account.
func (a *Admin) Balances(ctx context.Context, account string, f AssignmentFilter) iter.Seq2[Balance, error] {
	return pages[Balance](ctx, a, accountPath(account)+"/balances", f.query())
}

// TreeFilter narrows and orders Tree. Zero fields match all.
type TreeFilter struct {
	EntityTypes    []string
	Capabilities   []string
	Search         string // in ids and names
	Subtree        string // an entity, with everything below it
	Depth          *int   // levels below the subtree's root; nil: all
	MinUtilization string // a ratio in decimal notation: "0.8"
	Scope          string // "all", "unscoped" or "scoped"
	SortBy         string // "utilization", "used", "limit", "id" or "created_at"
	Order          string // "asc" or "desc"
}

// Tree lists pairs of entity and assignment.
func (a *Admin) Tree(ctx context.Context, account string, f TreeFilter) iter.Seq2[TreeRow, error] {
	q := url.Values{}
	setText(q, "entity_types", strings.Join(f.EntityTypes, ","))
	setText(q, "capabilities", strings.Join(f.Capabilities, ","))
	setText(q, "search", f.Search)
	setText(q, "subtree", f.Subtree)
	if f.Depth != nil {
		q.Set("depth", strconv.Itoa(*f.Depth))
	}
	setText(q, "min_utilization", f.MinUtilization)
	setText(q, "scope", f.Scope)
	setText(q, "sort_by", f.SortBy)
	setText(q, "order", f.Order)
	return pages[TreeRow](ctx, a, accountPath(account)+"/tree", q)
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
	if f.OldestFirst {
		q.Set("order", "asc")
	}
	return q
}

// Ledger lists an account's ledger lines, newest first unless OldestFirst.
func (a *Admin) Ledger(ctx context.Context, account string, f LedgerFilter) iter.Seq2[LedgerLine, error] {
	return pages[LedgerLine](ctx, a, accountPath(account)+"/ledger", f.query())
}

// UsageFilter selects what Usage sums. Zero fields match all.
type UsageFilter struct {
	Bucket     string    // minute, hour, day (if empty) or month, in the account's time zone
	GroupBy    []string  // one of entity, entity_type, key, member, subject:NAME and metadata:KEY; model; capability
	From, To   time.Time // start of the buckets; To is exclusive
	Entity     string    // the entity; grouped by entity, also everything below it
	EntityType string
	Member     string
	Model      string
	Capability string
	Subject    string // as "end_user:u-17"
}

func (f UsageFilter) query() url.Values {
	q := url.Values{}
	setText(q, "bucket", f.Bucket)
	setText(q, "group_by", strings.Join(f.GroupBy, ","))
	setTime(q, "from", f.From)
	setTime(q, "to", f.To)
	setText(q, "entity", f.Entity)
	setText(q, "entity_type", f.EntityType)
	setText(q, "member", f.Member)
	setText(q, "subject", f.Subject)
	setText(q, "model", f.Model)
	setText(q, "capability", f.Capability)
	return q
}

// Usage lists sums of an account's ledger lines by bucket, and by group within it.
func (a *Admin) Usage(ctx context.Context, account string, f UsageFilter) iter.Seq2[UsageSum, error] {
	return pages[UsageSum](ctx, a, accountPath(account)+"/usage", f.query())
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
	return a.copy(ctx, accountPath(account)+"/ledger"+a.query(f.query()), format, w)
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

// Cluster returns the cluster as the answering node sees it.
func (a *Admin) Cluster(ctx context.Context) (Cluster, error) {
	return get[Cluster](ctx, a, "/v1/cluster")
}

// RemoveNode removes a node from the cluster. What it had leased stays in doubt until ForfeitNode
// is called. The removal is refused while sealed ledger lines need the node's copies.
func (a *Admin) RemoveNode(ctx context.Context, node string) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/remove", once, nil, nil)
}

// RemoveNodeAcceptingLoss is RemoveNode, even if the node may have the last copies of sealed ledger
// lines. The refusal of RemoveNode names those lines.
func (a *Admin) RemoveNodeAcceptingLoss(ctx context.Context, node string) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/remove?accept_loss=true", once, nil, nil)
}

// ForfeitNode gives up what a lost node had leased. With charge it counts as used, because it may
// have been spent. Otherwise it is free, because it is known not to have been.
func (a *Admin) ForfeitNode(ctx context.Context, node string, charge bool) error {
	return a.send(ctx, http.MethodPost, nodePath(node)+"/forfeit", once, ForfeitNode{Charge: charge}, nil)
}

// Backup writes a copy of everything into w, for `bursar restore`. The copy has every write that
// was acknowledged before the call. index is a log index that it has reached. Backup needs a root
// token. Only ctx bounds it.
//
// An error after the first byte leaves w with a part. A copy that was cut off lacks its end, so
// check a copy before you keep it, as `bursar backup` does.
func (a *Admin) Backup(ctx context.Context, w io.Writer) (index uint64, err error) {
	return a.backup(ctx, "/v1/cluster/backup", w)
}

func (a *Admin) backup(ctx context.Context, path string, w io.Writer) (index uint64, err error) {
	resp, err := a.caller.stream(ctx, &request{method: http.MethodPost, path: path, accept: "application/octet-stream"})
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	index, err = strconv.ParseUint(resp.Header.Get("Bursar-Index"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: the response has no Bursar-Index", path)
	}
	return index, nil
}

// TransferLeadership hands leadership to the named node, or to the most suitable if empty.
func (a *Admin) TransferLeadership(ctx context.Context, to string) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/transfer-leadership", once, TransferLeadership{To: to}, nil)
}

func nodePath(node string) string { return "/v1/cluster/nodes/" + url.PathEscape(node) }

func setText(q url.Values, name, v string) {
	if v != "" {
		q.Set(name, v)
	}
}

func setTime(q url.Values, name string, t time.Time) {
	if !t.IsZero() {
		q.Set(name, t.UTC().Format(time.RFC3339Nano))
	}
}
