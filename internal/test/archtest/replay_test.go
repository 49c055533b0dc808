package archtest

import (
	"go/ast"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const (
	versionsFile = "fsm/schema/version.go"
	oldRulesFile = "fsm/replay/rules.go"
)

var versionName = regexp.MustCompile(`^Version(\d+)$`)

// oldestServingVersion returns the number of schema.OldestServingVersion.
func oldestServingVersion(t *testing.T) (number int) {
	for _, s := range sources(t) {
		if s.path != versionsFile {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == "OldestServingVersion" {
				number, _ = strconv.Atoi(strings.TrimPrefix(spec.Values[0].(*ast.Ident).Name, "Version"))
			}
			return true
		})
	}
	if number == 0 {
		t.Fatalf("%s lacks OldestServingVersion", versionsFile)
	}
	return number
}

func TestOnlyReplayKnowsOldClusterVersions(t *testing.T) {
	floor := oldestServingVersion(t)
	for _, s := range sources(t) {
		isReplay := s.folder == "fsm" && strings.HasPrefix(path.Base(s.path), "replay_")
		definesVersions := s.path == versionsFile || s.path == "fsm/command_version.go"
		if s.test || isReplay || definesVersions {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			name, ok := n.(*ast.Ident)
			if !ok || !versionName.MatchString(name.Name) {
				return true
			}
			if number, _ := strconv.Atoi(strings.TrimPrefix(name.Name, "Version")); number <= floor {
				t.Errorf("%s: every serving cluster has %s: delete the condition, or name its old rule in %s", s.at(n), name.Name, oldRulesFile)
			}
			return true
		})
	}
}

func TestEveryOldRuleIsDescribedAndUsed(t *testing.T) {
	used := map[string]bool{}
	var rules []string
	for _, s := range sources(t) {
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && s.path == oldRulesFile {
				rules = append(rules, spec.Names[0].Name)
			}
			if selector, ok := n.(*ast.SelectorExpr); ok && !s.test {
				pkg, isName := selector.X.(*ast.Ident)
				used[selector.Sel.Name] = used[selector.Sel.Name] || isName && pkg.Name == "replay"
			}
			return true
		})
	}
	table, err := os.ReadFile(path.Join(root, oldRulesFile))
	if err != nil || len(rules) == 0 {
		t.Fatalf("%s has %d rules: %v", oldRulesFile, len(rules), err)
	}
	for _, rule := range rules {
		if !used[rule] {
			t.Errorf("nothing asks for replay.%s: old logs need it, or it can go", rule)
		}
		if !strings.Contains(string(table), "// "+rule+": ") {
			t.Errorf("replay.%s has no sentence", rule)
		}
	}
}
