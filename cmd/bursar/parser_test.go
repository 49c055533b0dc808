package main

import (
	"fmt"
	"testing"

	"github.com/alecthomas/kong"
)

// grammar lists the flags, arguments and commands at and below a node.
func grammar(n *kong.Node) string {
	text := fmt.Sprintln(n.Path(), n.Help)
	for _, flags := range n.AllFlags(false) {
		for _, f := range flags {
			text += fmt.Sprintln(f.Summary(), f.Help, f.Default, f.Envs, f.Required)
		}
	}
	for _, p := range n.Positional {
		text += fmt.Sprintln(p.Summary(), p.Help)
	}
	for _, child := range n.Children {
		text += grammar(child)
	}
	return text
}

func TestACommandIsTheSameAloneAsAmongAll(t *testing.T) {
	all, err := newParser(t.Context(), &commandTree{})
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range all.Model.Children {
		k, err := parserFor(t.Context(), &commandTree{}, []string{command.Name})
		if err != nil {
			t.Fatal(err)
		}
		if alone := len(k.Model.Children) == 1; alone == readsOtherCommands([]string{command.Name}) {
			t.Errorf("the parser for %s has %d commands", command.Name, len(k.Model.Children))
		}
		if got, want := grammar(childCommand(k.Model.Node, command.Name)), grammar(command); got != want {
			t.Errorf("alone:\n%s\namong all:\n%s", got, want)
		}
	}
	for _, args := range [][]string{nil, {"--help"}, {"kye"}, {"Key"}, {"help", "key"}, {"serve", "--config=x"}, {"key", "--config", "x"}} {
		if k, err := parserFor(t.Context(), &commandTree{}, args); err != nil || len(k.Model.Children) != len(all.Model.Children) {
			t.Errorf("%q lacks commands that it may need (error %v)", args, err)
		}
	}
}
