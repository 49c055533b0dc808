package guarantees

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// visitor is a member's browser at a cluster.
type visitor struct {
	c       *e2e.Cluster
	cookies []*http.Cookie
}

// ask makes a request at a node and returns the status. It repeats a request that no node can answer, as
// between two leaders.
func (p *visitor) ask(i int, method, path, body string) int {
	p.c.T.Helper()
	status := 0
	e2e.Eventually(p.c.T, e2e.ReadyWithin, func() error {
		r, err := http.NewRequestWithContext(p.c.T.Context(), method, "http://"+p.c.Nodes[i].Admin+path, strings.NewReader(body))
		if err != nil {
			return err
		}
		for _, cookie := range p.cookies {
			r.AddCookie(cookie)
		}
		res, err := p.c.HTTP.Do(r)
		if err != nil {
			return err
		}
		res.Body.Close()
		if status = res.StatusCode; status == http.StatusServiceUnavailable {
			return context.DeadlineExceeded
		}
		if len(res.Cookies()) > 0 {
			p.cookies = res.Cookies()
		}
		return nil
	})
	return status
}

// A role is taken from a member, or he is suspended, on one node. The others are asked the moment the call
// returns, again and again, while callers keep every node busy and leaders are killed. None may let him in
// once. BURSAR_LONG=1: a thousand times.
func TestWhatIsTakenFromAMemberIsGoneEverywhereWhenTheCallReturns(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	const password = "correct horse battery staple"
	times, kills := suite.Size(20, 60), 2
	if e2e.Long() {
		times, kills = 1000, 10
	}
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team", 1<<40)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	admins := make([]*client.Admin, len(c.Nodes))
	for i, node := range c.Nodes {
		a, err := client.NewAdmin([]string{"http://" + node.Admin}, c.Token)
		must(err)
		defer a.Close()
		admins[i] = a
	}
	auditor := []client.HeldRole{{Role: "auditor", Entity: e2e.Account}}
	m, err := admins[0].InviteMember(t.Context(), e2e.Account, client.Member{Email: "ada@acme.test", Roles: auditor})
	must(err)
	ada := &visitor{c: c}
	_, secret, _ := strings.Cut(m.Invitation.Link, "#/invitation/")
	if got := ada.ask(1, "POST", "/v1/invitations/accept", `{"token":"`+secret+`","password":"`+password+`"}`); got != http.StatusOK {
		t.Fatalf("accepting the invitation: %d", got)
	}

	ctx, stop := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	var load, stale atomic.Int64
	for i := range 6 {
		busy.Go(func() {
			for ctx.Err() == nil {
				if _, _, err := c.Do(ctx, http.MethodPost, "http://"+c.Nodes[i%3].HTTP+"/v1/check", client.CheckRequest{Account: e2e.Account, Entities: []string{"team-user"}, ReserveTTLMS: 1000}); err == nil {
					load.Add(1)
				} else {
					time.Sleep(time.Millisecond) // the node is down
				}
				pauseBetweenChecks()
			}
		})
	}
	defer busy.Wait()
	defer stop()

	expect := func(n int, what string, dead, want int) {
		t.Helper()
		for i := range c.Nodes {
			if i == dead {
				continue
			}
			if got := ada.ask(i, "GET", "/v1/accounts/"+e2e.Account+"/keys", ""); got != want {
				stale.Add(1)
				t.Errorf("%d: after %s, node %d answers %d, want %d", n, what, i+1, got, want)
			}
		}
	}
	for n := range times {
		a, dead := admins[n%3], -1
		killing := n%(times/kills) == times/kills/2
		if killing {
			dead = c.Leader()
			a = admins[(dead+1)%3]
		}
		if n%10 == 9 {
			_, err := a.SuspendMember(t.Context(), e2e.Account, m.ID)
			must(err)
			expect(n, "a suspension", -1, http.StatusUnauthorized)
			_, err = a.ResumeMember(t.Context(), e2e.Account, m.ID)
			must(err)
			expect(n, "his return, with the old session", -1, http.StatusUnauthorized)
			if got := ada.ask(n%3, "POST", "/v1/session", `{"email":"ada@acme.test","password":"`+password+`"}`); got != http.StatusOK {
				t.Fatalf("%d: signing in again: %d", n, got)
			}
			expect(n, "signing in again", -1, http.StatusOK)
			continue
		}
		_, err := a.PutMemberRoles(t.Context(), e2e.Account, m.ID, nil)
		must(err)
		if killing {
			c.Nodes[dead].Kill()
		}
		expect(n, "taking his role", dead, http.StatusForbidden)
		if killing {
			c.Start(dead)
			c.WaitReady(dead)
			expect(n, "the return of a node", -1, http.StatusForbidden)
		}
		_, err = a.PutMemberRoles(t.Context(), e2e.Account, m.ID, auditor)
		must(err)
		expect(n, "giving it back", -1, http.StatusOK)
	}
	t.Logf("%d changes, %d killed leaders, %d stale answers, %d checks meanwhile", times, kills, stale.Load(), load.Load())
}
