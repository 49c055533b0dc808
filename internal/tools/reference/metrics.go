package reference

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Metrics are read from the source, because a scrape lacks each one whose labels have no value yet.

// metric is one declaration.
type metric struct {
	name, kind, help string
	labels           []string
}

const metricPrefix = "bursar_"

// Metrics returns the page of the metrics that a source tree declares.
func Metrics(source fs.FS) (string, error) {
	all := map[string]metric{}
	for _, top := range []string{"admin", "client", "cluster", "cmd", "enforcer"} {
		err := fs.WalkDir(source, top, func(dir string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || !d.IsDir():
				return err
			case strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"testdata", "node_modules", "e2e"}, d.Name()):
				return fs.SkipDir
			}
			return readMetrics(source, dir, all)
		})
		if err != nil {
			return "", err
		}
	}
	var nodes, gateways [][]string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		m := all[name]
		if row := []string{code(name), m.kind, codes(m.labels), prose(m.help)}; strings.HasPrefix(name, metricPrefix+"gateway_") {
			gateways = append(gateways, row)
		} else {
			nodes = append(nodes, row)
		}
	}
	head := []string{"Metric", "Type", "Labels", "Description"}
	p := newPage("Metrics")
	p.block("Each node serves Prometheus metrics at `/metrics` on `--admin-addr`. Amounts of money need a token for all accounts, or `--spend-metrics`. " +
		"For alert rules and the dashboard, see [Monitoring](../runbook.md#prometheus).")
	p.block("The Go runtime and the Raft and gossip libraries add their own metrics, which are not listed and may change.")
	p.block("## Nodes")
	p.table(head, nodes)
	p.block("## Gateways")
	p.block("These come from `bursar gateway`, and from a node with `--gateway-addr`.")
	p.table(head, gateways)
	return p.String(), nil
}

// readMetrics adds the metrics of one package. A function that declares "bursar_"+name is taken to have
// the parameters name, help and labels.
func readMetrics(source fs.FS, dir string, all map[string]metric) error {
	names, err := fs.Glob(source, path.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	set, helpers := token.NewFileSet(), map[string]metric{}
	var calls []*ast.CallExpr
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
				if m, _ := declared(call); strings.HasSuffix(m.name, "*") {
					helpers[enclosing(stack)] = m
				} else {
					calls = append(calls, call)
				}
			}
			return true
		})
	}
	for _, call := range calls {
		m, ok := declared(call)
		if helper, helps := helpers[types.ExprString(call.Fun)]; helps && len(call.Args) > 1 {
			m, ok = metric{strings.TrimSuffix(helper.name, "*") + constant(call.Args[0]), helper.kind, constant(call.Args[1]), labels(call.Args[2:]...)}, true
		}
		switch {
		case !ok:
			continue
		case !strings.HasPrefix(m.name, metricPrefix) || strings.Contains(m.name, "*") || strings.Trim(m.help, "*") == "":
			return fmt.Errorf("%s: write the metric's name (%s…) and help as literals, so that the reference can list it", set.Position(call.Pos()), metricPrefix)
		case m.kind == "" && strings.HasSuffix(m.name, "_total"): // a Desc has no type
			m.kind = "counter"
		case m.kind == "":
			m.kind = "gauge"
		}
		all[m.name] = m
	}
	return nil
}

// declared returns the metric that a call of the Prometheus client declares.
func declared(call *ast.CallExpr) (m metric, ok bool) {
	kind, ok := strings.CutPrefix(types.ExprString(call.Fun), "prometheus.New")
	if ok && kind == "Desc" {
		return metric{name: constant(call.Args[0]), help: constant(call.Args[1]), labels: labels(call.Args[2:]...)}, true
	}
	options, literal := call.Args[0].(*ast.CompositeLit)
	if !ok || !literal {
		return m, false
	}
	m.kind, m.labels = strings.ToLower(strings.TrimSuffix(strings.TrimSuffix(kind, "Vec"), "Func")), labels(call.Args[1:]...)
	for _, e := range options.Elts {
		if field, ok := e.(*ast.KeyValueExpr); ok {
			switch types.ExprString(field.Key) {
			case "Name":
				m.name = constant(field.Value)
			case "Help":
				m.help = constant(field.Value)
			case "ConstLabels":
				m.labels = append(m.labels, labels(field.Value)...)
			}
		}
	}
	return m, true
}

// constant returns the value of a string expression, with * for what is no literal.
func constant(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		return constant(e.X) + constant(e.Y)
	}
	return "*"
}

// labels returns the literals among arguments: alone, in a list, or as the keys of a map.
func labels(args ...ast.Expr) (all []string) {
	for _, arg := range args {
		switch arg := arg.(type) {
		case *ast.CompositeLit:
			all = append(all, labels(arg.Elts...)...)
		case *ast.KeyValueExpr:
			all = append(all, labels(arg.Key)...)
		case *ast.BasicLit:
			all = append(all, constant(arg))
		}
	}
	return all
}

// enclosing returns the name of the innermost function, which may be a variable's.
func enclosing(stack []ast.Node) string {
	for _, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Name.Name
		case *ast.AssignStmt:
			if _, ok := n.Rhs[0].(*ast.FuncLit); ok {
				return types.ExprString(n.Lhs[0])
			}
		}
	}
	return ""
}
