package client

import (
	"context"
	"iter"
	"net/url"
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
}

// LedgerSegments lists the files that hold an account's sealed ledger lines, oldest first.
func (a *Admin) LedgerSegments(ctx context.Context, account string) iter.Seq2[LedgerSegment, error] {
	return pages[LedgerSegment](ctx, a, accountPath(account)+"/ledger/segments", url.Values{})
}
