package lifecycle

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// Wherever the first start is cut short, the second completes the company that the first has begun.
func TestDevCompletesItsCompanyOnceAfterAKill(t *testing.T) {
	t.Parallel()
	testclock.SameDay(time.Minute)
	dir, port, ctx := e2e.DataDir(t), e2e.FreeDevPorts(t), t.Context()
	want := company.New("acme", time.Now().UTC().Truncate(24*time.Hour), company.Size{People: 4, Calls: 400})
	first := e2e.LaunchDev(t, dir, port, 1, "--people", "4", "--calls", "400")
	_, token := e2e.PastedLines(first.Stdout.String())
	root, err := client.NewAdmin([]string{"http://" + e2e.Loopback(port+e2e.DevAdminOffset)}, token)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	generated := func() (members []client.Member) {
		for m := range root.Members(ctx, "acme") {
			if strings.HasSuffix(m.Email, "@"+company.Domain) {
				members = append(members, m)
			}
		}
		return members
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if len(generated()) < 2 {
			return errors.New("the second person is not invited yet")
		}
		return nil
	})
	first.Stop(syscall.SIGKILL, e2e.DevStopTimeout)

	second := e2e.StartDev(t, dir, port, 1, "--people", "9")
	if strings.Contains(second.Stdout.String(), "Mail to") {
		t.Errorf("it prints the invitations:\n%s", second.Stdout)
	}
	members := generated()
	if len(members) != len(want.People) {
		t.Errorf("%d members, want %d", len(members), len(want.People))
	}
	for _, m := range members {
		if m.Status != "active" || m.ActiveKeys != 1 {
			t.Errorf("%s is %s with %d keys, want active with one", m.Email, m.Status, m.ActiveKeys)
		}
	}
	newest := want.Since.AddDate(0, 0, -30)
	lines, err := client.Collect(root.Ledger(ctx, "acme", client.LedgerFilter{Entity: want.Teams[0].ID}))
	lines = slices.DeleteFunc(lines, func(l client.LedgerLine) bool { return l.Kind == "bill" }) // these are no calls
	if err != nil || len(lines) == 0 {
		t.Fatalf("%d lines: %v", len(lines), err)
	}
	if first, last := lines[len(lines)-1].At, lines[0].At; first.Before(newest) || !last.Before(newest) {
		t.Errorf("a call of %v was recorded first, and one of %v last; want the newest days first", first, last)
	}
	var sent, recorded int64
	for _, e := range want.Events(nil, want.Begin(), want.Since) {
		sent += e.Usage["input_tokens"]
	}
	for sum, err := range root.Usage(ctx, "acme", client.UsageFilter{Entity: want.Teams[0].ID, From: want.Begin(), To: want.Since}) {
		if err != nil {
			t.Fatal(err)
		}
		recorded += sum.Usage["input_tokens"]
	}
	if recorded != sent {
		t.Errorf("the ledger has %d input tokens of the only team, want %d", recorded, sent)
	}
}
