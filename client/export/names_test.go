package export

import (
	"context"
	"log/slog"
	"maps"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestASinkWithoutContentGetsNoNameThatHasAPseudonym(t *testing.T) {
	x := New(nil, slog.New(slog.DiscardHandler), nil)
	defer x.Close(t.Context())
	x.Pseudonymized = func(_ context.Context, account string) ([]string, error) {
		if account == "unanswered" {
			return nil, client.ErrUnavailable
		}
		return map[string][]string{"people": {"end_user", "member"}, "patients": {"patient"}}[account], nil
	}
	all := client.Subjects{"end_user": "bo@x.test", "patient": "17"}
	for _, c := range []struct {
		account  string
		content  bool
		member   string
		subjects client.Subjects
	}{
		{"people", false, "", client.Subjects{"patient": "17"}},
		{"patients", false, "ada@x.test", client.Subjects{"end_user": "bo@x.test"}},
		{"unanswered", false, "", nil},
		{"plain", false, "ada@x.test", maps.Clone(all)},
		{"people", true, "ada@x.test", maps.Clone(all)},
	} {
		other := &queued{Account: "plain", Member: "cy@x.test"}
		r := &queued{Account: c.account, Member: "ada@x.test", Subjects: all}
		x.withholdNames(&Sink{Content: c.content}, []*queued{other, r})
		if r.Member != c.member || !maps.Equal(r.Subjects, c.subjects) || other.Member == "" {
			t.Errorf("%+v: the sink gets %q and %v, and %q of another account", c, r.Member, r.Subjects, other.Member)
		}
	}
}
