package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm/people"
)

// rightGuesses is a cluster that remembers what was guessed right.
type rightGuesses struct {
	*fakeCluster
	keys map[guess.Key]bool
}

func (c rightGuesses) Guess(ctx context.Context, r guess.Request) (guess.Answer, error) {
	if r.Step == guess.Right {
		c.keys[r.Key] = true
	}
	return c.fakeCluster.Guess(ctx, r)
}

// A right guess forgives the wrong ones under its key. So two secrets must never share a key: whoever knows one
// could guess at the other without end.
func TestEachSecretHasItsOwnCountOfGuesses(t *testing.T) {
	f := newFront(t)
	shared := f.join("ada@acme.test")
	shared.must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, f.invite("eve@acme.test", "auditor", "acme"), goodPassword))
	config, right := f.config(), rightGuesses{f.cluster, map[guess.Key]bool{}}
	config.Cluster = right
	a := newAPI(config)
	err := errors.New("the guard has refused the browser")
	handle(a, route{method: "POST", path: "/guess", id: "guess", reach: ofAny, needs: anyMember}, func(ctx context.Context, _ *nothing) (*done, error) {
		ada, then := a.personByEmail("ada@acme.test"), func(*people.Person, people.Proof) error { return nil }
		err = errors.Join(
			a.prove(ctx, attempt{email: "ada@acme.test", password: goodPassword}, then),
			a.prove(ctx, attempt{email: "eve@acme.test", password: goodPassword}, then),
			a.checkOld(ctx, ada, goodPassword),
			a.guessCode(ctx, ada, "", &people.Proof{}),
		)
		return &done{}, nil
	})
	r := httptest.NewRequest("POST", f.nodes[0].URL+"/guess", nil)
	for _, c := range shared.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	a.Handler().ServeHTTP(httptest.NewRecorder(), r)
	if err != nil || len(right.keys) != 4 {
		t.Errorf("%d counts for two people's sign-ins in one browser, and a session's password and code; want 4: %v", len(right.keys), err)
	}
}
