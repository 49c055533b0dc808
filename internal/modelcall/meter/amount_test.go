package meter

import (
	"encoding/csv"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A real trace of calls, replayed: what streams hold is a few times what they use, and covers all of it. Holding max_tokens
// would pin a budget at a hundred times the use.
func TestStreamsHoldLittleMoreThanTheyUse(t *testing.T) {
	f, err := os.Open("../../../bench/testdata/azure_code_2000.csv")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	const maxTokens, rate = 4096, 50 // as clients set it; tokens a second
	var seen History
	var used, held, beyond int64
	for _, row := range rows[1:] {
		input, _ := strconv.ParseInt(row[1], 10, 64)
		output, _ := strconv.ParseInt(row[2], 10, 64)
		r := &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Stream: true, Input: input, Choices: 1, Limit: maxTokens}
		h := (&Call{Request: r, Guess: seen.of(historyKey{})}).Wanted()
		var steps growthSteps
		for made := range output + 1 {
			add, inTime := h.next(made, rate, steps.size)
			if !inTime {
				t.Fatalf("after %d tokens the hold of %d leaves no time to ask for more", made, h.output)
			}
			if h.output += add; add > 0 {
				steps.granted(add, nil)
			}
		}
		used, held, beyond = used+output, held+h.output, beyond+max(0, output-h.output)
		seen.learn(historyKey{}, usageSample{estimatedInput: input, input: input, output: output, streamed: time.Duration(output) * time.Second / rate})
	}
	ratio := float64(held) / float64(used)
	t.Logf("streams hold %.2f times what they use; max_tokens would be %.0f times", ratio, float64(maxTokens*int64(len(rows)-1))/float64(used))
	if ratio > 4 || beyond > 0 {
		t.Errorf("%.2f times the use is held, and %d tokens are beyond it", ratio, beyond)
	}
}

func TestHoldGrowsAheadOfItsStream(t *testing.T) {
	for _, c := range []struct {
		name         string
		output, made int64
		limit        int64
		rate         float64
		add          int64
		inTime       bool
	}{
		{"plenty is left", 256, 100, 0, 50, 0, true},
		{"the end is in sight", 256, 230, 0, 50, 64, true},
		{"a fast model asks earlier, and for more", 1000, 700, 0, 2000, 400, true},
		{"there is no time left", 256, 250, 0, 50, 74, false},
		{"no more can come", 256, 250, 256, 50, 0, true},
		{"only so much can come", 256, 250, 270, 50, 14, false},
		{"what has come is estimated", 256, 300, 256, 50, 0, true},
		{"the provider ignores the limit", 256, 400, 256, 50, 224, false},
	} {
		h := Amount{output: c.output, limit: c.limit}
		if add, inTime := h.next(c.made, c.rate, 0); add != c.add || inTime != c.inTime {
			t.Errorf("%s: add %d, in time %t; want %d, %t", c.name, add, inTime, c.add, c.inTime)
		}
	}
}
