package enforcer

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// testSecret is the nth secret of a test, with its digest.
func testSecret(n byte) (secret string, digest [32]byte) {
	secret = access.NewSecret([32]byte{n})
	digest, _ = access.Digest([]byte(secret))
	return secret, digest
}

// makeKey is a command that makes a key with the nth secret.
func makeKey(account, entity, id string, n byte, budgets ...schema.Assignment) fsm.Body {
	secret, digest := testSecret(n)
	return access.Body(access.MakeKey{Seed: access.Seed{n}, Budgets: budgets, Key: access.Key{
		ID: id, Account: account, Entity: entity, Name: id, Hint: access.Hint(secret), Secrets: []access.Secret{{Digest: digest}},
	}})
}

func TestAKeyStandsForItsEntity(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	budget := schema.Assignment{
		Capability: schema.CapRequests, Limit: 2, Cadence: schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}
	n.commit(makeKey("acme", "alice", "key_1", 1, budget))
	n.commit(makeKey("other", "other", "key_2", 2))
	secret, _ := testSecret(1)
	foreign, _ := testSecret(2)
	for _, tc := range []struct{ name, token, body, want string }{
		{"alone", tokenAll, `{"key":"` + secret + `"}`, `{"allowed":true,"code":"ok","remaining":{"requests":2},"warnings":[],"index":I}`},
		{"beside entities", tokenAcme, `{"account":"acme","entities":["bob"],"key":"` + secret + `","usage":{"tokens":1}}`, `{"allowed":true,"code":"ok","remaining":{"tokens":1000},"warnings":[],"index":I}`},
		{"entities without an account", tokenAcme, `{"entities":["bob"],"key":"` + secret + `"}`, `{"allowed":true,"code":"ok","remaining":{"requests":2},"warnings":[],"index":I}`},
		{"explained", tokenAll, `{"key":"` + secret + `","usage":{"cached_tokens":1},"explain":true}`, `{"allowed":true,"code":"ungoverned","account":"acme","key":"key_1","remaining":{},"warnings":[],"chain":[],"index":I}`},
		{"over its own budget", tokenAll, `{"key":"` + secret + `","usage":{"requests":3}}`, `{"allowed":false,"code":"exceeds_limit",` +
			`"message":"Daily budget exceeded for key key_1: 0 requests of 2 requests used. This request needs 3 requests, which is more than the whole budget.",` +
			`"denied_by":{"entity":"key_1","name":"key_1","type":"key","capability":"requests","scope":[],` +
			`"cadence":{"every":"day","timezone":"UTC"},"limit":2,"used":0,"reserved":0,"requested":3,"resets_at":"T"},"index":I}`},
		{"of another account than is named", tokenAll, `{"account":"acme","entities":["alice"],"key":"` + foreign + `"}`, unknownKeyRefusal},
		{"of an account that the token does not cover", tokenAcme, `{"key":"` + foreign + `"}`, unknownKeyRefusal},
		{"of nobody", tokenAll, `{"key":"` + access.NewSecret([32]byte{9}) + `"}`, unknownKeyRefusal},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := n.do("POST", "/v1/check", tc.token, tc.body)
			if got := mask(a.text); a.status != 200 || got != tc.want {
				t.Errorf("%d %s, want %s", a.status, got, tc.want)
			}
		})
	}
}

