package namegroup

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

// lengths returns the length of each name's values together, from a name on.
func lengths(t *testing.T, v View, from string) map[string]int {
	all, last, it := map[string]int{}, []byte(from), v.Iterate()
	for it.SkipUntil(func(name []byte) bool { return string(name) >= from }); it.Valid(); it.Next() {
		if bytes.Compare(it.Name(), last) < 0 {
			t.Fatalf("%q comes after %q", it.Name(), last)
		}
		last = it.Name()
		all[string(last)] += len(it.Value())
	}
	return all
}

func TestViewsAreWhatWasCommitted(t *testing.T) {
	dice, table, want := rand.New(rand.NewPCG(1, 2)), &Table{}, map[string]int{}
	var names []byte
	var values [][]byte
	for range 100 {
		for range dice.IntN(30) {
			var g Group
			for range 1 + dice.IntN(3) {
				name := fmt.Sprint(dice.IntN(30))
				g = g.With([]byte(name))
				want[name]++
			}
			table.Update(g, func(old []byte) []byte { return make([]byte, len(old)+1) })
		}
		table.Commit(func(at uint32, more []byte) { names = append(names[:at], more...) }, func(at uint32, value []byte) {
			values = append(values, make([][]byte, max(0, int(at)+1-len(values)))...)
			values[at] = value
		})
		view, then, from := table.View(), maps.Clone(want), fmt.Sprint(dice.IntN(30))
		maps.DeleteFunc(then, func(name string, _ int) bool { return name < from })
		defer func() { // after all later writes
			if got := lengths(t, view, from); !maps.Equal(got, then) {
				t.Errorf("from %s: got %v, want %v", from, got, then)
			}
		}()
		if dice.IntN(20) == 0 {
			loaded, err := Load(bytes.Clone(names), values)
			if err != nil || loaded.Bytes() != table.Bytes() {
				t.Fatalf("a table of %d bytes is loaded as %+v: %v", table.Bytes(), loaded, err)
			}
			table = loaded
		}
	}
}

func FuzzLoad(f *testing.F) {
	f.Add([]byte("\x01a\x02bc\x00\x01a\x00"), uint8(2))
	f.Add([]byte("\x05a"), uint8(1))
	f.Fuzz(func(t *testing.T, names []byte, groups uint8) {
		if table, err := Load(names, make([][]byte, groups)); err == nil {
			lengths(t, table.View(), "")
		}
	})
}
