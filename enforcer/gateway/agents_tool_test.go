package gateway

import (
	"maps"
	"net/http"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

func TestOnlyTheGatewayNamesTheCodingTool(t *testing.T) {
	t.Parallel()
	const eight = "a=1,b=1,c=1,d=1,e=1,f=1,g=1,h=1"
	for _, isUpgraded := range []bool{false, true} {
		r := newRig(t, 0, demo.Options{}, nil)
		r.node.set(func(n *node) { n.settings = &nodeapi.Settings{Subjects: true, RecordsTools: isUpgraded} })
		for i, c := range []struct {
			header, value, stated, tool string
			others                      int
		}{
			{"X-Claude-Code-Session-Id", "s", "", "claude-code", 0},
			{"User-Agent", "claude-cli/2.1.358", "task=1", "claude-code", 1},
			{"Originator", "codex_exec", eight, "codex", 8},
			{"User-Agent", "opencode/1.19.5", eight + ",bursar_tool=codex", "opencode", 8},
			{"User-Agent", "GeminiCLI/0.72.0", "bursar_tool=none", "gemini-cli", 0},
			{"User-Agent", "curl/8", "bursar_tool=codex,task=1", "", 1},
		} {
			status, h, body := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, c.header, c.value, headerSubjects, c.stated)
			if status != http.StatusOK {
				t.Fatalf("%+v: %d %s", c, status, body)
			}
			if !isUpgraded {
				c.tool = ""
			}
			line := r.lineOf(h, i+1)
			var checked client.Subjects
			r.node.set(func(n *node) { checked = n.checks[line.Reservation].Subjects })
			if line.Subjects[client.SubjectTool] != c.tool || placesTaken(line.Subjects) != c.others || !maps.Equal(checked, line.Subjects) {
				t.Errorf("%+v: checked with %v and recorded with %v", c, checked, line.Subjects)
			}
		}
	}
}
