package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A step is what a page asks its reader to do: save a file, or run a command.
type step struct {
	File, Content string
	Command       string
	Output        string // as the page shows it, with … for what it leaves out
}

var block = regexp.MustCompile("(?ms)^```(\\w*)(?: title=(\\S+))?\n(.*?)^```$")

// steps reads a page. A block with a title is a file. In a console block, a command follows "$ ",
// and goes on after a backslash or inside single quotes. Other blocks are not run.
func steps(page string) []step {
	var all []step
	for _, b := range block.FindAllStringSubmatch(page, -1) {
		language, title, text := b[1], b[2], b[3]
		if title != "" {
			all = append(all, step{File: title, Content: text})
		}
		if language != "console" {
			continue
		}
		var s *step
		for line := range strings.Lines(text) {
			switch {
			case s != nil && (strings.HasSuffix(s.Command, "\\\n") || strings.Count(s.Command, "'")%2 == 1):
				s.Command += line
			case strings.HasPrefix(line, "$ "):
				all = append(all, step{Command: line[len("$ "):]})
				s = &all[len(all)-1]
			case s != nil:
				s.Output += line
			}
		}
	}
	return all
}

// shows reports whether output has the pieces of shown, in order. White space does not count,
// so that a page may wrap JSON and narrow a table.
func shows(output, shown string) bool {
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), "") }
	rest := squeeze(output)
	for piece := range strings.SplitSeq(squeeze(shown), "…") {
		var found bool
		if _, rest, found = strings.Cut(rest, piece); !found {
			return false
		}
	}
	return true
}

func TestAPageIsReadAsFilesAndCommands(t *testing.T) {
	page := "```yaml title=a.yaml\na: 1\n```\n```sh\nnot run\n```\n```console\n$ one \\\n  two\nout\n$ three '{\n  }'\n```\n"
	want := []step{{File: "a.yaml", Content: "a: 1\n"}, {Command: "one \\\n  two\n", Output: "out\n"}, {Command: "three '{\n  }'\n"}}
	if diff := cmp.Diff(want, steps(page)); diff != "" {
		t.Error(diff)
	}
}

func TestOutputMustHaveTheShownPiecesInOrder(t *testing.T) {
	for shown, want := range map[string]bool{"": true, "{\"a\":1,\n \"b\":…}": true, `"b"…"a"`: false, `"a":2`: false} {
		if got := shows(`{"a":1,"b":2}`, shown); got != want {
			t.Errorf("%q: %v, want %v", shown, got, want)
		}
	}
}
