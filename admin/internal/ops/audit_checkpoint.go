package ops

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/mod/sumdb/note"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	sealed "github.com/bursar-dev/bursar/fsm/vault"
)

// A chain of hashes proves nothing against somebody who can write all of it anew. So a tenant takes
// checkpoints: how long his trail is and how it ends, signed. A tenant who kept one notices later if an entry
// before it was changed. docs/audit.md has the form.

const signerField = "signer" // see Vault.Open

func (h *Handlers) checkpointRoutes() {
	handleText(h, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/audit/checkpoint", ID: "get-audit-checkpoint", Tag: "audit",
		Summary: "Get a signed checkpoint of an account's audit trail; store it elsewhere, and verify the trail against it later", Reach: api.OfAccount, Needs: "audit:read"},
		func(ctx context.Context, in *api.AccountInput) ([]byte, error) { return h.checkpoint(ctx, in.Account) })
	handleText(h, api.Route{Method: http.MethodGet, Path: "/v1/audit/key", ID: "get-audit-key", Tag: "audit",
		Summary: "The public key that verifies checkpoints of audit trails, the same on every node; needs no token", Reach: api.OfNobody, Local: true},
		func(ctx context.Context, _ *api.Nothing) ([]byte, error) {
			s, err := h.signer(ctx)
			if err != nil {
				return nil, err
			}
			return []byte(s.Verifier + "\n"), nil
		})
}

// handleText is handle for an answer that is a text and not JSON.
func handleText[I any](h *Handlers, rt api.Route, f func(context.Context, *I) ([]byte, error)) {
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{Description: http.StatusText(http.StatusOK), Content: map[string]*huma.MediaType{"text/plain": {}}}
	api.Register(h.API, &rt, op, func(ctx context.Context, in *I) (*api.Stream, error) {
		text, err := f(ctx, in)
		if err != nil {
			return nil, err
		}
		return api.NewStream(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			w.Write(text)
		}), nil
	})
}

// checkpoint signs the end of an account's trail. Its time is that of the last entry, so every node signs
// the same bytes.
func (h *Handlers) checkpoint(ctx context.Context, account string) ([]byte, error) {
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, account) }); err != nil {
		return nil, err
	}
	s, err := h.signer(ctx)
	if err != nil {
		return nil, err
	}
	if !h.Vault().HasMasterKey() {
		return nil, errNoSigner
	}
	private, err := h.Vault().Open(s.Sealed, "", signerField)
	if err != nil {
		return nil, err
	}
	signer, err := note.NewSigner(private)
	if err != nil {
		return nil, err
	}
	last, _, err := h.Machine().ListAccountAudit(fsm.AuditFilter{Account: account}, 0, 1)
	if err != nil {
		return nil, err
	}
	if len(last) == 0 { // making the account is its first entry
		return nil, fmt.Errorf("account %q has no audit trail", account)
	}
	e := &last[0]
	text := fmt.Sprintf("%s/audit/%s\n%d\n%s\n%s\n", signer.Name(), account, e.AccountSeq, hex.EncodeToString(e.AccountHash[:]), api.Moment(e.At).Format(time.RFC3339Nano))
	return note.Sign(&note.Note{Text: text}, signer)
}

var errNoSigner = api.StartedWithout("master-key-file",
	"This node has no master key, so it cannot sign checkpoints. Use a node that has one, or ask an operator to give it the key (--master-key-file).")

// signer returns the cluster's signer. The first call makes it.
func (h *Handlers) signer(ctx context.Context) (s *sealed.Signer, err error) {
	find := func(v *fsm.View) { s = sealed.SignerOf(v) }
	if h.Machine().View(find); s != nil {
		return s, nil
	}
	if err := h.Barrier(ctx); err != nil { // this node may be behind
		return nil, err
	}
	if h.Machine().View(find); s != nil {
		return s, nil
	}
	if !h.Vault().HasMasterKey() {
		return nil, errNoSigner
	}
	// The node makes the key, whoever happens to ask first.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), api.WriteWait)
	defer cancel()
	if err := h.makeSigner(api.AsActor(ctx, schema.Actor{Type: fsm.ActorNode, ID: h.NodeName(), Name: h.NodeName()})); err != nil &&
		!errors.Is(err, schema.ErrConflict) { // another node was first
		return nil, err
	}
	if err := h.Barrier(ctx); err != nil {
		return nil, err
	}
	if h.Machine().View(find); s == nil {
		return nil, errors.New("the cluster has no signer, though one was made")
	}
	return s, nil
}

func (h *Handlers) makeSigner(ctx context.Context) error {
	cluster := ""
	h.Machine().View(func(v *fsm.View) {
		set, _ := v.Settings()
		cluster = set.ClusterID
	})
	private, public, err := note.GenerateKey(rand.Reader, "bursar/"+cluster)
	if err != nil {
		return err
	}
	secret, err := h.Seal(ctx, private, "", signerField)
	if err != nil {
		return err
	}
	return h.Propose(ctx, sealed.PutSigner(sealed.Signer{Verifier: public, Sealed: secret}))
}
