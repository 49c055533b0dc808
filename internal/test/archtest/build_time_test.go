package archtest

import (
	"go/types"
	"maps"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// cheapGenerics are generic types that an exported name may lead to.
var cheapGenerics = map[string]string{
	"sync/atomic.Pointer":                          "its methods have one line each",
	"net/http.mapping":                             "it has three short methods, and is part of every ServeMux",
	module + "/cmd/bursar/cli.removeFlag":          "its method has one line",
	"unique.Handle":                                "its method has one line",
	module + "/fsm/price.Call":                     "only the functions that price a call lead to it",
	module + "/internal/modelcall/failover.Search": "it has one instance, which only the commands reach",
	module + "/internal/topn.List":                 "only package admin reaches its instances",
}

// unhiders are the plain functions that reveal a hidden type. Only their callers compile that type's code.
var unhiders = []string{"kv.Open", "kv.Pebble", "syncmap.Of"}

// A package compiles the methods of every generic type that it can reach through fields and methods, even unexported
// ones. One field of type *pebble.DB has every importer compile hundreds of methods again.
func TestNoExportedNameLeadsToGenericCode(t *testing.T) {
	sources(t) // go test keeps its result until a file that the test has read changes
	checked := typeCheck(t, runtime.GOOS, runtime.GOARCH, "cmd/bursar", false)
	met := map[string]bool{}
	search := typeSearch{seen: map[types.Type]bool{}, stopsAt: func(named *types.Named, route string) bool {
		hasGenericCode := named.TypeArgs().Len() > 0 && named.NumMethods() > 0
		if !hasGenericCode {
			return false
		}
		name := named.Obj().Pkg().Path() + "." + named.Obj().Name()
		met[name] = true
		if cheapGenerics[name] != "" {
			return false
		}
		t.Errorf("%s leads to %s: docs/contributing/tests.md says how to cut the route", route, name)
		return true
	}}
	for _, importPath := range slices.Sorted(maps.Keys(checked)) {
		if !strings.HasPrefix(importPath, module+"/") {
			continue
		}
		scope := checked[importPath].Scope()
		for _, name := range scope.Names() {
			object, route := scope.Lookup(name), path.Base(importPath)+"."+name
			if object.Exported() && !isGeneric(object.Type()) && !slices.Contains(unhiders, route) {
				search.visit(object.Type(), route)
			}
		}
	}
	for name := range cheapGenerics {
		if !met[name] {
			t.Errorf("no exported name leads to %s: remove it from cheapGenerics", name)
		}
	}

	// Every package of the admin API uses these two types, and an Enforcer has dozens of atomic pointers.
	enforcer := checked[module+"/enforcer"].Scope()
	search = typeSearch{seen: map[types.Type]bool{}, stopsAt: func(named *types.Named, route string) bool {
		isEnforcer := named.Obj() == enforcer.Lookup("Enforcer")
		if isEnforcer {
			t.Errorf("%s leads to the Enforcer: make that method a function", route)
		}
		return isEnforcer
	}}
	for _, name := range []string{"Call", "Decision"} {
		search.visit(enforcer.Lookup(name).Type(), "enforcer."+name)
	}
}

// isGeneric reports whether a function or a type has type parameters. Only those who instantiate it pay for it.
func isGeneric(declared types.Type) bool {
	generic, ok := declared.(interface{ TypeParams() *types.TypeParamList })
	return ok && generic.TypeParams().Len() > 0
}

// typeSearch follows types as the compiler does.
type typeSearch struct {
	seen map[types.Type]bool
	// stopsAt is called for each named type, and reports whether the search should go no further there.
	stopsAt func(named *types.Named, route string) bool
}

// visit searches from a type. route names the fields and methods that have led to it.
func (s typeSearch) visit(from types.Type, route string) {
	if s.seen[from] {
		return
	}
	s.seen[from] = true
	switch from := types.Unalias(from).(type) {
	case *types.Named:
		s.visitNamed(from, route)
	case *types.Struct:
		for field := range from.Fields() {
			s.visit(field.Type(), route+"."+field.Name())
		}
	case *types.Interface:
		for method := range from.Methods() {
			s.visit(method.Type(), route+"."+method.Name())
		}
	case *types.Signature:
		s.visit(from.Params(), route)
		s.visit(from.Results(), route)
	case *types.Tuple:
		for variable := range from.Variables() {
			s.visit(variable.Type(), route)
		}
	case *types.Map:
		s.visit(from.Key(), route)
		s.visit(from.Elem(), route)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		s.visit(from.Elem(), route)
	}
}

func (s typeSearch) visitNamed(from *types.Named, route string) {
	if s.stopsAt(from, route) {
		return
	}
	for argument := range from.TypeArgs().Types() {
		s.visit(argument, route)
	}
	s.visit(from.Origin().Underlying(), route)
	for method := range from.Origin().Methods() {
		s.visit(method.Type(), route+"."+method.Name())
	}
}

// For a package whose tests import admin, go test compiles admin and every package between the two again.
func TestOnlyOnePackageBelowAdminTestsTheWholeAPI(t *testing.T) {
	const routeTests = adminInternal + "routetest"
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.path, adminInternal) || path.Dir(s.path) == routeTests {
			continue
		}
		for _, spec := range s.ast.Imports {
			if imported, _ := strconv.Unquote(spec.Path.Value); imported == module+"/admin" {
				t.Errorf("%s: a test that needs the whole API belongs in %s", s.at(spec), routeTests)
			}
		}
	}
}

func TestTheRigOfTheProcessTestsLinksNoServer(t *testing.T) {
	if by := linkedBy(t, e2eRig)["fsm"]; by != "" {
		t.Errorf("%s imports fsm through %s, so every package of process tests links the server", e2eRig, by)
	}
}
