package schema

import (
	"bytes"
	"slices"
	"testing"
)

func TestTheToolTakesNoPlaceOfAnotherSubject(t *testing.T) {
	for place := range MaxSubjects + 1 {
		var s Subjects
		for _, name := range slices.Insert([]string{"a", "b", "c", "d", "e", "f", "g", "h"}, place, SubjectTool) {
			var err error
			if s, err = s.With([]byte(name), []byte("1")); err != nil {
				t.Fatalf("with the tool in place %d, %s is refused: %v", place, name, err)
			}
		}
		if _, err := s.With([]byte("i"), []byte("1")); err == nil || !s.Valid() || !s.HasExtraTool() {
			t.Errorf("%q: valid %v, and one more subject gets %v", s, s.Valid(), err)
		}
		if others := s.Without(SubjectTool); !bytes.Equal(others, []byte("a:1\nb:1\nc:1\nd:1\ne:1\nf:1\ng:1\nh:1\n")) || others.HasExtraTool() {
			t.Errorf("without the tool: %q", others)
		}
	}
}
