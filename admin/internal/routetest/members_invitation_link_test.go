package routetest

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func TestAnInviterIsToldThatTheEarlierLinkEnds(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for i, role := range []string{"auditor", "owner"} {
		reply := p.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"`+role+`","entity":"acme"}]}`)
		invited := admintest.Decoded[client.Member](t, reply.Body)
		if got, want := invited.Invitation.ReplacesLink, i > 0; got != want {
			t.Errorf("invitation %d has replaces_link %v, want %v", i+1, got, want)
		}
	}
}
