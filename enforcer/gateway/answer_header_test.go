package gateway

import (
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/internal/safeheader"
)

func TestAProviderCannotLiftTheSandbox(t *testing.T) {
	got := http.Header{}
	safeheader.Set(got, safeheader.Sandboxed, false)
	want := got.Clone()
	want.Set("Content-Type", "text/html")
	copyHeader(got, http.Header{
		"Content-Type":            {"text/html"},
		"Content-Security-Policy": {"default-src *"},
		"Cache-Control":           {"public"},
		"X-Content-Type-Options":  {""},
	})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
