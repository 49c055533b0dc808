package signin

import (
	"fmt"
	"io"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/internal/mail"
)

func TestResetRequestsAreLimitedByAddressAndByNode(t *testing.T) {
	a := newHandlers(admintest.NewPlane(t).Config())
	requests := make(chan struct{}, maxResetRequests)
	taken := func(email func(int) string) (n int) {
		for i := range 2 * maxResetRequests {
			if a.countReset(t.Context(), requests, guess.KeyOf("reset-from", fmt.Sprint(i)), guess.KeyOf("reset", email(i))) == nil {
				n++
			}
		}
		return n
	}
	if n := taken(func(int) string { return "ada" }); n != guess.Free {
		t.Errorf("%d requests for one address were taken, want %d", n, guess.Free)
	}
	if n := taken(func(i int) string { return fmt.Sprint(i) }); n == 0 || n > maxResetRequests {
		t.Errorf("the node took %d requests at once, want at most %d", n, maxResetRequests)
	}
}

func TestAResetLinkExpires(t *testing.T) {
	f := admintest.NewFront(t, func(o *api.Outside) { o.Mail = mail.Printer(io.Discard) })
	f.Join("ada@acme.test")
	a := newHandlers(f.Configs[0])
	p := a.personByEmail("ada@acme.test")
	for ends, works := range map[int64]bool{api.Now() - 1: false, api.Now() + 600_000: true} {
		secret, err := a.sealTicket(t.Context(), resetTicket{p.ID, p.Epoch, ends, p.Email})
		if err != nil || (a.ticketHolder(secret) != nil) != works {
			t.Errorf("a link that should work: %t; %v", works, err)
		}
	}
}
