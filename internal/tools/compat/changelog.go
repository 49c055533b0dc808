package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// breakage is something that a program would miss.
type breakage struct {
	thing string
	trait string // empty: the whole thing is removed
}

func (b breakage) String() string {
	if name, ok := strings.CutPrefix(b.trait, requires); ok {
		return b.thing + ": now requires " + name
	}
	if b.trait == "" {
		return b.thing + ": removed"
	}
	return b.thing + ": lost " + b.trait
}

// name returns what the changelog must have in backticks: the name as a user writes it.
func (b breakage) name() string {
	kind, name, _ := strings.Cut(b.thing, " ")
	name = strings.TrimPrefix(name, "bursar ")
	trait := strings.TrimPrefix(b.trait, requires)
	field, value, _ := strings.Cut(trait, "=")
	switch {
	case kind == "flag" && strings.HasPrefix(trait, "$"):
		return trait[1:]
	case kind == "flag" && field == "" && value != "":
		return name + "=" + value
	case kind == "go", kind == "command", kind == "flag", kind == "metric":
		return name
	case trait == "" && strings.HasPrefix(name, "."): // a path in a document
		return lastWord(name)
	case isNumber(field) && value != "": // a column of CSV
		return value
	case field == "", isNumber(field), isNumber(strings.Split(field, ".")[0]) && value != "": // a status, or its body
		return cmp.Or(name, kind)
	}
	return lastWord(field)
}

var word = regexp.MustCompile(`[\w-]+`)

func lastWord(s string) string {
	words := word.FindAllString(s, -1)
	if len(words) == 0 {
		return s
	}
	return words[len(words)-1]
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// isPartOf reports whether b only follows from the removal of whole, as a flag's does from its command's.
func (b breakage) isPartOf(whole breakage) bool {
	_, name, _ := strings.Cut(b.thing, " ")
	kind, wholeName, _ := strings.Cut(whole.thing, " ")
	switch {
	case whole.trait != "":
		return false
	case kind == "command":
		return strings.HasPrefix(name, wholeName+" ")
	}
	return strings.HasPrefix(b.thing, whole.thing+".")
}

// unannounced returns the breaks whose names a changelog does not have in backticks. A command may be written with
// "bursar", and a name of package client without the package.
func unannounced(found []breakage, changelog string) []breakage {
	return slices.DeleteFunc(slices.Clone(found), func(b breakage) bool {
		spellings := []string{b.name(), "bursar " + b.name(), strings.TrimPrefix(b.name(), "client.")}
		isNamed := slices.ContainsFunc(spellings, func(name string) bool { return strings.Contains(changelog, "`"+name+"`") })
		return isNamed || slices.ContainsFunc(found, b.isPartOf)
	})
}
