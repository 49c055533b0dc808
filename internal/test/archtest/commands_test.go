package archtest

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A command is the program's name and its words, up to the first punctuation.
const commandStart = `\bbursar( [\w-]+)+[ =]['"]?`

var (
	commandWithVerb = regexp.MustCompile(commandStart + `%`)
	openCommand     = regexp.MustCompile(`(` + commandStart + `|^ --[\w-]+[ =])$`)
)

func textOf(n ast.Node) string {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value) // it has been parsed
	return text
}

// lastOperand returns the right end of a concatenation.
func lastOperand(e ast.Expr) ast.Expr {
	if sum, ok := e.(*ast.BinaryExpr); ok {
		return sum.Y
	}
	return e
}

// buildsCommand reports whether a node puts a value into a command by itself.
func buildsCommand(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return n.Op == token.ADD && textOf(n.Y) == "" && openCommand.MatchString(textOf(lastOperand(n.X)))
	case *ast.CompositeLit:
		_, isList := n.Type.(*ast.ArrayType)
		return isList && len(n.Elts) > 1 && textOf(n.Elts[0]) == "bursar"
	}
	return commandWithVerb.MatchString(textOf(n))
}

// isWrongPattern reports whether a call of input.Command has a verb that it does not fill, or another number of values.
func isWrongPattern(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || function.Sel.Name != "Command" || call.Ellipsis.IsValid() {
		return false
	}
	if pkg, ok := function.X.(*ast.Ident); !ok || pkg.Name != "input" {
		return false
	}
	pattern := textOf(call.Args[0])
	verbs := slices.DeleteFunc(strings.Fields(pattern), func(word string) bool { return word != "%s" })
	return pattern == "" || len(verbs) != strings.Count(pattern, "%") || len(verbs) != len(call.Args)-1
}

func TestOneFunctionBuildsEveryCommandToPaste(t *testing.T) {
	for _, s := range sources(t) {
		isRig := slices.ContainsFunc([]string{"cmd/bursar/e2e/", "internal/test/", "internal/tools/"}, func(folder string) bool {
			return strings.HasPrefix(s.path, folder)
		})
		if s.test || isRig {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if buildsCommand(n) {
				t.Errorf("%s puts a value into a command: use input.Command, which quotes it", s.at(n))
			}
			if isWrongPattern(n) {
				t.Errorf("%s: the pattern must be a literal, with one word %%s for each value", s.at(n))
			}
			return true
		})
	}
}
