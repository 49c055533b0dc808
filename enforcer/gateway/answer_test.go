package gateway

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// stuck is a client that reads nothing: a write ends when its deadline does, and without one never.
type stuck struct {
	*httptest.ResponseRecorder
	deadline time.Time
	endless  bool
}

func (s *stuck) SetWriteDeadline(t time.Time) error { s.deadline = t; return nil }

func (s *stuck) Write([]byte) (int, error) {
	s.endless = s.endless || s.deadline.IsZero()
	return 0, os.ErrDeadlineExceeded
}

func TestClientThatStopsReadingHasLeft(t *testing.T) {
	t.Parallel()
	w := &stuck{ResponseRecorder: httptest.NewRecorder()}
	answer := &http.Response{StatusCode: http.StatusOK, ContentLength: -1, Body: io.NopCloser(strings.NewReader("data: x"))}
	r := beginRelay(w, answer)
	r.finish = true
	for r.next(pieces{w, true}) {
	}
	if !r.left || w.endless {
		t.Errorf("left %t; a write without an end: %t", r.left, w.endless)
	}
	if !w.deadline.IsZero() {
		t.Error("a pause between two pieces ends the answer")
	}
}
