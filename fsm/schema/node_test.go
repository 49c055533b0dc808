package schema

import (
	"strings"
	"testing"
)

func FuzzLineage(f *testing.F) {
	f.Add("clu_A@812 clu_AB@x @", uint64(7))
	f.Fuzz(func(t *testing.T, text string, index uint64) {
		const cluster = "clu_new"
		if l := Lineage(text); !strings.Contains(text, cluster) {
			if got, ok := l.With(cluster, index).Fork(cluster); l.Has(cluster) || !ok || got != index {
				t.Errorf("%q with %d has the fork %d, %t", text, index, got, ok)
			}
		}
	})
}
