package schema

import (
	"encoding/hex"
	"testing"
)

func TestSubjectsHaveOneFormInAnyOrder(t *testing.T) {
	const want = "end:a:b\nend2:é\nend_user:u-17\n"
	pairs := [][2]string{{"end_user", "u-17"}, {"end", "a:b"}, {"end2", "é"}}
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		var s Subjects
		for _, i := range order {
			s, _ = s.With([]byte(pairs[i][0]), []byte(pairs[i][1]))
		}
		if string(s) != want || !s.Valid() {
			t.Errorf("order %v: %q, want %q", order, s, want)
		}
	}
	s := Subjects(want)
	for name, value := range map[string]string{"end": "a:b", "end_user": "u-17", "end_": "", "session": "", "": ""} {
		if got := s.Get(name); string(got) != value {
			t.Errorf("%q is %q, want %q", name, got, value)
		}
	}
	if n := testing.AllocsPerRun(10, func() { _, _ = s.Get("end_user"), s.Valid() }); n > 0 {
		t.Errorf("reading allocates %v times", n)
	}
}

func FuzzSubjects(f *testing.F) {
	for _, s := range []string{"a:b\n", "b:1\na:1\n", "a:1\na:2\n", "a:\n", "a\n", "a:b", "member:x\n", "a:\u0085\n", "a:\xff\n", "A:b\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		again, err := NewSubjects(Subjects(b).Map())
		if same := err == nil && string(again) == string(b); same != Subjects(b).Valid() {
			t.Fatalf("%q: valid %v, and packed again %q, %v", b, !same, again, err)
		}
	})
}

// The bytes were written by hand from the form that line_hash.go documents. They never change.
func TestChainHashOfSubjectsIsThatOfTheDocumentedForm(t *testing.T) {
	l := fullLine()
	var s ChainScratch
	without := hex.EncodeToString(s.appendContent(nil, &l, false))
	l.Event.Subjects = Subjects("a:x\nbc:y:z\n")
	const tail = "ffffffffffffffff" + "0000000000000002" + "000000000000000161" + "000000000000000178" + "00000000000000026263" + "0000000000000003793a7a"
	if got := hex.EncodeToString(s.appendContent(nil, &l, false)); got != without+tail {
		t.Errorf("content is %s, want %s", got, without+tail)
	}
}
