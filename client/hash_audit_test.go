package client_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

// block returns the first block of a kind in docs/audit.md behind a text.
func block(t *testing.T, doc, behind, kind string) string {
	t.Helper()
	_, rest, ok := strings.Cut(doc, behind)
	_, rest, found := strings.Cut(rest, "\n```"+kind+"\n")
	text, _, closed := strings.Cut(rest, "\n```")
	if !ok || !found || !closed {
		t.Fatalf("docs/audit.md has no block %q behind %q", kind, behind)
	}
	return text
}

// The documentation promises outsiders that they can compute a hash, and shows how.
func TestTheDocumentedHashIsTheHash(t *testing.T) {
	raw, err := os.ReadFile("../docs/audit.md")
	if err != nil {
		t.Fatal(err)
	}
	doc := string(raw)
	text := block(t, doc, "For example", "json")
	before := regexp.MustCompile("after an entry with the hash `([0-9a-f]{64})`").FindStringSubmatch(doc)
	var e client.AuditEntry
	if err := json.Unmarshal([]byte(text), &e); err != nil || before == nil {
		t.Fatal(err, before)
	}
	if hash, err := e.AccountChainHash(before[1]); err != nil || hash != *e.AccountHash {
		t.Errorf("the example's hash is %s, %v", hash, err)
	}
	covered := block(t, doc, "because that is the SHA-256 of", "")
	if !strings.HasPrefix(covered, `["`+before[1]+`",`) {
		t.Errorf("the covered text begins with %.80s", covered)
	}
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("the program in the documentation is not run: there is no python3")
	}
	program := strings.Replace(block(t, doc, "with your own program", "python"), `before = ""`, `before = "`+before[1]+`"`, 1)
	cmd := exec.Command(python, "-c", program+"\nprint(text)")
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(text, "\n", " "))
	out, err := cmd.CombinedOutput()
	want := "4 " + *e.AccountHash + "\n" + covered + "\n"
	if err != nil || string(out) != want {
		t.Errorf("the program prints\n%s%v\nwant\n%s", out, err, want)
	}
}
