package server

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/fsm/schema"
)

var bearer = []byte("bearer ")

var (
	errNarrowedRoot = newProblem(codeForbidden, "This root token is limited to some permissions of the control plane. Use a service token.")
	errNoGateway    = newProblem(codeForbidden, "A backend token cannot act as a gateway. Use a service token.")
)

// prefixGateway begins the paths that gateways use.
var prefixGateway = []byte("/v1/gateway/")

// admitGateway keeps a backend token from the paths of gateways, which have providers and the usage of any key. A client's
// Transport needs two of those paths to estimate a call.
func (s *server) admitGateway(h *fasthttp.RequestHeader, path []byte) *problem {
	if !bytes.HasPrefix(path, prefixGateway) || string(path) == pathQuotes || string(path) == pathFacts {
		return nil
	}
	t, p := s.token(h)
	if t.Role == schema.RoleBackend {
		return errNoGateway
	}
	return p
}

// token returns the token that a request presents, expired or not.
func (s *server) token(h *fasthttp.RequestHeader) (schema.Token, *problem) {
	header := h.Peek(fasthttp.HeaderAuthorization)
	if len(header) <= len(bearer) || !bytes.EqualFold(header[:len(bearer)], bearer) {
		return schema.Token{}, newProblem(codeNoToken, "The request has no token. Send a service token in the header Authorization, after the word Bearer.")
	}
	return s.tokenOf(header[len(bearer):])
}

// tokenOf returns the token with a secret, expired or not.
func (s *server) tokenOf(secret []byte) (schema.Token, *problem) {
	t, ok := s.e.Token(secret)
	if !ok {
		// A node that is behind may not know the token yet.
		if err := s.e.Ready(); err != nil {
			return schema.Token{}, problemOf(err, "")
		}
		return schema.Token{}, newProblem(codeNoToken, "The token is unknown. Check it, or create a new service token.")
	}
	return t, nil
}

// reach is what a token opens at the data plane.
type reach struct {
	// account is the account that the token covers, or empty if it covers all.
	account string
	// readsOnlyCustomers is true for a backend token.
	readsOnlyCustomers bool
}

// authenticate returns the reach of a request's token.
func (s *server) authenticate(h *fasthttp.RequestHeader, now int64) (reach, *problem) {
	t, p := s.token(h)
	if p != nil {
		return reach{}, p
	}
	return dataPlane(&t, now)
}

// authenticateSecret is authenticate of a token that does not stand in the Authorization header.
func (s *server) authenticateSecret(secret []byte, now int64) (reach, *problem) {
	t, p := s.tokenOf(secret)
	if p != nil {
		return reach{}, p
	}
	return dataPlane(&t, now)
}

// dataPlane returns a token's reach, if the data plane is open to the token.
func dataPlane(t *schema.Token, now int64) (reach, *problem) {
	if t.ExpiresAt != 0 && now >= t.ExpiresAt {
		return reach{}, newProblem(codeNoToken, "The token has expired. Create a new service token.")
	}
	if t.Role == schema.RoleRoot && t.IsNarrowed() {
		return reach{}, errNarrowedRoot
	}
	if t.Role != schema.RoleService && t.Role != schema.RoleBackend && t.Role != schema.RoleRoot {
		return reach{}, newProblem(codeForbidden, "A token with the role "+string(t.Role)+" cannot make this request. Use a service token.")
	}
	return reach{account: t.Account, readsOnlyCustomers: t.Role == schema.RoleBackend}, nil
}
