package server

import (
	"bytes"
	"context"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A gateway asks here as which key a trusted token acts. Each of its checks then presents the token and that
// key's id, and is refused if they no longer belong together; see nodeapi.Client.IdentifyToken.
const pathToken = "/v1/gateway/token"

// maxCredentialBytes bounds the key of a check, which may be a trusted token with the id of its key.
const maxCredentialBytes = client.MaxTrustedTokenBytes + 64

// cutToken splits the key of a check into a trusted token and the id of the key that it acts as.
func cutToken(credential []byte) (token, key []byte, ok bool) {
	if len(credential) == 0 || credential[0] != 'e' { // as a JSON object begins in base64, and no API key does
		return nil, nil, false
	}
	return bytes.Cut(credential, []byte("~"))
}

// isTooLong reports whether the key of a check is too long for an API key, and is no trusted token.
func isTooLong(credential []byte) bool {
	if len(credential) <= maxKeyBytes {
		return false
	}
	_, _, isToken := cutToken(credential)
	return !isToken
}

// Tokens verifies trusted tokens; see package admin/trusted.
type Tokens interface {
	Known(token []byte) *nodeapi.TokenIdentity
	Identify(ctx context.Context, token []byte, within string) (*nodeapi.TokenIdentity, error)
}

// WithTokens has a server accept trusted tokens.
func WithTokens(t Tokens) Option { return func(s *server) { s.tokens = t } }

func (s *server) identifyToken(r *request) *problem {
	if s.tokens == nil {
		return unknownPath()
	}
	var in struct {
		Token string `json:"token"`
	}
	if p := r.readJSON(&in); p != nil {
		return p
	}
	if err := s.e.Ready(); err != nil { // this node may not have heard of a trust, or of its end
		return s.problem(err, "")
	}
	id, err := s.tokens.Identify(context.Background(), []byte(in.Token), r.account)
	if err != nil {
		return s.problem(err, "")
	}
	return r.sendJSON(id)
}

// admitToken sets the key of a call that presents a trusted token, or fills d with its refusal. It leaves
// other calls to the enforcer.
func (s *server) admitToken(c *enforcer.Call, d *enforcer.Decision) (refused bool, err error) {
	token, key, ok := cutToken(c.Key)
	if c.TokenKey = nil; !ok || s.tokens == nil {
		return false, nil
	}
	if err := s.e.Ready(); err != nil {
		return false, err
	}
	id := s.tokens.Known(token)
	if id == nil || !actsAs(c, key, id) {
		if c.IsShared() { // the issuer's keys may have to be fetched
			return false, enforcer.ErrWouldWait
		}
		if id, err = s.tokens.Identify(context.Background(), token, c.Within); err != nil {
			return false, err
		}
	}
	switch d.Index = s.e.Index(); {
	case id.Code != client.CodeOK:
		d.Code, d.Detail = enforcer.Code(id.Code), id.Detail
	case !actsAs(c, key, id):
		d.Code, d.Detail = enforcer.CodeKeyUnknown, "the settings for its issuer have just changed. Retry the request"
	default:
		if c.TokenKey = key; len(c.Account) == 0 {
			c.Account = []byte(id.Account)
		}
		return false, nil
	}
	return true, nil
}

// actsAs reports whether a call has the account, the key and the subjects of its token.
func actsAs(c *enforcer.Call, key []byte, id *nodeapi.TokenIdentity) bool {
	if string(key) != id.Key || c.Within != "" && c.Within != id.Account || len(c.Account) > 0 && string(c.Account) != id.Account {
		return false
	}
	if c.ReserveTTL == 0 && len(c.Model) == 0 && len(c.Usage) == 1 && c.Usage[0].Amount == 0 && c.Explain {
		return true // it only asks whether the key is good
	}
	for name, value := range id.Subjects {
		isGateways := name == client.SubjectProvider || name == client.SubjectTool
		if !isGateways && schema.FoldedValue(name, string(c.Subjects.Get(name))) != schema.FoldedValue(name, value) {
			return false
		}
	}
	return true
}
