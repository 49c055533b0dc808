package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestAWriteSaysWhichFieldsItsProgramKnows(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("Bursar-Known-Version"))
	}))
	defer server.Close()
	for want, options := range map[int][]AdminOption{8: nil, 7: {WithKnownVersion(7)}} {
		admin, err := NewAdmin([]string{server.URL}, "bt_secret", options...)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := write[int](t.Context(), admin.Stale(), http.MethodPut, "/", repeatable, nil); got != want || err != nil {
			t.Errorf("the header is %d, want %d: %v", got, want, err)
		}
	}
	if _, err := NewAdmin([]string{server.URL}, "bt_secret", WithKnownVersion(0)); err == nil {
		t.Error("version 0 is accepted")
	}
}

// Only its empty value clears such a field, and omitempty would leave that out.
func TestFieldsAfterTheKnownVersionCanBeSentEmpty(t *testing.T) {
	tagged := regexp.MustCompile(`(?m)^.* since:"(\d+)"`)
	sendsEmpty := regexp.MustCompile(`^\s*\w+\s+(\*|(\[\]|map).*,omitzero")`)
	files, _ := filepath.Glob("admin*.go")
	for _, file := range files {
		source, _ := os.ReadFile(file)
		for _, field := range tagged.FindAllStringSubmatch(string(source), -1) {
			if strings.Contains(field[0], "CustomerManaged bool") { // released as a bool; its comment says how to clear it
				continue
			}
			if since, _ := strconv.Atoi(field[1]); since > defaultKnownVersion && !sendsEmpty.MatchString(field[0]) {
				t.Errorf("%s: use a pointer, or a list with omitzero: %s", file, field[0])
			}
		}
	}
}
