package signin

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm/people"
)

// rightGuesses is a cluster that remembers what was guessed right.
type rightGuesses struct {
	*admintest.FakeCluster
	keys map[guess.Key]bool
}

func (c rightGuesses) Guess(ctx context.Context, r guess.Request) (guess.Answer, error) {
	if r.Step == guess.Right {
		c.keys[r.Key] = true
	}
	return c.FakeCluster.Guess(ctx, r)
}

// A right guess forgives the wrong ones under its key. So two secrets must never share a key: whoever knows one
// could guess at the other without end.
func TestEachSecretHasItsOwnCountOfGuesses(t *testing.T) {
	f := admintest.NewFront(t)
	shared := f.Join("ada@acme.test")
	shared.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, f.Invite("eve@acme.test", "auditor", "acme"), admintest.GoodPassword))
	config, right := f.Config(), rightGuesses{f.Cluster, map[guess.Key]bool{}}
	config.Cluster = right
	a := newHandlers(config)
	err := errors.New("the guard has refused the browser")
	api.Handle(a.API, api.Route{Method: "POST", Path: "/guess", ID: "guess", Reach: api.OfAny, Needs: api.AnyMember}, func(ctx context.Context, _ *api.Nothing) (*api.Done, error) {
		ada, then := a.personByEmail("ada@acme.test"), func(*people.Person, people.Proof) error { return nil }
		err = errors.Join(
			a.prove(ctx, attempt{email: "ada@acme.test", password: admintest.GoodPassword}, then),
			a.prove(ctx, attempt{email: "eve@acme.test", password: admintest.GoodPassword}, then),
			a.checkOld(ctx, ada, admintest.GoodPassword),
			a.guessCode(ctx, ada, "", &people.Proof{}),
		)
		return &api.Done{}, nil
	})
	r := httptest.NewRequest("POST", f.Nodes[0].URL+"/guess", nil)
	for _, c := range shared.Jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	a.Handler().ServeHTTP(httptest.NewRecorder(), r)
	if err != nil || len(right.keys) != 4 {
		t.Errorf("%d counts for two people's sign-ins in one browser, and a session's password and code; want 4: %v", len(right.keys), err)
	}
}
