package quiet

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFloodLeavesFewLinesWithItsCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		var tally Tally
		log := slog.New(slog.NewTextHandler(&out, nil))
		for i := range 1_000 {
			tally.Log(log, "refused", "steady")
			tally.Log(log, "refused", fmt.Sprint("source-", i))
		}
		const steady, others = 4, 3 // up to 1,000, and up to 100
		if got, want := strings.Count(out.String(), "\n"), steady+maxSources-1+others; got != want || !strings.Contains(out.String(), "from=steady count=1000") {
			t.Errorf("%d lines, want %d:\n%s", got, want, out.String())
		}
		time.Sleep(tallyWindow)
		tally.Log(log, "refused", "late")
		if !strings.HasSuffix(out.String(), "from=late count=1\n") {
			t.Error("the next minute does not name a new source")
		}
	})
}
