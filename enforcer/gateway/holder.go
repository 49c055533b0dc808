package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/origin"
)

const (
	maxHolderBody    = 26 << 10 // it may have a trusted token to exchange
	maxHolderText    = 1 << 10  // of a target and a user agent
	holderBodyWithin = 10 * time.Second
)

// holder serves a key's balance, its child keys, and logins. A node decides everything about them, so that gateways
// beside the nodes do what those in them do. Errors are problems, as on Bursar's other ports.
func (g *Gateway) holder(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(holderBodyWithin)) // only recorders cannot
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxHolderBody))
	if err != nil {
		writeProblem(w, http.StatusRequestEntityTooLarge, "too_large", fmt.Sprintf("The request body is incomplete or too large. Send at most %d bytes.", maxHolderBody))
		return
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // a write may wait for a node that has died
	cut := func(s string) string { return s[:min(len(s), maxHolderText)] }
	key, target := keyOf(r), r.URL.RequestURI()
	if isOAuth(r.URL.Path) {
		target = oauthTarget(r)
	}
	out, err := g.cluster.ForHolder(r.Context(), nodeapi.HolderRequest{
		Key: key[:min(len(key), client.MaxTrustedTokenBytes+1)], IP: origin.Addresses(r), Agent: cut(r.UserAgent()), Method: r.Method, Target: cut(target), Body: body,
	})
	switch {
	case err != nil:
		if r.Context().Err() == nil {
			g.log.Warn("a key's request could not be served", "error", err)
		}
		w.Header().Set("Retry-After", "1")
		writeProblem(w, http.StatusServiceUnavailable, "unavailable", "The gateway cannot reach the Bursar cluster. Retry the request.")
	default:
		maps.Copy(w.Header(), out.Header)
		w.WriteHeader(out.Status)
		_, _ = w.Write(out.Body) // the client may have gone
	}
}

func writeProblem(w http.ResponseWriter, status int, code, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(client.Problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Code: code, Detail: detail}) // as above
}
