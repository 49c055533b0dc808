package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// configFile is the --config flag: the path of a YAML file whose keys are flag
// names. A key at the top level holds for every command that has the flag; keys
// below a command's name hold for it alone:
//
//	log-level: info
//	serve:
//	  node-id: node-1
//	  join: [10.0.0.1:7095, 10.0.0.2:7095]
//
// The command line wins over the environment, the environment over the file. A
// key that no command has is an error: a misspelt limit must not pass for none.
type configFile string

const maxConfigBytes = 1 << 20

// BeforeResolve implements kong's hook: it reads the file once the flag is known.
func (configFile) BeforeResolve(k *kong.Kong, ctx *kong.Context, trace *kong.Path) error {
	path := string(ctx.FlagValue(trace.Flag).(configFile))
	if path == "" {
		return nil
	}
	keys := map[string]any{}
	text, err := input.ReadFile(path, maxConfigBytes)
	if err == nil {
		err = input.YAML(text, &keys)
	}
	if err != nil && !errors.Is(err, input.ErrEmpty) {
		return fmt.Errorf("--config %s: %w", path, err)
	}
	if unknown := unknownKeys(k.Model.Node, keys, ""); len(unknown) > 0 {
		return message.New("--config %s has unknown flags: %s. Check their spelling.", path, strings.Join(unknown, ", "))
	}
	ctx.AddResolver(&fileResolver{keys: keys})
	return nil
}

// fileResolver gives flags their values from the keys of a file.
type fileResolver struct{ keys map[string]any }

// Validate implements kong.Resolver; the keys are validated when they are read.
func (*fileResolver) Validate(*kong.Application) error { return nil }

// Resolve implements kong.Resolver.
func (r *fileResolver) Resolve(_ *kong.Context, parent *kong.Path, flag *kong.Flag) (any, error) {
	for _, env := range flag.Envs {
		if _, ok := os.LookupEnv(env); ok {
			return nil, nil
		}
	}
	value := r.keys[flag.Name]
	keys := r.keys
	for _, command := range commandPath(parent.Node()) {
		below, ok := keys[command.Name].(map[string]any)
		for i := 0; !ok && i < len(command.Aliases); i++ {
			below, ok = keys[command.Aliases[i]].(map[string]any)
		}
		if !ok {
			break
		}
		keys = below
		if v, ok := keys[flag.Name]; ok {
			value = v
		}
	}
	return forFlag(value, flag.Target.Type()), nil
}

// forFlag prepares the file's text for a flag of type t. kong would read 0100 as octal, and takes
// the items of a list as JSON.
func forFlag(value any, t reflect.Type) any {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if !input.IsInteger(t) && t.Kind() != reflect.Float64 {
		return value
	}
	switch v := value.(type) {
	case string:
		if digits, ok := input.Whole(v); ok {
			return digits
		}
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = forFlag(v[i], t)
			if text, ok := items[i].(string); ok && json.Valid([]byte(text)) {
				items[i] = json.RawMessage(text)
			}
		}
		return items
	}
	return value
}

// commandPath returns the commands that lead to n.
func commandPath(n *kong.Node) []*kong.Node {
	if n == nil || n.Type == kong.ApplicationNode {
		return nil
	}
	return append(commandPath(n.Parent), n)
}

// unknownKeys lists the keys that name neither a flag of n or of a command
// below it, nor a command directly below it.
func unknownKeys(n *kong.Node, keys map[string]any, prefix string) []string {
	var unknown []string
	for _, key := range sorting.Keys(keys) {
		if below, ok := keys[key].(map[string]any); ok {
			if child := childCommand(n, key); child != nil {
				unknown = append(unknown, unknownKeys(child, below, prefix+key+".")...)
				continue
			}
		}
		if !hasFlag(n, key) {
			unknown = append(unknown, prefix+key)
		}
	}
	return unknown
}

func childCommand(n *kong.Node, name string) *kong.Node {
	for _, child := range n.Children {
		if child.Name == name || slices.Contains(child.Aliases, name) {
			return child
		}
	}
	return nil
}

func hasFlag(n *kong.Node, name string) bool {
	for _, flag := range n.Flags {
		if flag.Name == name {
			return true
		}
	}
	return slices.ContainsFunc(n.Children, func(child *kong.Node) bool { return hasFlag(child, name) })
}
