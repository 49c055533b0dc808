package routetest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestEveryAuditActionHasASentence(t *testing.T) {
	t.Parallel()
	for source, actions := range map[string][]string{"routes": actionsOfRoutes(t), "source": actionsInSource(t)} {
		if len(actions) < 100 {
			t.Errorf("only %d actions were found in the %s", len(actions), source)
		}
		for _, action := range actions {
			if ops.AuditPhrase(action) == "" {
				t.Errorf("%s, in the %s, has no sentence: add it to admin/internal/ops/audit_phrases.go", action, source)
			}
		}
	}
}

// actionsOfRoutes returns the action of each write that needs a caller. Its refusals are recorded under that.
func actionsOfRoutes(t *testing.T) (actions []string) {
	type parameter struct{ Name string }
	type document struct {
		Paths map[string]map[string]struct {
			OperationID string
			Parameters  []parameter
			Security    []map[string]any
		}
	}
	for _, methods := range admintest.Decoded[document](t, admintest.NewPlane(t).Must("GET", "/openapi.json", "").Body).Paths {
		for method, op := range methods {
			reads := method == "get" || slices.Contains(op.Parameters, parameter{"consistency"})
			needsCaller := len(op.Security) > 0 && len(op.Security[0]) > 0
			if needsCaller && !reads {
				actions = append(actions, api.AuditAction(op.OperationID))
			}
		}
	}
	return actions
}

// actionsInSource returns each "noun.verb" on a line that names an action, or calls a function that takes one.
func actionsInSource(t *testing.T) (actions []string) {
	var source strings.Builder
	for _, root := range []string{"fsm", "cluster", "admin/internal", "cmd/bursar/node"} {
		err := filepath.WalkDir(filepath.Join("../../..", root), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			source.Write(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	text := strings.ReplaceAll(source.String(), `ActionLedgerPrefix+"`, `action, "ledger.`)
	markers := []string{"action", "Action"}
	takesAction := regexp.MustCompile(`^func (?:\([^)]*\) )?(\w+)\(.*\baction\b`)
	for line := range strings.Lines(text) {
		if found := takesAction.FindStringSubmatch(line); found != nil {
			markers = append(markers, found[1]+"(")
		}
	}
	literal := regexp.MustCompile(`"([a-z_]+\.[a-z_]+)"`)
	for line := range strings.Lines(text) {
		for _, found := range literal.FindAllStringSubmatch(line, -1) {
			if slices.ContainsFunc(markers, func(marker string) bool { return strings.Contains(line, marker) }) {
				actions = append(actions, found[1])
			}
		}
	}
	return actions
}

func TestAnAuditEntrySaysWhoDidWhatToWhom(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const base = "/v1/accounts/acme"
	says := func(want string) {
		t.Helper()
		entry := p.latestEntry(t)
		if want = strings.TrimSpace("The access token "+entry.Actor.Name) + " " + want; entry.Sentence != want {
			t.Errorf("%s:\n got %s\nwant %s", entry.Action, entry.Sentence, want)
		}
	}
	p.Must("PUT", base, `{"name":"Acme"}`)
	p.Must("PUT", base+"/entities", `{"entities":[{"id":"web","type":"team","name":"Web {roles}"}]}`)
	says("added the team Web {roles} to Acme.")
	p.Must("PUT", base+"/policies/web", `{}`)
	says("created the policy web.")
	invited := p.Must("POST", base+"/members", `{"email":"ada@acme.test","name":"Ada","roles":[{"role":"auditor","entity":"acme"}]}`)
	says("invited Ada as Auditor of Acme.")
	const budget = `{"assignments":[{"entity":"acme","subject":"member:ada@acme.test","capability":"usd","cadence":"day","limit":`
	p.Must("PUT", base+"/assignments", budget+`20000000000}]}`)
	says("set the daily budget of Ada to $20.00.")
	p.Must("PUT", base+"/assignments", budget+`50000000000}]}`)
	says("changed the daily budget of Ada: limit from $20.00 to $50.00.")

	auditor, member := p.Token(schema.RoleAuditor, "acme"), base+"/members/"+invited.JSON["id"].(string)
	p.Call(auditor, "DELETE", member, "")
	says("tried to remove Ada from the account, and was refused.")
	p.Call(auditor, "PUT", base+"/entities", `{"entities":[]}`)
	says("tried to change a part of the account, and was refused.")
	p.Must("PUT", "/v1/accounts/other", `{"name":"Secret Ltd"}`)
	p.Call(auditor, "PUT", "/v1/accounts/other/policies/p", `{}`)
	says("tried to change a policy (other), and was refused.")
	p.Call(p.Token(schema.RoleAdmin, "acme"), "PUT", "/v1/accounts/other/policies/p", `{}`)
	says("tried to change a policy outside this account, and was refused.")
	p.Must("DELETE", member, "")
	says("removed Ada from the account.")
	p.Must("POST", base+"/freeze", "")
	says("froze the account Acme.")

	export := p.CallWith(p.Root, "GET", base+"/audit", "", map[string]string{"Accept": api.TypeNDJSON})
	if text := string(export.Body); !strings.Contains(text, "account.freeze") || strings.Contains(text, `"sentence"`) {
		t.Errorf("an export has sentences, or lacks entries:\n%s", text)
	}
}
