package schema

import (
	"strings"
	"testing"
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// fieldsOf returns the fields that a rejection names.
func fieldsOf(err *Error) []string {
	var out []string
	for _, f := range err.Fields {
		out = append(out, f.Field)
	}
	return out
}

// checkMessage fails unless every field's message tells the fix: it has two parts.
func checkMessage(t *testing.T, err *Error) {
	t.Helper()
	for _, f := range err.Fields {
		hasSecondSentence := strings.Contains(f.Message, ". ")
		statesRule := strings.Contains(f.Message, " must ")
		if !hasSecondSentence && !statesRule {
			t.Errorf("%s: the message gives no fix: %q", f.Field, f.Message)
		}
	}
}
