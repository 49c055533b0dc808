package schema

import (
	"encoding/json"
	"testing"
)

var peopleSubjects = []string{"end_user", SubjectMember}

// bracketed is a rewriter that shows what it takes for a name.
var bracketed = NameRewriter{Subjects: peopleSubjects, Replace: func(subject, value string) string { return "<" + subject + " " + value + ">" }}

func TestWhereADocumentHasNames(t *testing.T) {
	for doc, want := range map[string]string{
		`{"subject":"end_user:Jane \"J\" Doe"}`:                   `{"subject":"end_user:<end_user Jane \"J\" Doe>"}`,
		`{"subject":"member:u-1","a":{"subject":"session:s"}}`:    `{"subject":"member:<member u-1>","a":{"subject":"session:s"}}`,
		`{"members":{"allow":["u-1","*@a.com"]},"name":"u-1"}`:    `{"members":{"allow":["<member u-1>","*@a.com"]},"name":"u-1"}`,
		`{"reason":"for end_user:u-17, says o'neil@a.co.uk."}`:    `{"reason":"for end_user:<end_user u-17>, says <@ o'neil@a.co.uk>."}`,
		`{"metadata":{"ada@a.com":"mailto:bo@a.com"}}`:            `{"metadata":{"<@ ada@a.com>":"mailto:<@ bo@a.com>"}}`,
		`{"reason":"who is ~3?"}`:                                 `{"reason":"who is <@ ~3>?"}`,
		`{"may":["member:read"],"model":"claude@20240620","n":1}`: `{"may":["member:read"],"model":"claude@20240620","n":1}`,
	} {
		if got := string(bracketed.Document([]byte(doc))); got != want {
			t.Errorf("%s becomes\n%s, want\n%s", doc, got, want)
		}
	}
}

func FuzzARewrittenDocumentStaysJSON(f *testing.F) {
	for _, seed := range []string{`{"subject":"end_user:a\\"}`, `["~1","\u0040",{"a":{}}]`, `"a@b.c`, `}}"@":`} {
		f.Add([]byte(seed))
	}
	same := NameRewriter{Subjects: peopleSubjects, Replace: func(_, value string) string { return value }}
	f.Fuzz(func(t *testing.T, doc []byte) {
		if got := same.Document(doc); string(got) != string(doc) {
			t.Errorf("without a change, %q becomes %q", doc, got)
		}
		if got := bracketed.Document(doc); json.Valid(doc) && !json.Valid(got) {
			t.Errorf("%q becomes %q", doc, got)
		}
	})
}
