package cmdline

import (
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// OnlyCommand leaves out the commands at the top level of a grammar that cannot have a name. To build all commands
// takes longer than most of them run. grammar is the pointer that kong.New gets.
func OnlyCommand(grammar any, name string) kong.Option {
	root := reflect.TypeOf(grammar).Elem()
	var others []string
	for _, f := range reflect.VisibleFields(root) {
		_, isCommand := f.Tag.Lookup("cmd")
		isNamed := strings.EqualFold(f.Name, strings.ReplaceAll(name, "-", "")) || f.Tag.Get("name") == name
		if isCommand && !isNamed {
			others = append(others, f.Name)
		}
	}
	return kong.IgnoreFields(`^` + root.Name() + `\.(` + strings.Join(others, "|") + `)$`)
}
