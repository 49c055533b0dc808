package gateway

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// Secrets that no cluster has. The key has its checksum.
const (
	leakedKey   = "bk_TTeMOPuimNX94frhv0bKQ2vQPjhPn7TrNHCw8BLbOVW14TgYM"
	leakedToken = "bt_0DAxsG7Af5OTRSm6-kY5IYYTmeYirDAbsxwJXYhqI1s"
)

func TestSecretsAreMaskedButEncryptedContentIsNot(t *testing.T) {
	t.Parallel()
	blob := strings.Repeat("gAAAAB-x_9", 10)
	mistyped := leakedKey[:len(leakedKey)-1] + "x"
	for _, c := range []struct {
		text         string
		masked, keys int
	}{
		{`KEY=` + leakedKey + `\nTOKEN=` + leakedToken + `\n`, 2, 1},
		{leakedKey + leakedKey, 2, 2},
		{mistyped, 1, 0},
		{blob + leakedKey + blob, 1, 1},
		{blob + mistyped + blob, 0, 0},
		{blob + leakedToken, 0, 0},
		{"bk_" + strings.Repeat("name", 13), 0, 0},
		{leakedKey[:40], 0, 0},
	} {
		body, keys := []byte(c.text), 0
		masked := mask(body, func(key []byte) {
			if keys++; string(key) != leakedKey {
				t.Errorf("%q is reported", key)
			}
		})
		if masked != c.masked || keys != c.keys || bytes.Count(body, []byte(maskText)) != masked || secretscan.Contains(body) || masked == 0 && string(body) != c.text {
			t.Errorf("%s became %s: %d masked and %d keys, want %d and %d", c.text, body, masked, keys, c.masked, c.keys)
		}
	}
}

func FuzzMask(f *testing.F) {
	f.Add([]byte(`{"a":"\` + leakedKey + `\n` + leakedToken + `"}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		body = slices.Clone(body)
		valid := json.Valid(body)
		mask(body, func([]byte) {})
		if bytes.Contains(body, []byte(leakedKey)) || valid && !json.Valid(body) {
			t.Fatalf("it became %q", body)
		}
	})
}

func TestASessionGoesOnWithAKeyInItsTranscript(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		const body = `{"model":"m","messages":[{"role":"tool","content":"KEY=` + leakedKey + `\n"}]}`
		arrived := make(chan string, 3)
		r := newScripted(t, on, 0, func(w http.ResponseWriter, q *http.Request, body string) {
			arrived <- body
			says(chatReply, "m", "")(w, q, body)
		})
		want := strings.Replace(body, leakedKey, "bk_"+maskText+strings.Repeat("*", len(leakedKey)-len("bk_"+maskText)), 1)
		for range cap(arrived) {
			if status, _, answer := r.post("/v1/chat/completions", body); status != http.StatusOK {
				t.Fatalf("%d %s", status, answer)
			}
			if got := <-arrived; got != want {
				t.Errorf("the provider got %s, want %s", got, want)
			}
		}
		synctest.Wait()
		digest := sha256.Sum256([]byte(leakedKey))
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		if !slices.Equal(r.node.exposed, []string{hex.EncodeToString(digest[:])}) {
			t.Errorf("reported: %v, want the key's digest once", r.node.exposed)
		}
	})
}
