package access

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

const yearMS = 365 * 24 * 3_600_000

func TestNoChildKeyOrOverlapLastsLongerAfterAResetOfTheTime(t *testing.T) {
	r := newFamily(t, 1)
	r.must(Body(newKey("key_2", 2)))
	r.now += 10 * 60_000
	r.must(newChild(digest(1), 2, time.Hour))
	r.now += yearMS
	r.must(Body(RotateKey{Account: "acme", ID: "key_2", Digest: digest(3), OverlapMS: 5_000}))
	r.now = testStart
	r.must(fsm.ResetTime{})
	if earlier, ahead := r.opens(childDigest(1)), r.opens(childDigest(2)); !earlier || ahead {
		t.Errorf("the earlier child works: %t; the child from ahead: %t", earlier, ahead)
	}
	if !r.opens(digest(2)) {
		t.Error("the old secret has lost its overlap")
	}
	r.now += 5_000
	if old, present := r.opens(digest(2)), r.opens(digest(3)); old || !present {
		t.Errorf("after the overlap the old secret works: %t; the new one: %t", old, present)
	}
}

func TestALoginFromAheadEndsWithAResetOfTheTime(t *testing.T) {
	r := newEvesSignIn(t)
	r.logIn(1)
	r.now += 10 * 60_000
	r.logIn(2)
	r.now -= 10 * 60_000
	r.must(fsm.ResetTime{})
	for n, want := range map[byte]bool{1: true, 2: false} {
		if works := r.state().LoginByRefresh(loginTokens(n).Refresh, r.now) != nil; works != want {
			t.Errorf("login %d works: %t, want %t", n, works, want)
		}
	}
}
