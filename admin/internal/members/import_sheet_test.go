package members

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func FuzzSheet(f *testing.F) {
	for _, seed := range []string{"a@b.test\n", ",a@b.test\n", "Title\nLogin;Status\na@b.test;Inactive\nc@b.test;", "A,B\n,\nx,a@b.test"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		s, err := sheetOf(&client.MemberImport{File: base64.StdEncoding.EncodeToString(file)})
		if err == nil && !slices.ContainsFunc(s.chosen, func(c string) bool { return strings.HasSuffix(c, " as email") }) {
			t.Errorf("%d rows were read from the columns %q", len(s.rows), s.chosen)
		}
	})
}
