package doctor

import (
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAURLIsExposedUntilItIsRotated(t *testing.T) {
	const (
		whole   = "https://a.example/hook?sig=1"
		mask    = "https://a.example/…"
		slack   = "https://hooks.slack.com/services/T/B/…"
		discord = "https://chat.example/hooks/1/TOKEN/…"
		rotated = mask + `","url_changed":true,"":"`
	)
	for _, c := range []struct {
		inUse string
		trail []string
		want  bool
	}{
		{whole, []string{whole, mask}, true},
		{whole, []string{whole, rotated, rotated}, true},
		{whole + "2", []string{whole, rotated}, false},
		{whole, []string{mask}, false},
		{mask, []string{whole, mask}, true},
		{mask, []string{whole, rotated}, false},
		{slack, []string{slack}, false},
		{discord, []string{discord}, true},
		{"https://a.example/", []string{"https://a.example/"}, false},
	} {
		trail := func(yield func(client.AuditEntry, error) bool) {
			e := client.AuditEntry{Account: new("acme")}
			for _, address := range c.trail {
				e.From = e.To
				e.To = []byte(`{"id":"x","url":"` + address + `"}`)
				yield(e, nil)
			}
		}
		ids, err := exposedURLs("acme", map[string]string{"x": c.inUse}, trail)
		if got := len(ids) > 0; got != c.want || err != nil {
			t.Errorf("%s after %q is exposed: %t, want %t (%v)", c.inUse, c.trail, got, c.want, err)
		}
	}
}
