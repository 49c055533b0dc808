package ctl

import (
	"reflect"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestEachFlagOfAnEditNamesDeclaredFields(t *testing.T) {
	parser := kong.Must(new(Commands), Vars())
	for _, command := range parser.Model.Leaves(false) {
		name := command.Parent.Name + " " + command.Name
		e := cli.EditOf(&kong.Context{Kong: parser, Path: []*kong.Path{{Command: command}}})
		if e == nil && command.Name == "set" && name != "context set" {
			t.Errorf("%s lacks changeFlags", name)
		}
		if e == nil || name == "prices set" { // a price map has no declaration
			continue
		}
		for _, f := range command.Flags {
			for _, path := range cli.FieldsOf(command, f) {
				if e.Setting.Find(path) == nil {
					t.Errorf("%s --%s names %s, which is no field; give the flag the tag sets or names", name, f.Name, path)
				}
			}
		}
	}
}

func TestEachFlagThatIsCopiedHasTheTypeOfItsField(t *testing.T) {
	copies := map[string]func(*kong.Context) any{
		"budget set a e usd 1 --every day":              func(k *kong.Context) any { return cli.CopyFlags(k, client.Assignment{}) },
		"cost-report set x --kind openai":               func(k *kong.Context) any { return cli.CopyFlags(k, client.CostReport{}) },
		"default set a x --budget b":                    func(k *kong.Context) any { return cli.CopyFlags(k, client.Default{}) },
		"guardrail set a x":                             func(k *kong.Context) any { return cli.CopyFlags(k, client.Guardrail{}) },
		"mcp-server set x --url u":                      func(k *kong.Context) any { return cli.CopyFlags(k, client.MCPServer{}) },
		"policy set a x":                                func(k *kong.Context) any { return cli.CopyFlags(k, client.Policy{}) },
		"provider set x --kind openai":                  func(k *kong.Context) any { return cli.CopyFlags(k, client.Provider{}) },
		"trust set a x --issuer i --audience a --key k": func(k *kong.Context) any { return cli.CopyFlags(k, client.Trust{}) },
	}
	values := map[reflect.Kind]any{reflect.String: "7", reflect.Bool: true, reflect.Int: 7, reflect.Int64: int64(7), reflect.Slice: []string{"7"}, reflect.Map: map[string]string{"7": "7"}, reflect.Pointer: new(true)}
	for line, resourceOf := range copies {
		k, err := kong.Must(new(Commands), Vars()).Parse(strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range k.Selected().Flags {
			path, constant := cli.CopiedField(f)
			if path == "" {
				continue
			}
			k.Path = append(k.Path, &kong.Path{Flag: f})
			f.Target.Set(reflect.ValueOf(values[f.Target.Kind()]).Convert(f.Target.Type()))
			want := change.Encode(values[f.Target.Kind()])
			if constant != "" {
				want = change.Encode(constant)
			}
			if got := change.Encode(change.At(change.ObjectOf(resourceOf(k)), path)); string(got) != string(want) {
				t.Errorf("%s --%s: %s is %s, want %s", line, f.Name, path, got, want)
			}
		}
	}
}
