package producttest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Script is what administrators, callers and faults do in one run. Its text has a step on each line, and comments
// after #:
//
//	budget web tokens 100 every=minute carry=100
//	reserve r1 kim model=large output=40 ttl=1h
//	at 1m1s
//	settle r1 node=n2
//
// A step that names something missing is skipped, so any part of a script is a script.
type Script []step

// step is a verb with its arguments and options. An option without a value is a flag.
type step struct {
	verb    string
	args    []string
	options map[string]string
}

func newStep(verb string, args ...any) step {
	s := step{verb: verb, options: map[string]string{}}
	for _, arg := range args {
		s.args = append(s.args, fmt.Sprint(arg))
	}
	return s
}

// Parse reads the text of a script.
func Parse(text string) (script Script, err error) {
	for n, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		v, known := verbs[words[0]]
		count := len(strings.Fields(v.args))
		if !known || len(words) <= count {
			return nil, fmt.Errorf("line %d: %q is not a verb of verbs.go with its arguments", n+1, line)
		}
		s := step{words[0], words[1 : 1+count], map[string]string{}}
		for _, option := range words[1+count:] {
			name, value, _ := strings.Cut(option, "=")
			if !slices.Contains(strings.Fields("account "+v.options), name) {
				return nil, fmt.Errorf("line %d: %s has no option %q; it has: %s", n+1, s.verb, name, v.options)
			}
			s.options[name] = value
		}
		script = append(script, s)
	}
	return script, nil
}

func (script Script) String() string {
	var text strings.Builder
	for _, s := range script {
		fmt.Fprintln(&text, s)
	}
	return text.String()
}

func (s step) String() string {
	words := append([]string{s.verb}, s.args...)
	for _, name := range slices.Sorted(maps.Keys(s.options)) {
		words = append(words, strings.TrimSuffix(name+"="+s.options[name], "="))
	}
	return strings.Join(words, " ")
}

// set sets an option and returns s.
func (s step) set(name string, value any) step {
	s.options[name] = fmt.Sprint(value)
	return s
}

func (s step) clone() step { return step{s.verb, slices.Clone(s.args), maps.Clone(s.options)} }

func (s step) has(option string) bool {
	_, ok := s.options[option]
	return ok
}

func (s step) text(option, otherwise string) string {
	if value, ok := s.options[option]; ok {
		return value
	}
	return otherwise
}

func (s step) number(option string, otherwise int64) int64 {
	return number(s.text(option, fmt.Sprint(otherwise)))
}

func (s step) duration(option string, otherwise time.Duration) time.Duration {
	return duration(s.text(option, otherwise.String()))
}

func number(text string) int64 { return must(strconv.ParseInt(text, 10, 64)) }

func duration(text string) time.Duration { return must(time.ParseDuration(text)) }

// must is for errors that only a mistake in a script or in this package can cause.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
