package main

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

func TestTheFirstPageOfHelpFitsAScreenAndAllHasEveryCommand(t *testing.T) {
	var out strings.Builder
	parser, err := newParser(t.Context(), &commandTree{}, kong.Writers(&out, &out))
	if err != nil {
		t.Fatal(err)
	}
	help := func(args ...string) string {
		out.Reset()
		k, err := parser.Parse(append([]string{"help"}, args...))
		if err == nil {
			err = k.Run()
		}
		if err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	lines := strings.Split(help(), "\n")
	for i, line := range lines {
		if len(line) > 80 || i >= 24 {
			t.Errorf("line %d is outside a screen of 80 by 24: %s", i+1, line)
		}
	}
	for _, c := range firstCommands {
		if childCommand(parser.Model.Node, c.name) == nil {
			t.Errorf("the first page names %q, which is no command", c.name)
		}
	}
	all := help("--all")
	for _, c := range parser.Model.Children {
		if !c.Hidden && !strings.Contains(all, "\n  "+c.Name+" ") {
			t.Errorf("help --all lacks %q", c.Name)
		}
	}
}
