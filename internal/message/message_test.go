package message

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

func TestATextReadsWithIDsUntilItIsRendered(t *testing.T) {
	noon := Time(time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC).UnixMilli())
	inner := New("%s has %s left until %s.", Budget("asg_1"), Amount{"usd", 1_250_500_000_000, 9}, noon)
	text := New("%[3]s %[1]s cannot take %[2]q in %[4]s.", Member("mem_1"), "mem_1", inner, Month("2026-11"))
	want := `The budget "asg_1" has $1,250.50 left until 5 January 2027, 12:00 UTC. The member "mem_1" cannot take "mem_1" in November 2026.`
	if text.Error() != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
	got := text.Render(func(p Part) string {
		switch p.Kind {
		case KindMember:
			return "ada@acme.test"
		case KindBudget:
			return `the daily budget of "Web"`
		case KindTime:
			return Time(p.Time).In(time.FixedZone("JST", 9*3600))
		}
		return p.Words
	})
	want = `The daily budget of "Web" has $1,250.50 left until 5 January 2027, 21:00 JST. ada@acme.test cannot take "mem_1" in November 2026.`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestOtherWordsGetPlainArguments(t *testing.T) {
	text := New("%[1]s is wrong. %[2]s", Entity("web"), New("It is 100%% over by %[2]s.", 7, Metric("usd")), Time(5))
	former := map[string]string{"%[1]s is wrong. %[2]s": "entity %q %s", "It is 100%% over by %[2]s.": "is 100%% over by %d"}
	if got := text.Reworded(func(format string) string { return former[format] }); got != `entity "web" is 100% over by 7` {
		t.Error(got)
	}
}

func TestATextWrapsItsCause(t *testing.T) {
	text := New("%s cannot be read: %w.", Entity("web"), io.EOF)
	if !errors.Is(text, io.EOF) || text.Error() != `"web" cannot be read: EOF.` {
		t.Error(text)
	}
}

func FuzzUsersTextStaysText(f *testing.F) {
	f.Add("%s")
	f.Add(separator)
	f.Add("\xff\x00")
	f.Fuzz(func(t *testing.T, typed string) {
		text := New("A %s%s is not %s.", typed, Entity("a"), Entity("b"))
		if got := text.Error(); !strings.HasPrefix(got, "A "+typed) || !strings.HasSuffix(got, ".") {
			t.Errorf("%q became %q", typed, got)
		}
	})
}
