package schema

import (
	"strings"
	"testing"
)

func TestAnAddressHasOneSpellingInEveryAlphabet(t *testing.T) {
	for _, address := range []string{"Émile@x.test", "ÖLÇER@X.TEST", "Иван@Почта.рф", "ΝΊΚΗ@x.test", "ann@x.test"} {
		if got, want := FoldedValue(SubjectEndUser, address), strings.ToLower(address); got != want {
			t.Errorf("%s counts as %s, want %s", address, got, want)
		}
	}
	for _, address := range []string{"İ@x.test", "\xff@x.test", "\u212a@x.test"} {
		if got := FoldedValue(SubjectEndUser, address); got != address {
			t.Errorf("%q has no lower case of its length, and counts as %q", address, got)
		}
	}
}
