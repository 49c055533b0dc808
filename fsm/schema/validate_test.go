package schema

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/period"
)

func TestIDs(t *testing.T) {
	for _, id := range []string{
		"a", "alice", "alice@acme.test", "o'brien+tag@acme.test", "gpt-4o-2024-08-06", "claude:beta", "auth0|5f7c", "~root", "a=b", "key_01J", "...",
		strings.Repeat("x", MaxIDBytes),
	} {
		if !ValidID(id) || !ValidID([]byte(id)) {
			t.Errorf("%q is refused: %s", id, IDFault("ID", id))
		}
	}
	for _, id := range []string{
		"", ".", "..", " ", "a b", "a/b", "a,b", "a\x00b", "a\nb", "a\"b", "a?b", "a#b", "a%2f", `a\b`, "zoë", "\xff", "\ufffd",
		strings.Repeat("x", MaxIDBytes+1),
	} {
		if ValidID(id) {
			t.Errorf("%q is allowed", id)
		}
	}
}

func FuzzValidID(f *testing.F) {
	f.Add("alice@acme.test")
	f.Add("a/b")
	f.Add("\xff")
	f.Fuzz(func(t *testing.T, id string) {
		fault := IDFault("ID", id)
		if (fault == nil) != ValidID(id) {
			t.Fatalf("%q: %q", id, fault)
		}
		if fault == nil && (len(id) > MaxIDBytes || strings.ContainsAny(id, "/\x00 ,\"\n%?#") || !utf8.ValidString(id)) {
			t.Fatalf("%q is allowed", id)
		}
		if fault != nil && !utf8.ValidString(fault.Error()) {
			t.Fatalf("%q: the message is not UTF-8", id)
		}
	})
}

func TestCadencesThatCannotBeComputedNameTheField(t *testing.T) {
	for _, c := range []struct {
		cadence Cadence
		want    []string
	}{
		{Cadence{Every: EveryDay}, nil},
		{Cadence{Every: EveryDay, Timezone: "Europe/Berlin", Anchored: true, Anchor: -1}, nil},
		{Cadence{Every: EveryNever, Timezone: "UTC"}, nil},
		{Cadence{}, []string{"cadence.every"}},
		{Cadence{Every: "fortnight"}, []string{"cadence.every"}},
		{Cadence{Every: EveryDay, Timezone: "Mars/Olympus"}, []string{"cadence.timezone"}},
		{Cadence{Every: EveryDay, Timezone: "Local"}, []string{"cadence.timezone"}},
		{Cadence{Every: EveryNever, Anchored: true}, []string{"cadence.anchor"}},
		{Cadence{Every: EveryDay, Anchored: true, Anchor: period.MaxTime + 1}, []string{"cadence.anchor"}},
		{Cadence{Every: "x", Timezone: "y", Anchored: true, Anchor: period.MinTime - 1}, []string{"cadence.every", "cadence.timezone", "cadence.anchor"}},
	} {
		err := ValidateCadence("cadence", c.cadence)
		if err == nil {
			if c.want != nil {
				t.Errorf("%+v is valid", c.cadence)
			}
			continue
		}
		if got := fieldsOf(err.(*Error)); !slices.Equal(got, c.want) {
			t.Errorf("%+v: fields %v, want %v", c.cadence, got, c.want)
		}
		checkMessage(t, err.(*Error))
	}
	if err := ValidateCadence("", Cadence{}); err.(*Error).Fields[0].Field != "every" {
		t.Errorf("without a prefix: %v", err)
	}
}

func FuzzValidateCadence(f *testing.F) {
	f.Add("day", "Europe/Berlin", int64(0), true)
	f.Add("never", "", int64(1), true)
	f.Fuzz(func(t *testing.T, every, zone string, anchor int64, anchored bool) {
		c := Cadence{Every: Every(every), Timezone: zone, Anchor: anchor, Anchored: anchored}
		if err := ValidateCadence("c", c); err == nil {
			if n := c.Normal(); ValidateCadence("c", n) != nil || n != n.Normal() {
				t.Fatalf("%+v is valid, its normal form %+v is not", c, n)
			}
		} else if e := err.(*Error); e.Code != CodeInvalid || len(e.Fields) == 0 {
			t.Fatalf("%+v: %v", c, err)
		}
	})
}
