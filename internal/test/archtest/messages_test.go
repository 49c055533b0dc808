package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/test/sentences"
)

// formatAt has the functions that make a refusal, with the position of their format.
var formatAt = map[string]int{
	"conflict": 0, "notFound": 0, "schema.Conflict": 0, "schema.NotFound": 0, "forbidden": 0, "invalid": 1, "f.add": 1, "f.Add": 1, "faults.Add": 1,
	"Refusal": 1, "schema.Refusal": 1, "Invalid": 1, "schema.Invalid": 1,
	"NotFound": 0, "Forbidden": 0, "Conflict": 0, "InvalidField": 1, "NewProblem": 2,
	"api.NotFound": 0, "api.Forbidden": 0, "api.Conflict": 0, "api.InvalidField": 1, "api.NewProblem": 2,
}

// constant returns the value of a string literal, or of a sum of them.
func constant(e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil && e.Kind == token.STRING
	case *ast.BinaryExpr:
		x, isX := constant(e.X)
		y, isY := constant(e.Y)
		return x + y, isX && isY
	}
	return "", false
}

var (
	verb          = regexp.MustCompile(`%[-+# .\d]*(\[(\d+)\])?([a-zA-Z%])`)
	typedArgument = regexp.MustCompile(`^message\.[A-Z]\w+[({]`)
)

func TestEveryRefusalIsWholeSentences(t *testing.T) {
	found := 0
	for _, s := range sources(t) {
		hasOtherFaults := isWithin(s.path, "fsm/price") // its add takes a model, too
		if s.test || hasOtherFaults || s.folder != "fsm" && s.folder != "admin" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			if !isCall {
				return true
			}
			at, isRefusal := formatAt[types.ExprString(call.Fun)]
			if !isRefusal || at >= len(call.Args) || strings.HasSuffix(types.ExprString(call.Args[0]), "CodeCorrupt") {
				return true
			}
			format, isConstant := constant(call.Args[at])
			if !isConstant {
				return true
			}
			found++
			if fault := sentences.Fault(verb.ReplaceAllString(format, "X.")); fault != "" {
				t.Errorf("%s: %s: %s", s.at(call), fault, format)
			}
			position := 0
			for _, v := range verb.FindAllStringSubmatch(strings.ReplaceAll(format, "%%", ""), -1) {
				if position++; v[2] != "" {
					position, _ = strconv.Atoi(v[2])
				}
				isTyped := at+position < len(call.Args) && typedArgument.MatchString(types.ExprString(call.Args[at+position]))
				if isTyped && v[3] != "s" {
					t.Errorf("%s: a typed argument takes %%s, and has %s", s.at(call), v[0])
				}
			}
			return true
		})
	}
	if found < 1000 {
		t.Errorf("found only %d refusals", found)
	}
}

// If a message is reworded and its entry is not, an old log gets another checksum.
func TestFormerWordsBelongToMessagesOfToday(t *testing.T) {
	today := map[string]bool{}
	for _, s := range sources(t) {
		if s.test || s.folder != "fsm" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if e, ok := n.(ast.Expr); ok {
				text, _ := constant(e)
				today[text] = true
			}
			return true
		})
	}
	checkFormerWords(t, "fsm/replay/words.txt", today)
	checkFormerWords(t, "fsm/replay/words_13.txt", today)
}

// checkFormerWords checks that each "now" of a file of words is one of today's formats.
func checkFormerWords(t *testing.T, name string, today map[string]bool) {
	t.Helper()
	file, err := os.ReadFile(path.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for line := range strings.Lines(string(file)) {
		key, quoted, _ := strings.Cut(strings.TrimSpace(line), " ")
		format, err := strconv.Unquote(quoted)
		switch {
		case key == "" || key == "#":
		case err != nil || key != "now" && key != "was":
			t.Errorf("cannot be read: %s", line)
		case key == "was":
		case !today[format]:
			t.Errorf("no message of fsm has this format: %s", quoted)
		case slices.Contains(listed, format):
			t.Errorf("is listed twice: %s", quoted)
		default:
			listed = append(listed, format)
		}
	}
}
