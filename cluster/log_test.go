package cluster

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestRaftsLogNamesTheNodeOnce(t *testing.T) {
	var out strings.Builder
	log := slog.New(slog.NewJSONHandler(&out, nil)).With("node", "node-1")
	raftLogger(log, nil).Info("entering candidate state", "node", new(raft.Raft), "term", 2)
	if want := `"node":"node-1","component":"raft","term":2}`; !strings.HasSuffix(strings.TrimSpace(out.String()), want) {
		t.Errorf("the line is %s, want it to end with %s", out.String(), want)
	}
}
