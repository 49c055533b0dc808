package schema

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func FuzzDecodeRollup(f *testing.F) {
	r := Rollup{Events: 3}
	r.Add(CapUSD, -7, 1)
	r.Add(CapTokens, MaxAmount, 2)
	f.Add(r.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRollup(b)
		if err != nil {
			return
		}
		again, err := DecodeRollup(r.Append(nil))
		if err != nil {
			t.Fatalf("%x: decoded, and cannot be decoded once more: %v", b, err)
		}
		if diff := cmp.Diff(r, again, cmp.AllowUnexported(Rollup{}, RollupSum{})); diff != "" {
			t.Fatal(diff)
		}
		var merged, added Rollup
		merged.Add(CapTokens, 3, 1)
		added.Add(CapTokens, 3, 1)
		added.Merge(r)
		if err := merged.MergeStored(b); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(added, merged, cmp.AllowUnexported(Rollup{}, RollupSum{})); diff != "" {
			t.Fatalf("(-merged when decoded +as stored)\n%s", diff)
		}
	})
}

func FuzzSplitRollupRow(f *testing.F) {
	f.Add(int64(time.Hour), "a\x00b", "m\x00")
	f.Fuzz(func(t *testing.T, start int64, value, model string) {
		s, v, m, ok := SplitRollupRow(AppendRollupRow(nil, start, value, model))
		if !ok || s != start || v != value || m != model {
			t.Fatalf("%d %q %q: read as %d %q %q %v", start, value, model, s, v, m, ok)
		}
	})
}
