package client

import (
	"context"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// LedgerSegment is an immutable Parquet file with consecutive lines of an account's ledger.
type LedgerSegment struct {
	From         uint64    `json:"from" doc:"seq of its first line"`
	Through      uint64    `json:"through" doc:"seq of its last line"`
	Bytes        int64     `json:"bytes"`
	Hash         string    `json:"hash" doc:"SHA-256 of the file, in hex"`
	Archived     bool      `json:"archived" doc:"the archive has the file"`
	Name         string    `json:"name" doc:"its path in the archive, and below state/segments in a data directory"`
	LastLineHash string    `json:"last_line_hash" doc:"the hash of its last line, in hex"`
	FirstAt      time.Time `json:"first_at" doc:"the earliest time of its events"`
	LastAt       time.Time `json:"last_at" doc:"the latest time of its events"`
	WrittenOff   bool      `json:"written_off,omitempty" doc:"the file is permanently lost"`
}

// LedgerSegments lists the files that hold an account's sealed ledger lines, oldest first.
func (a *Admin) LedgerSegments(ctx context.Context, account string) iter.Seq2[LedgerSegment, error] {
	return pages[LedgerSegment](ctx, a, accountPath(account)+"/ledger/segments", url.Values{})
}

// BackupState is Backup without the ledger's segments, which BackupSegment downloads.
func (a *Admin) BackupState(ctx context.Context, w io.Writer) (index uint64, err error) {
	return a.backup(ctx, "/v1/cluster/backup/state", w)
}

// BackupSegment returns the file of an account's segment that ends with a line. Compare its hash, and close it.
// The error is ErrConflict if no sound copy exists.
func (a *Admin) BackupSegment(ctx context.Context, account string, through uint64) (io.ReadCloser, error) {
	q := url.Values{"through": {strconv.FormatUint(through, 10)}}
	setText(q, "ledger", account)
	resp, err := a.caller.stream(ctx, &request{method: http.MethodGet, path: "/v1/cluster/backup/segment?" + q.Encode(), accept: "application/octet-stream"})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// Retention says how long an account's ledger lines are kept.
type Retention struct {
	Days          *int `json:"days" nullable:"true" doc:"since a line was settled, 30 to 36500; null: forever"`
	RequireExport bool `json:"require_export" label:"required export" cleared:"Lines are now dropped without an export." required:"false" doc:"drop only lines that were acknowledged as exported"`

	Paused          bool       `json:"paused,omitempty" readOnly:"true" doc:"by a restore: nothing is dropped until the retention is set again"`
	LastSeq         uint64     `json:"last_seq" required:"false" readOnly:"true"`
	ExportedThrough uint64     `json:"exported_through" required:"false" readOnly:"true" doc:"lines up to this one were acknowledged as exported"`
	DroppedThrough  uint64     `json:"dropped_through" required:"false" readOnly:"true" doc:"lines up to this one are gone"`
	DroppedUntil    *time.Time `json:"dropped_until" required:"false" readOnly:"true" nullable:"true" doc:"the latest time of an event that is gone; new ones of this time and before are refused"`
	DiskBytes       DiskBytes  `json:"disk_bytes" required:"false" readOnly:"true" doc:"approximate size of the ledger on the responding node's disk, without recent writes and drops"`

	// Warnings is a pointer so that Retention stays comparable.
	Warnings *[]string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// DiskBytes is what an account's ledger takes on a node's disk.
type DiskBytes struct {
	Lines  uint64 `json:"lines" required:"false"`
	Index  uint64 `json:"index" required:"false"`
	Events uint64 `json:"events" required:"false"` // ids that make an event count once
	Sums   uint64 `json:"sums" required:"false"`
	Total  uint64 `json:"total" required:"false"`
}

// ExportMark says how far an account's ledger has been copied elsewhere.
type ExportMark struct {
	ThroughSeq uint64  `json:"through_seq" minimum:"1"`
	Hash       *string `json:"hash" required:"false" nullable:"true" doc:"of that line, which proves that it was copied; null of a line that has none"`
}

// Retention returns how long an account's ledger lines are kept, how far they have been dropped, and
// what the ledger takes on disk.
func (a *Admin) Retention(ctx context.Context, account string) (Retention, error) {
	return get[Retention](ctx, a, accountPath(account)+"/retention")
}

// SetRetention sets Days and RequireExport. Older lines are dropped once they are in a finalized
// statement and, if RequireExport is set, MarkExported has acknowledged them.
func (a *Admin) SetRetention(ctx context.Context, account string, r Retention) (Retention, error) {
	body := struct {
		Days          *int `json:"days"`
		RequireExport bool `json:"require_export"`
	}{r.Days, r.RequireExport}
	return write[Retention](ctx, a, http.MethodPut, accountPath(account)+"/retention", repeatable, body)
}

// MarkExported acknowledges that all lines up to one have been copied elsewhere.
func (a *Admin) MarkExported(ctx context.Context, account string, m ExportMark) (Retention, error) {
	return write[Retention](ctx, a, http.MethodPost, accountPath(account)+"/retention/exported", repeatable, m)
}

// WriteOff describes consecutive ledger lines that were lost, and that an owner has written off.
type WriteOff struct {
	FromSeq    uint64    `json:"from_seq"`
	ThroughSeq uint64    `json:"through_seq"`
	FirstAt    time.Time `json:"first_at" doc:"the earliest time of their events"`
	LastAt     time.Time `json:"last_at" doc:"the latest time of their events"`
}

// WriteOffRequest names a lost segment.
type WriteOffRequest struct {
	Segment string `json:"segment" minLength:"1" maxLength:"512" doc:"its name, as the list of segments has it"`
	Reason  string `json:"reason" minLength:"1" doc:"how it was lost, for the audit trail"`
}

// WriteOffs returns an account's written-off lines, oldest first.
func (a *Admin) WriteOffs(ctx context.Context, account string) ([]WriteOff, error) {
	list, err := get[List[WriteOff]](ctx, a, accountPath(account)+"/ledger/write-offs")
	return list.Items, err
}

// WriteOffSegment accepts that a segment is permanently lost. It takes an owner's permissions, and fails with ErrConflict
// if a sound copy exists. Account "" is for a file of old sums or audit entries, which takes an operator of the cluster.
func (a *Admin) WriteOffSegment(ctx context.Context, account string, r WriteOffRequest) error {
	path := "/v1/cluster/write-offs"
	if account != "" {
		path = accountPath(account) + "/ledger/write-offs"
	}
	return a.send(ctx, http.MethodPost, path, repeatable, r, nil)
}
