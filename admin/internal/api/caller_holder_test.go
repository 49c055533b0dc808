package api_test

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

func TestATokenManagesOnlyTheChildKeysThatItHasMade(t *testing.T) {
	w := admintest.NewWalk(t)
	made := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"search"}`).JSON
	top, ask := made["id"].(string), w.Holders(t)
	ofKey := admintest.Decoded[client.ChildKey](t, ask(made["secret"].(string), "POST", "keys", "").Body)
	mine, other := api.NewVerifiedToken("one", nil), api.NewVerifiedToken("another", nil)
	secrets := map[string]string{}
	for id, token := range map[string]*api.VerifiedToken{"key_mine": mine, "key_other": other} {
		secret, digest := api.NewKeySecret()
		secrets[id] = secret
		w.Apply(access.Body(access.MakeChild{ID: id, Name: id, Digest: digest, Trusted: &access.TrustedParent{
			Account: "acme", Key: top, Until: time.Now().Add(time.Hour).UnixMilli(), Token: token.Fingerprint(),
		}}))
	}
	grandchild := admintest.Decoded[client.ChildKey](t, ask(secrets["key_mine"], "POST", "keys", "").Body)
	w.Machine.View(func(v *fsm.View) {
		byKey := api.KeyAs(v, access.Of(v).Key("acme", top))
		byToken := byKey.WithTrustedToken(mine)
		for id, want := range map[string]bool{"key_mine": true, grandchild.ID: true, "key_other": false, ofKey.ID: false} {
			if k := access.Of(v).Key("acme", id); byToken.Manages(v, k) != want || !byKey.Manages(v, k) {
				t.Errorf("%s: the token manages it: %t, want %t; the key: %t", id, byToken.Manages(v, k), want, byKey.Manages(v, k))
			}
		}
	})
}
