package api

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestATokenManagesOnlyTheChildKeysThatItHasMade(t *testing.T) {
	m, err := fsm.Open(t.TempDir(), fsm.Options{Logger: slog.New(slog.DiscardHandler), Modules: modules.All()})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	apply := func(body fsm.Body) {
		t.Helper()
		index, _ := m.Applied()
		data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint(index), At: Now(), Leader: 1, Actor: schema.Actor{Type: fsm.ActorNode, ID: "n1"}, Body: body})
		if err != nil {
			t.Fatal(err)
		}
		if out, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: 1, Data: data}}); err != nil || out[0].Err != nil {
			t.Fatalf("%T: %+v, %v", body, out, err)
		}
	}
	apply(fsm.Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	apply(fsm.PutAccount{ID: "acme"})
	const top = "key_top"
	apply(access.Body(access.MakeKey{Key: access.Key{ID: top, Account: "acme", Entity: "acme", Name: "ci", Secrets: []access.Secret{{Digest: TokenDigest(top)}}}}))
	mine, other := newVerifiedToken("one", nil), newVerifiedToken("another", nil)
	for id, token := range map[string]*VerifiedToken{"key_mine": mine, "key_other": other} {
		apply(access.Body(access.MakeChild{ID: id, Name: id, Digest: TokenDigest(id), Trusted: &access.TrustedParent{
			Account: "acme", Key: top, Until: time.Now().Add(time.Hour).UnixMilli(), Token: token.fingerprint,
		}}))
	}
	for id, parent := range map[string]string{"key_of_key": top, "key_grandchild": "key_mine"} {
		apply(access.Body(access.MakeChild{ID: id, Name: id, Digest: TokenDigest(id), Parent: TokenDigest(parent)}))
	}
	m.View(func(v *fsm.View) {
		byKey := keyAs(v, access.Of(v).Key("acme", top))
		byToken := byKey
		byToken.trusted = mine
		for id, want := range map[string]bool{"key_mine": true, "key_grandchild": true, "key_other": false, "key_of_key": false} {
			if k := access.Of(v).Key("acme", id); byToken.Manages(v, k) != want || !byKey.Manages(v, k) {
				t.Errorf("%s: the token manages it: %t, want %t; the key: %t", id, byToken.Manages(v, k), want, byKey.Manages(v, k))
			}
		}
	})
}
