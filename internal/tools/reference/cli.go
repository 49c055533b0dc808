package reference

import (
	"cmp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

const cliIntroduction = "A flag can also be set in the environment, as `BURSAR_` and its name (`--data-dir` is `BURSAR_DATA_DIR`), " +
	"or in a [settings file](settings.md). The exit code is 0 for success, 1 for failure and 2 for wrong usage. `serve` exits with 3 once its node is removed, and a command that makes or reads a backup if that lacks ledger segments."

var flagHead = []string{"Flag", "Variable", "Default", "Description"}

// CLI returns the page of all commands.
func CLI(app *kong.Application) string {
	p := newPage("Command line")
	p.block(cliIntroduction)
	var contents [][]string
	for _, n := range shown(app.Node) {
		contents = append(contents, []string{link(code(n.Name), commandName(n)), prose(n.Help)})
	}
	p.table([]string{"Command", "Description"}, contents)
	p.block("## Global flags")
	rows, _ := flagRows(app.Node, nil)
	p.table(flagHead, rows)

	commands := below(app.Node)
	var all [][4]string
	for _, n := range commands {
		for _, f := range shownFlags(n) {
			all = append(all, flagRow(n, f))
		}
	}
	common, rows := commonRows(all)
	p.block("## Common flags")
	p.block("Each command lists those that it takes.")
	p.table(flagHead, rows)
	for _, n := range commands {
		writeCommand(p, n, common)
	}
	return p.String()
}

func shown(n *kong.Node) []*kong.Node {
	return slices.DeleteFunc(slices.Clone(n.Children), func(child *kong.Node) bool { return child.Hidden })
}

func shownFlags(n *kong.Node) []*kong.Flag {
	return slices.DeleteFunc(slices.Clone(n.Flags), func(f *kong.Flag) bool { return f.Hidden })
}

// below returns all commands below n, each before its subcommands.
func below(n *kong.Node) (all []*kong.Node) {
	for _, child := range shown(n) {
		all = append(append(all, child), below(child)...)
	}
	return all
}

func commandName(n *kong.Node) string {
	if n.Parent == nil {
		return n.Name
	}
	return commandName(n.Parent) + " " + n.Name
}

func writeCommand(p *page, n *kong.Node, common map[[4]string]bool) {
	name := commandName(n)
	p.block(when(n.Parent.Parent != nil, "#") + "## " + name)
	p.block(join(" ", prose(n.Help), when(len(n.Aliases) > 0, "Alias: "+codes(n.Aliases)+".")))
	if n.DefaultCmd != nil {
		p.block("Without a subcommand, it runs " + code(n.DefaultCmd.Name) + ".")
	}
	if n.Leaf() {
		p.fenced("text", name+strings.TrimPrefix(n.Summary(), n.Path()))
	}
	writeDetail(p, n.Detail)
	var arguments [][]string
	for _, a := range n.Positional {
		arguments = append(arguments, []string{code(a.Summary()), code(a.Default), describe(a)})
	}
	p.table([]string{"Argument", "Default", "Description"}, arguments)
	if slices.Contains(servers, name) {
		p.block("Its flags are in [Settings](settings.md" + anchor(name) + ").")
		return
	}
	rows, shared := flagRows(n, common)
	p.table(flagHead, rows)
	p.block(when(shared != nil, link("Common flags", "Common flags")+": "+codes(shared)+"."))
}

// writeDetail adds a command's long help, in which indented lines are examples.
func writeDetail(p *page, help string) {
	indent := func(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " \t"))] }
	for lines := strings.Split(strings.TrimSpace(help), "\n"); len(lines) > 0; {
		margin := indent(lines[0])
		end := slices.IndexFunc(lines, func(l string) bool { return l != "" && (indent(l) == "") != (margin == "") })
		if end < 0 {
			end = len(lines)
		}
		if text := strings.Join(lines[:end], "\n"); margin == "" {
			p.block(prose(text))
		} else {
			p.fenced("text", strings.ReplaceAll("\n"+text, "\n"+margin, "\n"))
		}
		lines = lines[end:]
	}
}

// flagRows returns the rows of a command's flags, and the names of those that are common.
func flagRows(n *kong.Node, common map[[4]string]bool) (rows [][]string, shared []string) {
	for _, f := range shownFlags(n) {
		if row := flagRow(n, f); common[row] {
			shared = append(shared, "--"+f.Name)
		} else {
			rows = append(rows, row[:])
		}
	}
	return rows, shared
}

// flagRow names a flag's variable only if it is not the usual one.
func flagRow(n *kong.Node, f *kong.Flag) [4]string {
	named := *f
	if f.HasDefault { // kong would show the default in its place
		named.PlaceHolder = cmp.Or(f.PlaceHolder, "VALUE")
	}
	usual := "BURSAR_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
	variable := when(!slices.Equal(f.Envs, []string{usual}), cmp.Or(codes(f.Envs), "none"))
	return [4]string{code(named.String()), variable, code(f.Default), join(" ", requirement(n, f), describe(f.Value))}
}

// requirement says whether a command needs a flag. Of required flags that exclude each other, one is enough.
func requirement(n *kong.Node, f *kong.Flag) string {
	if !f.Required {
		return ""
	}
	isOwnGroup := func(group string) bool { return slices.Contains(f.Xor, group) }
	var alternatives []string
	for _, other := range n.Flags {
		if other != f && slices.ContainsFunc(other.Xor, isOwnGroup) {
			alternatives = append(alternatives, code("--"+other.Name))
		}
	}
	if len(alternatives) == 0 {
		return "Required."
	}
	return "Required without " + strings.Join(alternatives, " or ") + "."
}

// describe returns the help of a flag or an argument, with its choices unless the help has them.
func describe(v *kong.Value) string {
	unnamed := v.Enum != "" && slices.ContainsFunc(v.EnumSlice(), func(s string) bool { return s != v.Default && !strings.Contains(v.Help, s) })
	return join(" ", sentence(v.Help), when(unnamed, "Values: "+codes(v.EnumSlice())+"."))
}
