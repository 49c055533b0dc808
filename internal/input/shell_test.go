package input

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestACommandsValuesAreNeverFlags(t *testing.T) {
	for got, want := range map[string]string{
		Command("ledger list %s --model %s", "auth0|5f7c", "-x"): `bursar ledger list 'auth0|5f7c' --model=-x`,
		Command("default admit %s ID %s --keep", "a", "--yes"):   `bursar default admit --keep -- a ID --yes`,
		Command("serve --config %s", "it's"):                     `bursar serve --config 'it'\''s'`,
		Command("entity plan %s %s --cancel", "=ls", "~"):        `bursar entity plan '=ls' '~' --cancel`,
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAShellReadsEachValueAsItWas(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	values := []string{"", "%s", `a\b c`, "日本 \"x\" $HOME `x`", "\x1b[31m", "red\u009b31m", "\u202eabc\u2066", "it's \\\n\t\x7f\u00a0 9", "\xff\xc2", "\x01f0\u20280"}
	for c := byte(1); c < utf8.RuneSelf; c++ {
		values = append(values, "a"+string(c)+"b", string(c)+"a")
	}
	command := Command("show"+strings.Repeat(" %s", len(values)), values...)
	if !utf8.ValidString(command) || strings.ContainsFunc(command, func(r rune) bool { return !unicode.IsPrint(r) }) {
		t.Errorf("the command has what is not printable: %q", command)
	}
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = ShellWord(value)
	}
	out, err := exec.Command(bash, "-c", `printf '%s\0' `+strings.Join(words, " ")).Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, values) {
		t.Errorf("read as %q, %v; want %q", got, err, values)
	}
}
