package upgrade

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An earlier version had no statements, and no hashes on its lines. Its store opens, and statements
// cover its lines all the same.
func TestStatementsOfGoldenDataDirectories(t *testing.T) {
	t.Parallel()
	releases, err := os.ReadDir(goldenDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range releases {
		t.Run(release.Name(), func(t *testing.T) {
			dir := t.TempDir()
			unpackGolden(t, release.Name(), dir)
			want := readGolden(t, release.Name())
			state := filepath.Join(dir, "node-1", "state")
			open := func() *fsm.Machine {
				m, err := fsm.Open(state, fsm.Options{Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}
				return m
			}
			m := open()
			if heads, _, err := m.ListStatements(e2e.Account, "", 10); err != nil || len(heads) != 0 {
				t.Fatalf("statements of the release before there were any: %v, %v", heads, err)
			}
			draft, err := report.DraftStatement(t.Context(), m, e2e.Account, fsm.StatementQuery{})
			if err != nil {
				t.Fatal(err)
			}
			if n := int(draft.Lines.Count); n == 0 || n > len(want.Events) || draft.Usage[0].Events != int64(n) {
				t.Errorf("%d lines are stated, the cluster had %d events: %+v", n, len(want.Events), draft.Usage)
			}
			index, term := m.Applied()
			data, err := fsm.Encode(&fsm.Command{
				ID: "golden", At: draft.To + schema.DefaultCloseLag.Milliseconds(), Leader: 1,
				Body: fsm.FinalizeStatement{Head: draft.StatementHead, Rows: draft.StatementRows},
			})
			if err != nil {
				t.Fatal(err)
			}
			if out, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: term, Data: data}}); err != nil || out[0].Err != nil {
				t.Fatalf("finalize: %v, %v", out, err)
			}
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
			m = open()
			defer m.Close()
			stored, err := m.Statement(e2e.Account, draft.ID)
			if err != nil {
				t.Fatal(err)
			}
			sum := report.RecomputeStatement(stored)
			lines, _, err := m.ListLedger(context.Background(), e2e.Account, ledger.Filter{OldestFirst: true}, 0, ledger.MaxPage)
			for i := range lines {
				if err == nil {
					err = sum.Add(&lines[i])
				}
			}
			if wrong := sum.Check(stored, nil); err != nil || len(wrong) > 0 {
				t.Errorf("recomputed: %q, %v", wrong, err)
			}
		})
	}
}
