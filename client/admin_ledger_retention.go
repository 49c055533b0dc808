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

// BackupState is Backup without the ledger's segments, which BackupSegment downloads. A node that is too old to
// have segments responds with ErrNotFound.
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
