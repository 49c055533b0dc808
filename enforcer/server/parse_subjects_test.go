package server

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// encodings returns a JSON document, and the same in msgpack.
func encodings(t *testing.T, body string) map[bool][]byte {
	t.Helper()
	var doc any
	if err := json.Unmarshal([]byte(body), &doc); err != nil {
		t.Fatal(err)
	}
	packed, err := msgpack.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return map[bool][]byte{false: []byte(body), true: packed}
}

func TestSubjectsOfChecksAndEvents(t *testing.T) {
	long := strings.Repeat("é", 128)
	for _, tc := range []struct{ subjects, want, field string }{
		{subjects: `{"session":"s-9","end_user":"u-17"}`, want: "end_user:u-17\nsession:s-9\n"},
		{subjects: `{"a":"` + long + `","b":null}`, want: "a:" + long + "\n"},
		{subjects: `{}`},
		{subjects: `null`},
		{subjects: `{"a":"1","b":"1","c":"1","d":"1","e":"1","f":"1","g":"1","h":"1"}`, want: "a:1\nb:1\nc:1\nd:1\ne:1\nf:1\ng:1\nh:1\n"},
		{subjects: `{"a":"1","b":"1","c":"1","d":"1","e":"1","f":"1","g":"1","h":"1","i":"1"}`, field: "subjects."},
		{subjects: `["a"]`, field: "subjects"},
		{subjects: `{"a":1}`, field: "subjects.a"},
		{subjects: `{"a":""}`, field: "subjects.a"},
		{subjects: `{"a":"x` + long + `"}`, field: "subjects.a"},
		{subjects: `{"a":"x\ny"}`, field: "subjects.a"},
		{subjects: `{"a":"\u0085"}`, field: "subjects.a"},
		{subjects: `{"End":"x"}`, field: "subjects.End"},
		{subjects: `{"` + strings.Repeat("n", 33) + `":"x"}`, field: "subjects.nnn"},
		{subjects: `{"member":"ada"}`, field: "subjects.member"},
	} {
		call := `"account":"acme","entities":["a"],"subjects":` + tc.subjects
		for packed, body := range encodings(t, "{"+call+"}") {
			p := acquireParser()
			c, err := p.check(body, packed)
			if err != nil || string(c.Subjects) != tc.want || (len(p.problems) > 0) != (tc.field != "") || tc.field != "" && !strings.HasPrefix(p.problems[0].Field, tc.field) {
				t.Errorf("check with %s, msgpack %v: %q, %v, %v", tc.subjects, packed, c.Subjects, p.problems, err)
			}
			releaseParser(p)
		}
		for packed, body := range encodings(t, `{"events":[{"id":"e",`+call+`}]}`) {
			p := acquireParser()
			items, err := p.events(body, packed, 1)
			releaseParser(p)
			if err != nil {
				t.Fatal(err)
			}
			if it := items[0]; string(it.Event.Subjects) != tc.want || (it.Code == enforcer.RejectSubjects) != (tc.field != "") || !strings.Contains(it.Detail, tc.field) {
				t.Errorf("event with %s, msgpack %v: %q, %s: %s", tc.subjects, packed, it.Event.Subjects, it.Code, it.Detail)
			}
		}
	}
}

func TestEachCheckOfABatchKeepsItsSubjects(t *testing.T) {
	var checks []string
	for i := range maxChecks {
		checks = append(checks, fmt.Sprintf(`{"key":"k","subjects":{"n":"%d"}}`, i))
	}
	p := new(requestParser)
	calls, err := p.checks([]byte(`{"checks":[`+strings.Join(checks, ",")+`]}`), false)
	if err != nil || len(calls) != maxChecks {
		t.Fatalf("%d calls, %v", len(calls), err)
	}
	for i, c := range calls {
		if want := fmt.Sprintf("n:%d\n", i); string(c.Subjects) != want {
			t.Errorf("check %d has %q", i, c.Subjects)
		}
	}
}

func TestSubjectsAreReadWithoutAllocating(t *testing.T) {
	p := new(requestParser)
	for _, value := range []string{"u-17", "ü-17"} { // the second is not plain
		for packed, body := range encodings(t, `{"key":"k","subjects":{"session":"s","end_user":"`+value+`"}}`) {
			if n := testing.AllocsPerRun(20, func() { p.reset(); _, _ = p.check(body, packed) }); n > 0 || len(p.calls[0].Subjects) == 0 {
				t.Errorf("%s, msgpack %v: %v allocations for %q", value, packed, n, p.calls[0].Subjects)
			}
		}
	}
	header := []byte("session=s,end_user=%C3%BC")
	if n := testing.AllocsPerRun(20, func() { p.reset(); p.subjectsHeader(header) }); n > 0 {
		t.Errorf("header: %v allocations", n)
	}
}

func TestSubjectsOfAProxy(t *testing.T) {
	for header, want := range map[string]string{
		"":                               "",
		"task=42, end_user=a+b%2Cc%3D==": "end_user:a+b,c===\ntask:42\n",
		"end_user=,task=42,":             "task:42\n",
		"task":                           "wrong", "task=%4": "wrong", "task=%zz": "wrong", "task=%0A": "wrong", "task=%FF": "wrong",
		"task=1,task=2": "wrong", "member=ada": "wrong", "=1": "wrong",
	} {
		p := new(requestParser)
		got := string(p.subjectsHeader([]byte(header)))
		if len(p.problems) == 1 && p.problems[0].Field == headerSubjects {
			got = "wrong"
		}
		if got != want {
			t.Errorf("%q is %q, want %q", header, got, want)
		}
	}
}

func FuzzSubjectsHeader(f *testing.F) {
	f.Add("a=b,c=%2C")
	f.Add("%")
	f.Fuzz(func(t *testing.T, text string) {
		p := new(requestParser)
		if s := p.subjectsHeader([]byte(text)); !s.Valid() {
			t.Fatalf("%q is read as %q", text, s)
		}
		got := p.subjectsHeader([]byte("a=" + url.PathEscape(text))).Get("a")
		if (schema.CheckSubjectValue([]byte(text)) == nil) != (got != nil) || got != nil && string(got) != text {
			t.Fatalf("%q comes back as %q", text, got)
		}
	})
}
