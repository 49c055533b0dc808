package admin

import (
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// reply is an answer, read.
type reply struct {
	status int
	header http.Header
	body   []byte
	json   map[string]any
}

// field returns the field that a 400 names first.
func (r reply) field() string {
	list, _ := r.json["errors"].([]any)
	if len(list) == 0 {
		return ""
	}
	return list[0].(map[string]any)["field"].(string)
}

// items returns the values of one field of a list's items.
func (r reply) items(field string) []string {
	list, _ := r.json["items"].([]any)
	out := []string{}
	for _, x := range list {
		out = append(out, fmt.Sprint(x.(map[string]any)[field]))
	}
	return out
}

// wantStatus fails a test unless a reply has a status.
func wantStatus(t *testing.T, what string, r reply, status int) {
	t.Helper()
	if r.status != status {
		t.Errorf("%s: %d %.200s, want %d", what, r.status, r.body, status)
	}
}

func decode(t *testing.T, r reply, into any) {
	t.Helper()
	if err := json.Unmarshal(r.body, into); err != nil {
		t.Fatalf("%s: %v", r.body, err)
	}
}

func decoded[T any](t *testing.T, body []byte) (out T) {
	t.Helper()
	if err := json.Unmarshal(body, &out); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return out
}

// sameJSON compares an answer with what is wanted of it.
func sameJSON(t *testing.T, got reply, want string) {
	t.Helper()
	var w any
	if err := json.Unmarshal([]byte(want), &w); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(w, without(any(got.json), "created_at", "updated_at", "id")); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// without removes what differs from run to run.
func without(v any, keys ...string) any {
	switch x := v.(type) {
	case map[string]any:
		for _, k := range keys {
			delete(x, k)
		}
		for _, e := range x {
			without(e, keys...)
		}
	case []any:
		for _, e := range x {
			without(e, keys...)
		}
	}
	return v
}

func mustJSON(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// collect reads a list to its end.
func collect[T any](t *testing.T, list iter.Seq2[T, error]) []T {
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

// fails makes a call that must be refused with a status.
func (p *plane) fails(status int, method, path string) {
	p.t.Helper()
	if r := p.call(p.root, method, path, ""); r.status != status {
		p.t.Errorf("%s %s: %d, want %d: %s", method, path, r.status, status, r.body)
	}
}
