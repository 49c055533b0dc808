package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// source is the type-checked code of one version.
type source []*packages.Package

func loadSource(ctx context.Context, dir string) (source, error) {
	const mode = packages.NeedName | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo
	all, err := packages.Load(&packages.Config{Context: ctx, Dir: dir, Mode: mode},
		"./admin/...", "./client/...", "./cluster/...", "./cmd/...", "./enforcer/...")
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", p.PkgPath, p.Errors[0])
		}
	}
	return all, nil
}

// isPublic reports whether a package is part of the SDK.
func isPublic(p *types.Package) bool {
	folders := strings.Split(below(p.Path()), "/")
	importable := p.Name() != "main" && !slices.Contains(folders, "internal")
	return folders[0] == "client" && importable && p.Scope().Len() > 0
}

func (src source) describe(s surface) {
	for _, p := range src {
		describeCalls(s, p)
		describeDocuments(s, p.Types, "yaml", "setting")
		describeApplyFiles(s, p.Types)
		switch path := below(p.PkgPath); {
		case isPublic(p.Types):
			describeGoNames(s, p.Types)
			describeTags(s, p.Types, "json")
			describeTags(s, p.Types, "parquet")
		case strings.HasPrefix(path, "cmd/"), path == "cluster/backup": // `bursar backups list` prints its types
			describeDocuments(s, p.Types, "json", "command-json")
		case path == "admin/ocsf":
			describeDocuments(s, p.Types, "json", "ocsf")
		}
	}
}

// structs returns the structs of a package that have a tag with a key.
func structs(p *types.Package, key string) []*types.TypeName {
	var all []*types.TypeName
	for _, name := range p.Scope().Names() {
		if o, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
			if s, ok := o.Type().Underlying().(*types.Struct); ok && hasTag(s, key) {
				all = append(all, o)
			}
		}
	}
	return all
}

func hasTag(s *types.Struct, key string) bool {
	for i := range s.NumFields() {
		if _, ok := reflect.StructTag(s.Tag(i)).Lookup(key); ok {
			return true
		}
	}
	return false
}

// tagged calls f for each field that has a name under a tag's key, those of embedded structs included.
func tagged(t types.Type, key string, f func(name string, t types.Type)) {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get(key), ",")
		if name == "" && s.Field(i).Embedded() {
			_, inner := element(s.Field(i).Type())
			tagged(inner, key, f)
		} else if name != "" && name != "-" {
			f(name, s.Field(i).Type())
		}
	}
}

// element takes pointers, lists and maps off a type. It returns [] for each list and {} for each map.
func element(t types.Type) (string, types.Type) {
	var mark string
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		t = u.Elem()
	case *types.Slice:
		mark, t = "[]", u.Elem()
	case *types.Map:
		mark, t = "{}", u.Elem()
	default:
		return "", t
	}
	marks, t := element(t)
	return mark + marks, t
}

func shape(t types.Type) string {
	marks, t := element(t)
	if b, ok := t.Underlying().(*types.Basic); ok {
		return marks + b.Name()
	}
	if s, ok := t.Underlying().(*types.Struct); ok && hasTag(s, "scalar") { // it is read from its first field's form
		return marks + shape(s.Field(0).Type())
	}
	return marks + "object"
}

// describeTags adds the wire names of exported structs.
func describeTags(s surface, p *types.Package, key string) {
	for _, o := range structs(p, key) {
		if o.Exported() {
			tagged(o.Type(), key, func(name string, t types.Type) {
				s.add(key+" "+below(p.Path())+"."+o.Name(), name+"="+shape(t))
			})
		}
	}
}

// describeDocuments adds the keys of the files that a package reads or writes. A document is a
// struct that no other has as a field. Its keys go by their path, so its types may be renamed.
func describeDocuments(s surface, p *types.Package, key, kind string) {
	nested := map[types.Type]bool{}
	for _, o := range structs(p, key) {
		tagged(o.Type(), key, func(_ string, t types.Type) {
			if _, inner := element(t); inner != o.Type() {
				nested[inner] = true
			}
		})
	}
	var walk func(path string, t types.Type, above []types.Type)
	walk = func(path string, t types.Type, above []types.Type) {
		tagged(t, key, func(name string, field types.Type) {
			s.add(kind+" ."+path, name+"="+shape(field))
			marks, inner := element(field)
			if !slices.Contains(above, inner) {
				walk(strings.TrimPrefix(path+"."+name+marks, "."), inner, append(above, inner))
			}
		})
	}
	for _, o := range structs(p, key) {
		if !nested[o.Type()] {
			walk("", o.Type(), nil)
		}
	}
}