func TestAKeyIsGoodAsLongAsItsStateSays(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	yes, no := true, false
	soon := time.Now().Add(time.Hour).UnixMilli()
	first, _ := testSecret(1)
	second, digest := testSecret(2)
	for _, step := range []struct {
		name   string
		change access.Command
		first  string // what a check with the first secret is answered
		second string
		byID   string // what one is that names the key's id
	}{
		{"new", nil, "ok", "key_unknown", "ok"},
		{"disabled", access.ChangeKey{Account: "acme", ID: "key_1", Disabled: &yes}, "key_disabled", "key_unknown", "key_disabled"},
		{"enabled", access.ChangeKey{Account: "acme", ID: "key_1", Disabled: &no}, "ok", "key_unknown", "ok"},
		{"expiring", access.ChangeKey{Account: "acme", ID: "key_1", ExpiresAt: &soon}, "ok", "key_unknown", "ok"},
		{"rotated with an overlap", access.RotateKey{Account: "acme", ID: "key_1", Digest: digest, Hint: "h", OverlapMS: 60_000}, "ok", "ok", "ok"},
		{"revoked", access.RevokeKey{Account: "acme", ID: "key_1"}, "key_revoked", "key_revoked", "key_revoked"},
	} {
		if step.change != nil {
			n.commit(access.Body(step.change))
		}
		for body, want := range map[string]string{
			`{"key":"` + first + `"}`: step.first, `{"key":"` + second + `"}`: step.second, `{"account":"acme","entities":["key_1"]}`: step.byID,
		} {
			if a := n.post("/v1/check", body); a.code() != want {
				t.Errorf("%s: %s, want %s", step.name, a.text, want)
			}
		}
	}
}

func TestASecretIsNoEntity(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	secret, _ := testSecret(1)
	if a := n.post("/v1/check", `{"account":"acme","entities":["`+secret+`"]}`); a.status != 400 || a.field() != "entities[0]" || strings.Contains(a.text, secret) {
		t.Errorf("a check: %d %s", a.status, a.text)
	}
	if a := n.post("/v1/ingest", `{"events":[{"id":"e1","account":"acme","entities":["alice","`+secret+`"]}]}`); !strings.Contains(a.text, `"code":"invalid_entities"`) || strings.Contains(a.text, secret) {
		t.Errorf("an event: %d %s", a.status, a.text)
	}
}

func TestUsageOfAKeyIsChargedToItWhateverBecameOfIt(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	n.commit(makeKey("other", "other", "key_2", 2))
	first, _ := testSecret(1)
	foreign, _ := testSecret(2)
	second, digest := testSecret(3)
	at := time.Now().UTC().Truncate(time.Hour).Format(time.RFC3339) // once: a repeat is the same event in the next hour, too
	event := func(token, id, rest string) response {
		return n.do("POST", "/v1/ingest", token, fmt.Sprintf(`{"events":[{"id":%q,"at":%q,%s}]}`, id, at, rest))
	}
	if a := event(tokenAcme, "e1", `"key":"`+first+`"`); a.json["accepted"] != 1.0 {
		t.Fatalf("%s", a.text)
	}
	n.commit(access.Body(access.RotateKey{Account: "acme", ID: "key_1", Digest: digest, Hint: "h"}))
	if a := event(tokenAcme, "e1", `"key":"`+second+`"`); a.json["duplicates"] != 1.0 {
		t.Errorf("the same event with the key's new secret: %s", a.text)
	}
	if a := event(tokenAcme, "e1", `"account":"acme","key":"key_1"`); a.json["duplicates"] != 1.0 {
		t.Errorf("the same event with the key's id: %s", a.text)
	}
	n.commit(access.Body(access.RevokeKey{Account: "acme", ID: "key_1"}))
	if a := event(tokenAcme, "e2", `"entities":["bob"],"key":"`+first+`"`); a.json["accepted"] != 1.0 {
		t.Errorf("usage of a revoked key: %s", a.text)
	}
	for _, wrong := range []string{`"key":"bk_x"`, `"account":"acme","key":"key_2"`, `"key":"` + foreign + `"`, `"account":"acme","key":"` + access.NewSecret([32]byte{9}) + `"`} {
		if a := event(tokenAcme, "e3", wrong); !strings.Contains(a.text, `"code":"key_unknown"`) || strings.Contains(a.text, "bk_x") {
			t.Errorf("%s: %s", wrong, a.text)
		}
	}
	lines, _, err := n.m.ListLedger(context.Background(), "acme", ledger.Filter{Key: "key_1"}, 0, 10)
	if err != nil || len(lines) != 2 {
		t.Fatalf("%d lines, %v", len(lines), err)
	}
	if got, want := fmt.Sprint(lines[1].Event.Chain, lines[0].Event.Chain, lines[1].Event.Unattributed), "[key_1 alice team acme] [key_1 alice team acme] false"; got != want {
		t.Errorf("chains %s, want %s", got, want)
	}
}
