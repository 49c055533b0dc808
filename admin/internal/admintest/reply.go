package admintest

import (
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Reply is an answer, read.
type Reply struct {
	Status int
	Header http.Header
	Body   []byte
	JSON   map[string]any
}

// Field returns the field that a 400 names first.
func (r Reply) Field() string {
	list, _ := r.JSON["errors"].([]any)
	if len(list) == 0 {
		return ""
	}
	return list[0].(map[string]any)["field"].(string)
}

// Items returns the values of one field of a list's items.
func (r Reply) Items(field string) []string {
	list, _ := r.JSON["items"].([]any)
	out := []string{}
	for _, x := range list {
		out = append(out, fmt.Sprint(x.(map[string]any)[field]))
	}
	return out
}

// WantStatus fails a test unless a reply has a status.
func WantStatus(t *testing.T, what string, r Reply, status int) {
	t.Helper()
	if r.Status != status {
		t.Errorf("%s: %d %.200s, want %d", what, r.Status, r.Body, status)
	}
}

// Decode reads the JSON of a reply.
func Decode(t *testing.T, r Reply, into any) {
	t.Helper()
	if err := json.Unmarshal(r.Body, into); err != nil {
		t.Fatalf("%s: %v", r.Body, err)
	}
}

// Decoded returns the value of a JSON body.
func Decoded[T any](t testing.TB, body []byte) (out T) {
	t.Helper()
	if err := json.Unmarshal(body, &out); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return out
}

// SameJSON compares an answer with what is wanted of it.
func SameJSON(t *testing.T, got Reply, want string) {
	t.Helper()
	var w any
	if err := json.Unmarshal([]byte(want), &w); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(w, Without(any(got.JSON), "created_at", "updated_at", "id")); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// Without removes what differs from run to run.
func Without(v any, keys ...string) any {
	switch x := v.(type) {
	case map[string]any:
		for _, k := range keys {
			delete(x, k)
		}
		for _, e := range x {
			Without(e, keys...)
		}
	case []any:
		for _, e := range x {
			Without(e, keys...)
		}
	}
	return v
}

// MustJSON returns a value as JSON.
func MustJSON(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Collect reads a list to its end.
func Collect[T any](t *testing.T, list iter.Seq2[T, error]) []T {
	t.Helper()
	var out []T
	for x, err := range list {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, x)
	}
	return out
}

// Fails makes a call that must be refused with a status.
func (p *Plane) Fails(status int, method, path string) {
	p.T.Helper()
	if r := p.Call(p.Root, method, path, ""); r.Status != status {
		p.T.Errorf("%s %s: %d, want %d: %s", method, path, r.Status, status, r.Body)
	}
}
