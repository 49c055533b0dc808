package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"
)

// The hazard: a page of a ranked list needs every row's amount, so reading all pages would be quadratic.
//
// So a request with a cursor ranks far beyond its page, and the node keeps the rest for that caller's next page. The
// cursor does not depend on it: another node, or this one later, ranks again.

const (
	rankedAhead  = 100_000 // rows of one ranking
	maxKeptRows  = 200_000 // of all rankings
	maxRankings  = 256
	rankingLives = time.Minute // after it was computed
)

// Ranking is a list in an order that has to be computed.
type Ranking[T any] struct {
	After string // the request's cursor
	Limit int

	// Rank returns the first rows after the cursor: more than size, or else all. isWhole says that none follows.
	Rank func(size int) (rows []T, isWhole bool, err error)
	// CursorAfter returns the cursor of the page that follows a row.
	CursorAfter func(last *T) string
}

// RankedPage returns the request's rows, and the next cursor, which is empty at the end. The rows may be a minute old,
// so a handler that adds present values to them must see to it that the caller may still know those.
func RankedPage[T any](ctx context.Context, a *API, r Ranking[T]) (rows []T, next string, err error) {
	kept := a.rankings.take(readerAt(ctx, r.After))
	rows, isKept := kept.rows.([]T)
	fillsPage := kept.isWhole || len(rows) > r.Limit
	if !isKept || !fillsPage {
		size := rankedAhead
		if r.After == "" { // most callers read no further
			size = r.Limit
		}
		kept = keptRanking{ends: time.Now().Add(rankingLives)}
		if rows, kept.isWhole, err = r.Rank(size); err != nil {
			return nil, "", err
		}
		if len(rows) > rankedAhead+1 {
			rows = slices.Clone(rows[:rankedAhead+1])
			kept.isWhole = false
		}
		kept.size = len(rows)
	}
	if len(rows) <= r.Limit {
		return rows, "", nil
	}
	next = r.CursorAfter(&rows[r.Limit-1])
	if rest := rows[r.Limit:]; kept.isWhole || len(rest) > r.Limit {
		kept.rows = rest
		a.rankings.keep(readerAt(ctx, next), kept)
	}
	return rows[:r.Limit:r.Limit], next, nil
}

// reader is a digest of a request's credentials, of the list that it reads, and of a cursor in that list.
type reader [sha256.Size]byte

func readerAt(ctx context.Context, cursor string) reader {
	r := Caller(ctx).sent
	query := r.URL.Query()
	query.Set("after", cursor)
	query.Del("limit")
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", r.Header["Authorization"], r.Header["Cookie"], r.URL.Path, query.Encode()))
}

// keptRanking is the rows that follow a cursor.
type keptRanking struct {
	rows    any
	isWhole bool
	size    int // of the whole ranking, whose memory rows keeps
	ends    time.Time
}

// rankings has the ranking of each reader. The zero value is empty.
type rankings struct {
	mu   sync.Mutex
	of   map[reader]keptRanking
	rows int
}

// take removes a reader's ranking, and returns it. It is zero if there is none.
func (all *rankings) take(r reader) keptRanking {
	all.mu.Lock()
	defer all.mu.Unlock()
	now := time.Now()
	for other, kept := range all.of {
		if !now.Before(kept.ends) {
			all.remove(other)
		}
	}
	return all.remove(r)
}

func (all *rankings) remove(r reader) keptRanking {
	kept := all.of[r]
	delete(all.of, r)
	all.rows -= kept.size
	return kept
}

// keep files a ranking, in place of the oldest ones if there is no room.
func (all *rankings) keep(r reader, kept keptRanking) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.remove(r)
	for len(all.of) >= maxRankings || all.rows+kept.size > maxKeptRows {
		all.remove(all.oldest())
	}
	if all.of == nil {
		all.of = map[reader]keptRanking{}
	}
	all.of[r] = kept
	all.rows += kept.size
}

func (all *rankings) oldest() (oldest reader) {
	var ends time.Time
	for r, kept := range all.of {
		if ends.IsZero() || kept.ends.Before(ends) {
			oldest, ends = r, kept.ends
		}
	}
	return oldest
}
