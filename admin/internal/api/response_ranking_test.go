package api

import (
	"context"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	_ "github.com/bursar-dev/bursar/internal/test/seeded"
)

// numbers is a list of the numbers from 1 on, which counts its rankings.
type numbers struct {
	api            API
	rows, ranked   int
	ranksAllAtOnce bool
}

func (n *numbers) page(token, after string, limit int) (rows []int, next string) {
	r := httptest.NewRequest("GET", "/list?after="+after, nil)
	r.Header.Set("Authorization", token)
	rank := func(size int) (rows []int, isWhole bool, _ error) {
		n.ranked++
		last, _ := strconv.Atoi(after)
		for last < n.rows && (len(rows) <= size || n.ranksAllAtOnce) {
			last++
			rows = append(rows, last)
		}
		return rows, n.ranksAllAtOnce || len(rows) <= size, nil
	}
	ranking := Ranking[int]{After: after, Limit: limit, Rank: rank, CursorAfter: func(last *int) string { return strconv.Itoa(*last) }}
	rows, next, _ = RankedPage(context.WithValue(context.Background(), identityKey{}, Identity{sent: r}), &n.api, ranking)
	return rows, next
}

func TestAWholeListIsRankedAFewTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := &numbers{rows: rapid.SampledFrom([]int{0, 1, 7, 100, 2_001, rankedAhead + 1_001}).Draw(t, "rows")}
		n.ranksAllAtOnce = rapid.Bool().Draw(t, "all at once")
		var got []int
		for after, more := "", true; more; more = after != "" {
			var rows []int
			rows, after = n.page("a", after, rapid.IntRange(1+n.rows/20, 1+n.rows/3).Draw(t, "limit"))
			got = append(got, rows...)
		}
		if len(got) != n.rows || !slices.IsSorted(got) || len(slices.Compact(got)) != n.rows || n.ranked > 2+n.rows/rankedAhead {
			t.Errorf("%d rankings gave %d rows", n.ranked, len(got))
		}
	})
}

func TestARankingServesOneCallersNextPageForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &numbers{rows: 100, ranksAllAtOnce: true}
		ranks := func(token, after string) bool {
			before := n.ranked
			n.page(token, after, 10)
			return n.ranked > before
		}
		if !ranks("a", "") || ranks("a", "10") || !ranks("b", "20") || !ranks("a", "") || ranks("a", "20") || !ranks("a", "20") || !ranks("a", "") {
			t.Errorf("after %d rankings, a page has the wrong source", n.ranked)
		}
		time.Sleep(rankingLives)
		if !ranks("a", "10") || len(n.api.rankings.of) != 1 {
			t.Error("an old ranking is kept")
		}
	})
}

func TestKeptRankingsAreBounded(t *testing.T) {
	for _, rows := range []int{10, rankedAhead / 10} {
		n := &numbers{rows: rows, ranksAllAtOnce: true}
		for token := range maxRankings + 5 {
			n.page(strconv.Itoa(token), "", 1)
		}
		if kept := &n.api.rankings; len(kept.of) > maxRankings || kept.rows > maxKeptRows || kept.rows != rows*len(kept.of) {
			t.Errorf("%d rankings have %d rows", len(kept.of), kept.rows)
		}
	}
}
