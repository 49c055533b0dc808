package client

import (
	"net/http"

	"github.com/bursar-dev/bursar/internal/modelcall/resend"
)

// exchange sends the request, and again while the provider rejects one of its edits. Package resend has the rules.
func (g *Governed) exchange(base http.RoundTripper, out *http.Request, model string) (*http.Response, error) {
	edits := g.t.edits.Begin(&g.meter, resend.Route{
		Address:    out.URL.Host + out.URL.Path,
		LimitField: g.route.LimitField,
		SendsOnce:  g.route.SendsOnce,
		Key:        g.asked.KeyID,
		HasSpare:   g.spare,
	})
	for {
		resp, err := g.deliver(base, out, edits.Body(model)...)
		if err != nil {
			return nil, err
		}
		if resp.StatusCode/100 == 2 {
			edits.Remember()
			return resp, nil
		}
		rejection := errorResponse(resp, vendorOf(&g.route, g.request.Endpoint, out))
		if edits.MayCause(resp.StatusCode) { // the body may be slow, and must not be awaited during the turn
			head := rejection.Body()
			rejection.Body = func() []byte { return head }
		}
		g.lock()
		next := edits.After(rejection)
		g.unlock()
		switch next {
		case resend.GiveUp:
			return resp, nil
		case resend.ClientRetries: // OpenAI's and Anthropic's SDKs then send the call again, whatever the status
			resp.Header.Set("X-Should-Retry", "true")
			return resp, nil
		}
		resp.Body.Close()
	}
}
