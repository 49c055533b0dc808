package simulation

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/fsm/access"
)

// turnKeys makes API keys, shows them to nodes, and revokes them, while things go wrong. They go on being shown.
func (w *World) turnKeys() {
	d := newDice(w.seed, streamKeys)
	for n := 1; w.pause(w.c.slowly(d.wait(300*time.Millisecond, 1500*time.Millisecond))); n++ {
		id, secret := fmt.Sprintf("key_%d", n), access.NewSecret(sha256.Sum256([]byte{byte(n), byte(w.seed)}))
		digest, _ := access.Digest([]byte(secret))
		f := w.oracle.writes(id, valid)
		how := w.propose(d, access.Body(access.MakeKey{Key: access.Key{ID: id, Account: account, Entity: account, Name: id, Secrets: []access.Secret{{Digest: digest}}}}))
		w.oracle.wrote(f, how)
		if how != done {
			continue
		}
		w.showKey(d, id, secret)
		f = w.oracle.writes(id, revoked)
		w.oracle.wrote(f, w.propose(d, access.Body(access.RevokeKey{Account: account, ID: id})))
		w.showKey(d, id, secret)
	}
}

// showKey has every node decide a call of the key, and checks that none goes by what it was before.
func (w *World) showKey(d *dice, id, secret string) {
	for _, p := range w.up() {
		began := time.Now()
		a := p.post("/v1/check", rootToken, `{"key":"`+secret+`"}`)
		w.history.note(p.h.name, "check %s -> %d %s", id, a.status, a.body)
		if a.status != fasthttp.StatusOK {
			continue // it cannot decide, or its answer was lost
		}
		var got decision
		if err := a.into(&got); err != nil {
			w.oracle.fail("%s answered a check with %v", p.h.name, err)
			return
		}
		w.oracle.decides(p, began)
		w.oracle.keyed(p.h.name, id, got.Code, began)
	}
}

// keyed checks what a node said of a key.
func (o *oracle) keyed(at, id, code string, began time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stats.Codes["key "+code]++
	switch code {
	case "ok":
		if !o.may(id, valid, began) {
			o.staleLocked("%s accepted %s, which is revoked", at, id)
		}
	case "key_revoked":
		if !o.may(id, revoked, began) {
			o.staleLocked("%s says that %s is revoked, which it is not", at, id)
		}
	default:
		o.staleLocked("%s says %s of %s, which was made before", at, code, id)
	}
}
