package doclinks

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const errorCodesPage = "docs/reference/errors.md"

// The sections of errorCodesPage that have tables of codes.
const (
	refusedCalls   = "Refused calls"
	allowedCalls   = "Allowed calls"
	rejectedEvents = "Rejected events"
	gatewayErrors  = "Gateway errors"
	problems       = "Problems"
	reasons        = "Reasons"
)

// A codeSource describes one way in which the source declares codes, and where the page must explain them.
type codeSource struct {
	// files matches the paths of the Go files to search.
	files string
	// declaration matches a declaration. Its only group is the code.
	declaration string
	// sections lists the sections of which one must have a row for the code.
	sections []string
}

var codeSources = []codeSource{
	{`^enforcer/[^/]+$`, ` Code = "(\w+)"`, []string{refusedCalls, allowedCalls}},
	{`^client/[^/]+$`, ` Code = "(\w+)"`, []string{refusedCalls, allowedCalls, gatewayErrors}},
	{`^client/[^/]+$`, `Warning[A-Z]\w* += "(\w+)"`, []string{allowedCalls}},
	{`^enforcer/server/`, `stringField\("code", "(\w+)"\)`, []string{allowedCalls}},
	{`^enforcer/[^/]+$`, `Reject[A-Z]\w* += "(\w+)"`, []string{rejectedEvents}},

	// The gateway also names the rejections of its own events.
	{`^enforcer/gateway/([^/]+|internal/translate/[^/]+)$`, `code[A-Z]\w* += "(\w+)"`, []string{gatewayErrors, rejectedEvents}},
	{`^enforcer/gateway/[^/]+$`, `"code": "(\w+)"`, []string{gatewayErrors}},
	{`^enforcer/gateway/agents\.go$`, `\["type"\] = "(\w+)"`, []string{gatewayErrors}},
	{`^internal/modelcall/provider/refusal\.go$`, `\{\d{3}, "\w+", "(\w+)"\}`, []string{gatewayErrors}},

	{`^(enforcer|enforcer/server|admin/internal/api)/[^/]+$`, `\b[cC]ode[A-Z]\w* += "(\w+)"`, []string{problems}},
	{`^(admin|enforcer|enforcer/server)/[^/]+$|^admin/internal/`, `[ .][rR]eason = "([a-z_]+)"`, []string{reasons}},
	{`^admin/internal/`, `WithReason\("(\w+)"\)`, []string{reasons}},
	{`^admin/internal/ops/cluster_probes\.go$`, `return "([a-z_]+)"`, []string{reasons}},
	{`^cmd/bursar/node/`, `Problem\{Reason: "(\w+)"`, []string{reasons}},
	{`^fsm/people/`, ` Lack = "(\w+)"`, []string{reasons}},
}

// codeRow matches a row of a table that has a code, a cause and a remedy. A status may follow the code.
var codeRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|(?:[^|\n]*\\|)? [^|\n]+ \\| [^|\n]+ \\|$")

func TestThePageOfErrorsHasExactlyTheCodesOfTheSource(t *testing.T) {
	documented := documentedCodes(read(t, errorCodesPage))
	goFiles := files(t, ".go")
	declared := map[string]bool{}
	for _, source := range codeSources {
		codes := source.find(t, goFiles)
		if len(codes) == 0 {
			t.Errorf("no file that matches %s declares a code as %s; update codeSources", source.files, source.declaration)
		}
		for name, file := range codes {
			declared[name] = true
			hasRow := func(section string) bool { return slices.Contains(documented[section], name) }
			if !slices.ContainsFunc(source.sections, hasRow) {
				t.Errorf("%s has the code %s, but %s has no row with its cause and remedy under %q", file, name, errorCodesPage, source.sections)
			}
		}
	}
	for section, names := range documented {
		for _, name := range names {
			if !declared[name] {
				t.Errorf("%s lists %s under %q, but the source declares no such code", errorCodesPage, name, section)
			}
		}
	}
}

// documentedCodes returns the codes in the page's tables, by the heading of their section.
func documentedCodes(page string) map[string][]string {
	codes := map[string][]string{}
	for section := range strings.SplitSeq(page, "\n## ") {
		title, text, _ := strings.Cut(section, "\n")
		for _, row := range codeRow.FindAllStringSubmatch(text, -1) {
			codes[title] = append(codes[title], row[1])
		}
	}
	return codes
}

// find returns the codes that are declared in this way, each with a file that declares it.
func (s codeSource) find(t *testing.T, goFiles []string) map[string]string {
	t.Helper()
	searched := regexp.MustCompile(s.files)
	declaration := regexp.MustCompile(s.declaration)
	codes := map[string]string{}
	for _, file := range goFiles {
		if strings.HasSuffix(file, "_test.go") || !searched.MatchString(file) {
			continue
		}
		for _, match := range declaration.FindAllStringSubmatch(read(t, file), -1) {
			codes[match[1]] = file
		}
	}
	return codes
}
