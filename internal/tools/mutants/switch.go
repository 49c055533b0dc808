package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// To compile a bug takes ten times as long as to run its test. So all bugs that lie within one function are compiled
// together: the function gets a copy with the bug, and calls that copy if the environment names the bug.

// switchVariable is the environment variable that names the bug which is on.
const switchVariable = "BURSAR_PLANTED_BUG"

// switches are the sources in which bugs can be turned on.
type switches struct {
	files map[string][]byte // from the module's root
	bugs  map[string]bool   // by name; another bug must be compiled by itself
}

func switchesFor(root string, chosen []bug) (*switches, error) {
	s := &switches{files: map[string][]byte{}, bugs: map[string]bool{}}
	inFile := map[string][]bug{}
	for _, b := range chosen {
		if _, err := b.mutate(root); err != nil {
			return nil, err
		}
		inFile[b.file] = append(inFile[b.file], b)
	}
	for name, bugs := range inFile {
		source, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
		if err != nil {
			return nil, err
		}
		if err := s.add(name, source, bugs); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// add adds a file with a switch for each of its bugs that can have one. Its lines keep their numbers.
func (s *switches) add(name string, source []byte, bugs []bug) error {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, source, 0)
	if err != nil {
		return err
	}
	offset := func(at token.Pos) int { return set.Position(at).Offset }
	var text, copies bytes.Buffer
	written := 0
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Body == nil {
			continue
		}
		body, end := offset(f.Body.Lbrace)+1, offset(f.End())
		text.Write(source[written:body])
		written = body
		for i, b := range bugs {
			copyName := fmt.Sprintf("%sWithBug%d", f.Name.Name, i)
			call, callable := callOf(f, copyName)
			if !callable || !bytes.Contains(source[body:end-1], []byte(b.old)) {
				continue
			}
			s.bugs[b.name] = true
			fmt.Fprintf(&text, " if plantedBug == %q { %s };", b.name, call)
			fmt.Fprintf(&copies, "\n//line %s:1", b.name) // so that the compiler's errors name the bug
			fmt.Fprintf(&copies, "\n%s%s%s%s\n", source[offset(f.Pos()):offset(f.Name.Pos())], copyName, source[offset(f.Name.End()):body],
				bytes.Replace(source[body:end], []byte(b.old), []byte(b.new), 1))
		}
	}
	s.files[name] = bytes.Join([][]byte{text.Bytes(), source[written:], copies.Bytes()}, nil)
	s.files[path.Join(path.Dir(name), "planted_bug.go")] = fmt.Appendf(nil,
		"package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n", file.Name.Name, switchVariable)
	return nil
}

// callOf returns the statements by which a function leaves its work to a copy of itself. It cannot if it is generic,
// or has a receiver or a parameter without a name.
func callOf(f *ast.FuncDecl, copyName string) (call string, ok bool) {
	ok = f.Type.TypeParams == nil
	namesOf := func(fields *ast.FieldList) (names []string) {
		for _, field := range fields.List {
			ok = ok && len(field.Names) > 0
			for _, name := range field.Names {
				ok = ok && name.Name != "_"
				names = append(names, name.Name)
			}
			if _, variadic := field.Type.(*ast.Ellipsis); variadic && ok {
				names[len(names)-1] += "..."
			}
		}
		return names
	}
	call = copyName + "(" + strings.Join(namesOf(f.Type.Params), ", ") + ")"
	if f.Recv != nil {
		call = strings.Join(append(namesOf(f.Recv), call), ".")
	}
	if f.Type.Results == nil {
		return call + "; return", ok
	}
	return "return " + call, ok
}
