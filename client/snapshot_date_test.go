package client

import (
	"testing"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// The gateway chooses the names under which a node finds a price, so both must see the same dates.
func FuzzASnapshotsDateIsCutOffAsNodesDo(f *testing.F) {
	for _, name := range []string{
		"gpt-4o-2024-08-06", "claude-haiku-4-5-20251001", "claude-haiku-4-5@20251001", "gpt-4-0613", "mistral-large-2411",
		"gpt-4o-mini", "embed-4096", "m-20251301", "m-2124-08-06", "-2024-08-06", "m-+124-08-06", "m-+411", "m@0613", "",
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if got, want := withoutSnapshotDate(name), modelname.Undated(name); got != want {
			t.Errorf("%q becomes %q, and %q at a node", name, got, want)
		}
	})
}
