package archtest

import (
	"go/types"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const pebble = "github.com/cockroachdb/pebble/v2"

// plainPebbleTypes are options of a write. They lead to no generic type.
var plainPebbleTypes = []string{"WriteOptions", "BatchOption", "batchOptions"}

// A package instantiates every generic type that it can reach through fields and methods, even unexported ones.
// One field of type *pebble.DB has every importer compile Pebble's generic code again.
func TestNoExportedNameLeadsToPebble(t *testing.T) {
	sources(t) // go test keeps its result until a file that the test has read changes
	checked := typeCheck(t, runtime.GOOS, runtime.GOARCH, "enforcer", false)
	if checked[pebble] == nil {
		t.Fatalf("enforcer does not import %s: update this test", pebble)
	}
	search := pebbleSearch{t: t, seen: map[types.Type]bool{}}
	for _, folder := range []string{"fsm/schema", "fsm/store", "fsm/ledger", "fsm/verify", "fsm", "enforcer"} {
		scope := checked[module+"/"+folder].Scope()
		for _, name := range scope.Names() {
			if object := scope.Lookup(name); object.Exported() {
				search.visit(object.Type(), folder+"."+name)
			}
		}
	}
}

// pebbleSearch follows types as the compiler does, and fails a test at each of Pebble's.
type pebbleSearch struct {
	t    *testing.T
	seen map[types.Type]bool
}

// visit searches from a type. route names the fields and methods that have led to it.
func (s pebbleSearch) visit(from types.Type, route string) {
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

func (s pebbleSearch) visitNamed(from *types.Named, route string) {
	name := from.Obj()
	ofPebble := name.Pkg() != nil && name.Pkg().Path() == pebble
	if ofPebble && !slices.Contains(plainPebbleTypes, name.Name()) {
		s.t.Errorf("%s leads to pebble.%s: hide it as fsm/internal/kv does", route, name.Name())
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
