package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// surface maps each thing that a version offers to its traits. As text, each has a line:
//
//	flag bursar usage --every: $BURSAR_EVERY --bucket =day =hour =minute =month string
//
// A later version must have every thing, with every trait. A trait that begins with requires is
// the opposite: a later version may drop it, but may not add it.
type surface map[string][]string

const requires = "requires="

func (s surface) add(thing string, traits ...string) {
	all := s[thing]
	for _, trait := range traits {
		if trait != "" {
			all = append(all, strings.Join(strings.Fields(trait), "_"))
		}
	}
	slices.Sort(all)
	s[thing] = slices.Compact(all)
}

func (s surface) String() string {
	var b strings.Builder
	for _, thing := range slices.Sorted(maps.Keys(s)) {
		fmt.Fprintln(&b, strings.TrimSpace(thing+": "+strings.Join(s[thing], " ")))
	}
	return b.String()
}

// read adds the lines of a text that String has written.
func (s surface) read(text string) {
	for line := range strings.Lines(text) {
		thing, traits, _ := strings.Cut(strings.TrimSpace(line)+" ", ": ")
		s.add(thing, strings.Fields(traits)...)
	}
}

// breaks lists what a program written against s would miss in later.
func (s surface) breaks(later surface) []breakage {
	var found []breakage
	for _, thing := range slices.Sorted(maps.Keys(s)) {
		now, ok := later[thing]
		if !ok {
			found = append(found, breakage{thing: thing})
			continue
		}
		for _, trait := range s[thing] {
			if !strings.HasPrefix(trait, requires) && !slices.Contains(now, trait) {
				found = append(found, breakage{thing, trait})
			}
		}
		for _, trait := range now {
			if strings.HasPrefix(trait, requires) && !slices.Contains(s[thing], trait) {
				found = append(found, breakage{thing, trait})
			}
		}
	}
	return found
}
