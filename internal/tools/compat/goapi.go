package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// stub writes a package's exported declarations as Go without bodies. Unlike the export data that
// the apidiff command keeps, it can be reviewed, and every later version of Go reads it.
func stub(p *types.Package) string {
	w := &stubWriter{pkg: p, imports: map[string]bool{}, written: map[*types.TypeName]bool{}}
	for _, name := range p.Scope().Names() {
		if token.IsExported(name) {
			w.object(p.Scope().Lookup(name))
		}
	}
	head := "package " + p.Name() + "\n\n"
	for _, path := range slices.Sorted(maps.Keys(w.imports)) {
		head += fmt.Sprintf("import %q\n", path)
	}
	return head + "\n" + strings.Join(w.lines, "\n") + "\n"
}

type stubWriter struct {
	pkg     *types.Package
	imports map[string]bool
	written map[*types.TypeName]bool
	lines   []string
}

func (w *stubWriter) printf(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

// text spells a type, and declares the unexported types that it mentions.
func (w *stubWriter) text(t types.Type) string {
	const own = "\x00"
	parts := strings.Split(types.TypeString(t, func(p *types.Package) string {
		if p == w.pkg {
			return own
		}
		w.imports[p.Path()] = true
		return p.Name()
	}), own+".")
	for _, part := range parts[1:] {
		name := part[:strings.IndexAny(part+" ", " ,;()[]{}")]
		if o, ok := w.pkg.Scope().Lookup(name).(*types.TypeName); ok && !o.Exported() {
			w.typeName(o)
		}
	}
	return strings.Join(parts, "")
}

func (w *stubWriter) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		typ, value := "", o.Val().ExactString()
		if b, ok := o.Type().(*types.Basic); !ok || b.Info()&types.IsUntyped == 0 {
			typ = " " + w.text(o.Type())
		}
		if o.Val().Kind() == constant.Float {
			value = "1.0 * " + value // a fraction, which must not be divided as integers
		}
		w.printf("const %s%s = %s", o.Name(), typ, value)
	case *types.Var:
		w.printf("var %s %s", o.Name(), w.text(o.Type()))
	case *types.Func:
		declaration := "func " + o.Name() + strings.TrimPrefix(w.text(o.Type()), "func")
		if o.Signature().TypeParams() != nil {
			declaration += " { panic(0) }" // a generic function must have a body
		}
		w.printf("%s", declaration)
	case *types.TypeName:
		w.typeName(o)
	}
}

func (w *stubWriter) typeName(o *types.TypeName) {
	if w.written[o] {
		return
	}
	w.written[o] = true
	named, ok := o.Type().(*types.Named)
	if !ok || o.IsAlias() {
		w.printf("type %s = %s", o.Name(), w.text(types.Unalias(o.Type())))
		return
	}
	underlying := named.Underlying()
	if s, ok := underlying.(*types.Struct); ok {
		underlying = w.visible(s)
	}
	w.printf("type %s %s", w.text(named), w.text(underlying))
	for m := range named.Methods() {
		if m.Exported() {
			w.printf("func (%s) %s%s", w.text(m.Signature().Recv().Type()), m.Name(), strings.TrimPrefix(w.text(m.Type()), "func"))
		}
	}
}

// visible drops a struct's tags and private fields, but keeps whether it is comparable.
func (w *stubWriter) visible(s *types.Struct) *types.Struct {
	var fields []*types.Var
	comparable := true
	for f := range s.Fields() {
		if f.Exported() || f.Embedded() {
			fields = append(fields, f)
		} else if !types.Comparable(f.Type()) {
			comparable = false
		}
	}
	if !comparable {
		fields = append(fields, types.NewField(token.NoPos, w.pkg, "_", types.NewSlice(types.Typ[types.Int]), false))
	}
	return types.NewStruct(fields, nil)
}

// release turns the stubs of a release back into packages.
type release struct {
	stubs   map[string]string         // by import path
	checked map[string]*types.Package // the stubs so far
	foreign map[string]*types.Package // what they import from other modules
}

// Import implements types.Importer.
func (r *release) Import(path string) (*types.Package, error) {
	text, ours := r.stubs[path]
	switch {
	case r.checked[path] != nil:
		return r.checked[path], nil
	case !ours && r.foreign[path] != nil:
		return r.foreign[path], nil
	case !ours:
		return nil, fmt.Errorf("the released API mentions %s, which is no longer imported", path)
	}
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, path, text, 0)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: r, IgnoreFuncBodies: true}
	r.checked[path], err = config.Check(path, set, []*ast.File{file}, nil)
	return r.checked[path], err
}

// apiBreaks lists apidiff's incompatible changes from the stubs of a release to src.
func apiBreaks(stubs map[string]string, src *source) ([]string, error) {
	r := &release{stubs: stubs, checked: map[string]*types.Package{}, foreign: src.imported}
	old := &apidiff.Module{Path: module}
	for path := range stubs {
		p, err := r.Import(path)
		if err != nil {
			return nil, err
		}
		old.Packages = append(old.Packages, p)
	}
	var found []string
	for _, c := range apidiff.ModuleChanges(old, &apidiff.Module{Path: module, Packages: src.public()}).Changes {
		if !c.Compatible {
			found = append(found, "go "+strings.ReplaceAll(strings.TrimPrefix(c.Message, "./"), module+"/", ""))
		}
	}
	slices.Sort(found)
	return found, nil
}