// describeCalls adds the environment variables that a package reads and the metrics that it
// declares. A scrape would miss every metric whose labels have no value yet.
func describeCalls(s surface, p *packages.Package) {
	// A function that declares "bursar_"+name is taken to have the parameters name, help and labels.
	prefixes := map[string]string{}
	for range 2 { // the second pass knows those functions
		for _, file := range p.Syntax {
			ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
				call, ok := n.(*ast.CallExpr)
				if !ok || len(call.Args) == 0 {
					return true
				}
				function, first := types.ExprString(call.Fun), pattern(p, call.Args[0])
				prefix, declares := prefixes[function]
				switch {
				case (function == "os.Getenv" || function == "os.LookupEnv") && first != "*":
					s.add("variable " + first)
				case function == "debug.SetMemoryLimit" && types.ExprString(call.Args[0]) == "-1": // it returns what the runtime has read
					s.add("variable GOMEMLIMIT")
				case declares && len(call.Args) > 1:
					s.add("metric "+prefix+first, labels(p, call.Args[2:])...)
				case !strings.HasPrefix(function, "prometheus.New") || !strings.HasPrefix(first, "bursar_"):
				case strings.HasSuffix(first, "*"):
					prefixes[enclosing(stack)] = strings.TrimSuffix(first, "*")
				default:
					s.add("metric "+first, labels(p, call.Args[1:])...)
				}
				return true
			})
		}
	}
}

// pattern returns a string expression's value, with * for what is not constant. Of a struct literal
// it returns the field Name.
func pattern(p *packages.Package, e ast.Expr) string {
	if v := p.TypesInfo.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return pattern(p, e.X) + pattern(p, e.Y)
	case *ast.CompositeLit:
		for _, field := range e.Elts {
			if pair, ok := field.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == "Name" {
				return pattern(p, pair.Value)
			}
		}
	}
	return "*"
}

// labels returns the label names among arguments: constants, alone or in a list. A help text has spaces.
func labels(p *packages.Package, args []ast.Expr) []string {
	var all []string
	for _, arg := range args {
		if list, ok := arg.(*ast.CompositeLit); ok {
			all = append(all, labels(p, list.Elts)...)
		} else if name := pattern(p, arg); !strings.ContainsAny(name, "* ") {
			all = append(all, "label="+name)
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

// applyDocuments has the structs into which `bursar apply` reads wire types, with the kinds under which releases have their keys.
var applyDocuments = map[string]string{"configuration": "setting", "configurationLine": "command-json", "accountEntry": "command-json"}

// describeApplyFiles adds the keys of apply's files, as the tags json, file and alias declare them.
func describeApplyFiles(s surface, p *types.Package) {
	var walk func(kind, path string, t types.Type)
	walk = func(kind, path string, t types.Type) {
		fields, _ := t.Underlying().(*types.Struct)
		for i := 0; fields != nil && i < fields.NumFields(); i++ {
			field, tag := fields.Field(i), reflect.StructTag(fields.Tag(i))
			name, _, _ := strings.Cut(tag.Get("json"), ",")
			if field.Embedded() {
				walk(kind, path, field.Type())
			}
			isReadOnly := tag.Get("readOnly") == "true" && name != "id" && tag.Get("file") == ""
			if name == "" || name == "-" || tag.Get("file") == "-" || isReadOnly {
				continue
			}
			marks, inner := element(field.Type())
			shapes := []string{shape(field.Type())}
			if slices.Contains([]string{"capability", "key", "usd"}, tag.Get("unit")) { // a decimal, which releases have read into a struct or a text
				shapes = []string{marks + "object", marks + "string"}
			}
			if named, ok := inner.(*types.Named); ok && slices.Contains([]string{"Budget", "RateLimit"}, named.Obj().Name()) { // or as its flag takes it
				shapes = append(shapes, marks+"string")
			}
			for _, key := range slices.DeleteFunc([]string{name, tag.Get("file"), tag.Get("alias")}, func(key string) bool { return key == "" }) {
				for _, shape := range shapes {
					s.add(kind+" ."+path, key+"="+shape)
				}
				walk(kind, strings.TrimPrefix(path+"."+key+marks, "."), inner)
			}
		}
	}
	for name, kind := range applyDocuments {
		if o := p.Scope().Lookup(name); o != nil && below(p.Path()) == "cmd/bursar/apply" {
			walk(kind, "", o.Type())
		}
	}
}
