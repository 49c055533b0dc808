package cli

import (
	"maps"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

func TestSubjectsAreWrittenWithEitherSign(t *testing.T) {
	var flags struct {
		One  Subject
		Many Subjects
	}
	file, err := kong.JSON(strings.NewReader(`{"many":{"from":"file"}}`))
	if err != nil {
		t.Fatal(err)
	}
	parser := kong.Must(&flags, kong.Resolvers(file))
	if _, err := parser.Parse([]string{"--one", "tag=a:b", "--many", "x:1=2", "--many", "y=3:4,5"}); err != nil ||
		flags.One != "tag:a:b" || !maps.Equal(flags.Many, Subjects{"x": "1=2", "y": "3:4,5"}) {
		t.Errorf("%+v, %v", flags, err)
	}
	if _, err := parser.Parse(nil); err != nil || flags.One != "" || !maps.Equal(flags.Many, Subjects{"from": "file"}) {
		t.Errorf("from a file: %+v, %v", flags, err)
	}
	for _, flag := range []string{"--one", "--many"} {
		if _, err := parser.Parse([]string{flag, "tag"}); err == nil || !strings.Contains(err.Error(), "NAME:VALUE") {
			t.Errorf("%s without a value: %v", flag, err)
		}
	}
}
