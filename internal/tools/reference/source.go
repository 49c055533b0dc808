package reference

import (
	"errors"
	"fmt"
	"go/ast"
	constants "go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// declarations reads the constants and variables of a source tree, which need not be exported.
type declarations struct {
	source   fs.FS
	packages map[string]map[string]ast.Expr // by folder and name
	err      error                          // all that could not be read
}

func newDeclarations(source fs.FS) *declarations {
	return &declarations{source: source, packages: map[string]map[string]ast.Expr{}}
}

func (d *declarations) fail(format string, args ...any) {
	d.err = errors.Join(d.err, fmt.Errorf(format, args...))
}

// of returns the values that a package declares at its top level.
func (d *declarations) of(dir string) map[string]ast.Expr {
	if values, ok := d.packages[dir]; ok {
		return values
	}
	values := map[string]ast.Expr{}
	d.packages[dir] = values
	names, _ := fs.Glob(d.source, path.Join(dir, "*.go"))
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, readErr := fs.ReadFile(d.source, name)
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err = errors.Join(readErr, err); err != nil {
			d.fail("%w", err)
			continue
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == len(spec.Names) {
				for i, id := range spec.Names {
					values[id.Name] = spec.Values[i]
				}
			}
			_, isFunction := n.(*ast.FuncDecl)
			return !isFunction
		})
	}
	return values
}

var timeUnits = map[string]time.Duration{
	"time.Millisecond": time.Millisecond, "time.Second": time.Second, "time.Minute": time.Minute, "time.Hour": time.Hour,
}

// eval returns the value of a constant expression of a package. It is unknown if the expression needs another package.
func (d *declarations) eval(dir string, e ast.Expr) constants.Value {
	switch e := e.(type) {
	case *ast.BasicLit:
		return constants.MakeFromLiteral(e.Value, e.Kind, 0)
	case *ast.Ident:
		return d.eval(dir, d.of(dir)[e.Name])
	case *ast.ParenExpr:
		return d.eval(dir, e.X)
	case *ast.SelectorExpr:
		if unit, ok := timeUnits[types.ExprString(e)]; ok {
			return constants.MakeInt64(int64(unit))
		}
		if types.ExprString(e.X) == "schema" {
			return d.eval("fsm/schema", e.Sel)
		}
	case *ast.CallExpr:
		if types.ExprString(e.Fun) == "int64" {
			return d.eval(dir, e.Args[0])
		}
	case *ast.BinaryExpr:
		x, y := d.eval(dir, e.X), d.eval(dir, e.Y)
		if e.Op != token.SHL {
			return constants.BinaryOp(x, e.Op, y)
		}
		if bits, ok := constants.Uint64Val(y); ok {
			return constants.Shift(x, e.Op, uint(bits))
		}
	}
	return constants.MakeUnknown()
}

// text returns the value of a string constant, or nothing.
func (d *declarations) text(dir string, e ast.Expr) string {
	if v := d.eval(dir, e); v.Kind() == constants.String {
		return constants.StringVal(v)
	}
	return ""
}

// table returns the elements of a variable that is a slice or a map.
func (d *declarations) table(dir, name string) []ast.Expr {
	all := elements(d.of(dir)[name])
	if len(all) == 0 {
		d.fail("%s has no table %s", dir, name)
	}
	return all
}

func elements(e ast.Expr) []ast.Expr {
	if literal, ok := e.(*ast.CompositeLit); ok {
		return literal.Elts
	}
	return nil
}

// pair returns both sides of an element that has a key.
func pair(e ast.Expr) (key, value ast.Expr) {
	if p, ok := e.(*ast.KeyValueExpr); ok {
		return p.Key, p.Value
	}
	return nil, nil
}

// field returns a field of a struct literal, or nil.
func field(literal ast.Expr, name string) ast.Expr {
	for _, e := range elements(literal) {
		if key, value := pair(e); key != nil && types.ExprString(key) == name {
			return value
		}
	}
	return nil
}

// described returns a row for each name that the source declares. It fails if a name lacks its description, or the reverse.
func (d *declarations) described(what string, names []string, descriptions map[string]string) (rows [][]string) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, name := range names {
		if descriptions[name] == "" {
			d.fail("describe the %s %s in internal/tools/reference", what, name)
		}
		rows = append(rows, []string{code(name), descriptions[name]})
	}
	for name := range maps.Keys(descriptions) {
		if !slices.Contains(names, name) {
			d.fail("internal/tools/reference describes the %s %s, which the source lacks", what, name)
		}
	}
	return rows
}
