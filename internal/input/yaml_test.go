package input

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

type sample struct {
	Next  *uint64           `yaml:"next" json:"next"`
	Steps []int             `yaml:"steps" json:"steps"`
	Lines []string          `yaml:"lines" json:"lines"`
	Notes map[string]string `yaml:"notes" json:"notes"`
	On    bool              `yaml:"on" json:"on"`
	At    time.Time         `yaml:"at" json:"at"`
	Below []sample          `yaml:"below" json:"below"`
}

const sampleYAML = `---
next: &n 0100
steps: [050, 08, 91.0, 1_000, 1e3, 0x10]
lines: [*n, 10115, 2026-01-01, 1.10, no, true]
notes: {007: 1e3}
on: true
at: 2026-01-31 13:00:00+0100
below: [&a {steps: [010]}, {<<: *a, on: true}, {<<: [*a]}]
---
`

var decoders = map[string]func([]byte, any) error{"yaml": YAML, "json": YAMLAsJSON}

func TestScalarsMeanWhatTheirFieldSays(t *testing.T) {
	hundred, ten := uint64(100), []int{10}
	want := sample{
		Next: &hundred, Steps: []int{50, 8, 91, 1000, 1000, 16}, Lines: []string{"0100", "10115", "2026-01-01", "1.10", "no", "true"},
		Notes: map[string]string{"007": "1e3"}, On: true, At: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC),
		Below: []sample{{Steps: ten}, {Steps: ten, On: true}, {Steps: ten}},
	}
	for name, decode := range decoders {
		var got sample
		if err := decode([]byte(sampleYAML), &got); err != nil || !cmp.Equal(want, got) {
			t.Errorf("%s: %v\n%s", name, err, cmp.Diff(want, got))
		}
	}
	var free map[string]any
	err := YAML([]byte("a: {from: 2026-11-01, n: [0.010], none: }"), &free)
	if diff := cmp.Diff(map[string]any{"a": map[string]any{"from": "2026-11-01", "n": []any{"0.010"}, "none": nil}}, free); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

func TestYAMLThatWouldBeMisreadIsRefused(t *testing.T) {
	bomb := "below:\n- &a0 {on: true}\n"
	for i := range 30 {
		bomb += fmt.Sprintf("- &a%d {below: [*a%d, *a%[2]d, *a%[2]d]}\n", i+1, i)
	}
	for in, want := range map[string]string{
		"on: true\nsteps: [91.5]": `line 2: "91.5" must be a whole number`,
		"next: 12.000":            "whole number",
		"on: true\n---\nnext: 3":  "more than one document",
		"# nothing\n---\n":        "The file is empty.",
		"below: [{nxet: 1}]":      "nxet",
		"next: 1\nnext: 2":        "already defined",
		"&a {below: [*a]}":        "contains itself",
		bomb:                      "excessive aliasing",
	} {
		for name, decode := range decoders {
			if err := decode([]byte(in), new(sample)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %.40q: %v, want %q", name, in, err, want)
			}
		}
	}
}

func TestJSONAsOtherProgramsWriteIt(t *testing.T) {
	var got sample
	err := JSON([]byte(` {"lines":["1200.0"], "steps":[1200.0, 1e3 ,7], "at":"2026-01-31 12:00:00+00:00"}`), &got)
	if diff := cmp.Diff(sample{Lines: []string{"1200.0"}, Steps: []int{1200, 1000, 7}, At: time.Unix(1769860800, 0)}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	for in, want := range map[string]string{
		`{"steps":[1.5]}`: "steps.0: 1.5 must be a whole number", `{"next":-1}`: "whole number", `{"next":1e30}`: "whole number",
		`{"at":"2026-01-31 12:00:00"}`: "with its zone", `{"next":"1"}`: "without quotes", `{"next":1`: "ends too early", `{} {}`: "after the JSON object", `{"x":1}`: "unknown field", " ": "empty",
	} {
		if err := JSON([]byte(in), new(sample)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", in, err, want)
		}
	}
}

// Any document is decoded or refused, without a panic.
func FuzzDocuments(f *testing.F) {
	f.Add([]byte(sampleYAML))
	f.Add([]byte(`{"steps":[1200.0],"at":"2026-01-31 12:00:00Z"}`))
	f.Add([]byte("? ? a\n: &x [*x]"))
	f.Fuzz(func(_ *testing.T, in []byte) {
		_, _, _, _ = YAML(in, new(sample)), YAML(in, new(any)), YAMLAsJSON(in, new(sample)), JSON(in, new(sample))
	})
}
