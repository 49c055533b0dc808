package ctl

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

// written has the resource of each command that takes --keep.
var written = map[string]func() *change.Setting{
	"account set": change.Of[client.Account], "budget set": change.Of[client.Assignment], "capability set": change.Of[client.Capability],
	"channel set": change.Of[client.Channel], "cost-report set": change.Of[client.CostReport], "default set": change.Of[client.Default],
	"entity set": change.Of[client.Entity], "entity policies": change.Of[client.EntityPolicies], "entity-type set": change.Of[client.EntityType],
	"guardrail set": change.Of[client.Guardrail], "identity-provider set": change.Of[client.IdentityProvider], "key set": change.Of[client.Key],
	"mcp-server set": change.Of[client.MCPServer], "policy set": change.Of[client.Policy], "policy bind": change.Of[client.Bindings],
	"provider set": change.Of[client.Provider], "retention set": change.Of[client.Retention], "role set": change.Of[client.Role],
	"sink set": change.Of[client.Sink], "statement buyer": change.Of[client.Party], "statement settings": change.Of[client.InvoiceSettings],
	"trust set": change.Of[client.Trust], "entity plan": change.Of[client.EntityPlan],
}

func TestEachFlagOfAnEditNamesDeclaredFields(t *testing.T) {
	parser := kong.Must(new(Commands), Vars())
	for _, command := range parser.Model.Leaves(false) {
		if !slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Target.Type() == reflect.TypeFor[keep]() }) {
			continue
		}
		name := command.Parent.Name + " " + command.Name
		if written[name] == nil {
			t.Errorf("add %q to written", name)
			continue
		}
		for _, f := range command.Flags {
			for _, path := range fieldsOf(command, f) {
				if written[name]().Find(path) == nil {
					t.Errorf("%s --%s names %s, which is no field; give the flag the tag sets or names", name, f.Name, path)
				}
			}
		}
	}
}

func TestEachFlagThatIsCopiedHasTheTypeOfItsField(t *testing.T) {
	copies := map[string]func(*kong.Context) any{
		"budget set a e usd 1 --every day":              func(k *kong.Context) any { return copyFlags(k, client.Assignment{}) },
		"cost-report set x --kind openai":               func(k *kong.Context) any { return copyFlags(k, client.CostReport{}) },
		"default set a x --budget b":                    func(k *kong.Context) any { return copyFlags(k, client.Default{}) },
		"guardrail set a x":                             func(k *kong.Context) any { return copyFlags(k, client.Guardrail{}) },
		"mcp-server set x --url u":                      func(k *kong.Context) any { return copyFlags(k, client.MCPServer{}) },
		"policy set a x":                                func(k *kong.Context) any { return copyFlags(k, client.Policy{}) },
		"provider set x --kind openai":                  func(k *kong.Context) any { return copyFlags(k, client.Provider{}) },
		"trust set a x --issuer i --audience a --key k": func(k *kong.Context) any { return copyFlags(k, client.Trust{}) },
	}
	values := map[reflect.Kind]any{reflect.String: "7", reflect.Bool: true, reflect.Int: 7, reflect.Int64: int64(7), reflect.Slice: []string{"7"}, reflect.Map: map[string]string{"7": "7"}, reflect.Pointer: new(true)}
	for line, resourceOf := range copies {
		k, err := kong.Must(new(Commands), Vars()).Parse(strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range k.Selected().Flags {
			path, constant := copiedField(f)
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
