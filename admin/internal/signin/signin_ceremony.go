package signin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A ceremony is a sign-in in two requests, with something between them that happens elsewhere: at an identity
// provider, or in a passkey. The browser carries it from one to the other in a cookie that only the cluster's
// nodes can read and write. So any node finishes it, and none remembers it.
type ceremony struct {
	ID     string          `json:"id"` // random; the state remembers its digest once it is over
	EndsAt int64           `json:"ends_at"`
	Data   json.RawMessage `json:"data"`
}

// The kinds of ceremonies, which are the ends of their cookies' names. One cannot be finished as another.
const (
	ceremonyPasskey = "-passkey" // signing in with one
	ceremonyNewKey  = "-new-passkey"
	ceremonyOIDC    = "-oidc"
)

const (
	ceremonyTTL      = 10 * time.Minute
	maxCeremonyBytes = 3 << 10 // browsers take cookies of 4 KiB
)

var errCeremony = api.Forbidden("This sign-in attempt is no longer valid. Start again, and finish in the same browser within 10 minutes.")

func ceremonyField(kind string) string { return "ceremony/" + kind }

// beginCeremony gives the browser a ceremony to carry.
func (h *Handlers) beginCeremony(ctx context.Context, kind string, data any) error {
	id, _ := api.NewSecret("")
	c := ceremony{ID: id, EndsAt: time.Now().Add(ceremonyTTL).UnixMilli()}
	var err error
	if c.Data, err = json.Marshal(data); err != nil {
		return err
	}
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	sealed, err := h.Seal(api.AsActor(ctx, schema.Actor{Type: "node", ID: h.NodeName()}), string(text), "", ceremonyField(kind))
	if err != nil {
		return err
	}
	api.BrowserOf(ctx).SetCookie(api.CookieSession+kind, base64.RawURLEncoding.EncodeToString(sealed), ceremonyTTL)
	return nil
}

// finishCeremony takes the ceremony from the browser and reads its data. Only the entry of the log that has
// it spends it.
func (h *Handlers) finishCeremony(b *api.Browser, kind string, data any) (*people.Ceremony, error) {
	value := b.Cookie(api.CookieSession + kind)
	b.SetCookie(api.CookieSession+kind, "", 0)
	return h.readCeremony(value, kind, data)
}

func (h *Handlers) readCeremony(value, kind string, data any) (*people.Ceremony, error) {
	sealed, err := base64.RawURLEncoding.DecodeString(value)
	if err != nil || len(sealed) == 0 || len(sealed) > maxCeremonyBytes || h.Vault() == nil {
		return nil, errCeremony
	}
	text, err := h.Vault().Open(sealed, "", ceremonyField(kind))
	if err != nil {
		return nil, errCeremony
	}
	var c ceremony
	if json.Unmarshal([]byte(text), &c) != nil || c.EndsAt <= api.Now() || json.Unmarshal(c.Data, data) != nil {
		return nil, errCeremony
	}
	return &people.Ceremony{Digest: api.TokenDigest(c.ID), EndsAt: c.EndsAt}, nil
}
