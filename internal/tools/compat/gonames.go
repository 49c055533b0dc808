package main

import (
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// describeGoNames adds a package's exported names with their types, as "go client.Client.Check".
func describeGoNames(s surface, p *types.Package) {
	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		if _, isType := o.(*types.TypeName); !isType {
			s.add(goThing(o), spell(o.Type()))
			continue
		}
		s.add(goThing(o))
		for _, member := range membersOf(o) {
			s.add(goThing(o)+"."+member.Name(), spell(member.Type()))
			if types.IsInterface(o.Type()) {
				s.add(goThing(o), requires+member.Name())
			}
		}
	}
}

func goThing(o types.Object) string { return "go " + o.Pkg().Name() + "." + o.Name() }

// spell writes a type without the names of its parameters, which no caller depends on.
func spell(t types.Type) string {
	signature, isFunc := t.(*types.Signature)
	if !isFunc {
		return types.TypeString(t, (*types.Package).Name)
	}
	list := func(tuple *types.Tuple) string {
		var all []string
		for v := range tuple.Variables() {
			all = append(all, spell(v.Type()))
		}
		return strings.Join(all, ",")
	}
	parameters := list(signature.Params())
	if signature.Variadic() {
		parameters += "..."
	}
	return "func(" + parameters + ")(" + list(signature.Results()) + ")"
}

// membersOf returns the exported fields and methods of a type, with those that it embeds.
func membersOf(o types.Object) []types.Object {
	var all []types.Object
	var addFields func(t types.Type)
	addFields = func(t types.Type) {
		fields, isStruct := t.Underlying().(*types.Struct)
		for i := 0; isStruct && i < fields.NumFields(); i++ {
			all = append(all, fields.Field(i))
			if fields.Field(i).Embedded() {
				addFields(fields.Field(i).Type())
			}
		}
	}
	addFields(o.Type())
	receiver := o.Type()
	if !types.IsInterface(receiver) {
		receiver = types.NewPointer(receiver)
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		all = append(all, method.Obj())
	}
	return slices.DeleteFunc(all, func(member types.Object) bool { return !member.Exported() })
}

var (
	goInMarkdown   = regexp.MustCompile("(?s)```go\n.*?```|`[\\w.]+(?:\\([^`\n]*\\)|: \\w+)?`")
	packageComment = regexp.MustCompile(`(?s)^.*?\npackage `)
	dottedWord     = regexp.MustCompile(`\w+(?:\.\w+)*`)
)

// manual has the words that may be Go names in a version's user docs.
type manual struct {
	words     map[string]bool // Check
	qualified map[string]bool // client.New; also a word of prose, as a name of package client
}

// readManual reads the README, docs without contributing, client/example and client's package comment.
func readManual(dir string) (manual, error) {
	m := manual{words: map[string]bool{}, qualified: map[string]bool{}}
	files := os.DirFS(dir)
	add := func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(name, "docs/contributing/") {
			return err
		}
		text, err := fs.ReadFile(files, name)
		switch {
		case path.Ext(name) == ".md":
			for _, code := range goInMarkdown.FindAllString(string(text), -1) {
				m.add(code, !strings.HasPrefix(code, "```"))
			}
		case name == "client/doc.go":
			m.add(packageComment.FindString(string(text)), true)
		case path.Dir(name) == "client/example":
			m.add(string(text), false)
		}
		return err
	}
	for _, root := range []string{"README.md", "docs", "client/example", "client/doc.go"} {
		if err := fs.WalkDir(files, root, add); err != nil {
			return m, err
		}
	}
	return m, nil
}

// add notes the words of a text. Prose may name what package client declares without the package.
func (m manual) add(text string, isProse bool) {
	for _, dotted := range dottedWord.FindAllString(text, -1) {
		parts := strings.Split(dotted, ".")
		for _, part := range parts {
			m.words[part] = true
		}
		if isProse && token.IsExported(parts[0]) {
			m.qualified["client."+parts[0]] = true
		} else if len(parts) > 1 {
			m.qualified[parts[0]+"."+parts[1]] = true
		}
	}
}

var exportedName = regexp.MustCompile(`\w+\.[A-Z]\w*`)

// keepShown deletes the Go names that the manual does not show. It shows what it names, the types that those take and
// return, and the members of these types that it has a word for.
func (m manual) keepShown(s surface) {
	shown := map[string]bool{}
	var show func(name string)
	show = func(name string) {
		traits, exists := s["go "+name]
		if !exists || shown[name] {
			return
		}
		shown[name] = true
		for _, mentioned := range exportedName.FindAllString(strings.Join(traits, " "), -1) {
			show(mentioned)
		}
		for member := range m.words {
			show(name + "." + member)
		}
	}
	for name := range m.qualified {
		show(name)
	}
	for thing := range s {
		kind, name, _ := strings.Cut(thing, " ")
		if !shown[name] && (kind == "go" || kind == "json" && !isOnlyRecordOfFields(s, name)) {
			delete(s, thing)
		}
	}
}

// isOnlyRecordOfFields reports whether a type of package client has JSON that the OpenAPI document does not describe,
// as the details of some webhooks do.
func isOnlyRecordOfFields(s surface, goName string) bool {
	name, isOfClient := strings.CutPrefix(goName, "client.")
	_, isRequest := s["request "+name]
	_, isResponse := s["response "+name]
	return isOfClient && !isRequest && !isResponse
}
