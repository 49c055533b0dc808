package archtest

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// usualWords maps phrases that users must not read to the field's words for them.
var usualWords = map[string]string{
	`(an|the|no|each|its|account's) assignments?[ .,;]|bursar assignment`: "budget",
	`has no room|refuse when full`:                                        "budget exceeded, hard limit",
	`anew`:                                                                "resets, again",
	`AI compan(y|ies)`:                                                    "provider",
	`speaks as OpenAI`:                                                    "OpenAI-compatible",
	`(this|the) answer\b|prompts (and|nor) answers`:                       "response",
	`pictures and sound`:                                                  "images and audio",
	`who is told|hears? of`:                                               "channels, events",
	`hangs? up`:                                                           "disconnects",
	`hangs? (under|below)`:                                                "parent, descendants",
	`company's own sign-in|one-time codes|turned codes on`:                "SSO, 2FA",
	`nobody known`:                                                        "unattributed",
	`calls at once`:                                                       "concurrency",
	`try again`:                                                           "retry",
	`mend`:                                                                "fix",
	`for good\b|for a while`:                                              "permanently, temporarily",
	`he|his|him|himself|whoever|somebody who`:                             "you, they, or the role",
}

// unread matches sources whose strings users do not read.
var unread = regexp.MustCompile(`^(enforcer/[^/]+$|cmd/bursar/e2e/|enforcer/gateway/demo/|internal/(test/simulation|tools/mutants)/|admin/internal/admintest/)`)

// forEachBanned returns a function that reports each banned phrase in a text.
func forEachBanned(t *testing.T) func(where, text string) {
	patterns := map[*regexp.Regexp]string{}
	for phrase, usual := range usualWords {
		patterns[regexp.MustCompile(`(?i)\b(`+phrase+`)(\b|\B\W|$)`)] = usual
	}
	return func(where, text string) {
		for pattern, usual := range patterns {
			if found := pattern.FindString(text); found != "" {
				t.Errorf("%s: %q: write %s", where, found, usual)
			}
		}
	}
}

func TestGoStringsUseTheFieldsWords(t *testing.T) {
	check := forEachBanned(t)
	for _, s := range sources(t) {
		if s.test || unread.MatchString(s.path) {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING && strings.Contains(lit.Value, " ") {
				check(s.at(lit), lit.Value)
			}
			return true
		})
	}
}

func TestTheConsoleUsesTheFieldsWords(t *testing.T) {
	check := forEachBanned(t)
	comment := regexp.MustCompile(`(?s)(^|[\s{(])/\*.*?\*/|(^|\s)// [^\n]*`)
	src := os.DirFS(path.Join(root, "admin/console/web/src"))
	err := fs.WalkDir(src, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".ts" && path.Ext(name) != ".tsx" || strings.HasSuffix(name, ".d.ts") {
			return err
		}
		text, err := fs.ReadFile(src, name)
		check(name, comment.ReplaceAllString(string(text), " "))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
