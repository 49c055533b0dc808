package gateway

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"strconv"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Invariant: each part of a batch is a call of its own, from its key's check to its ledger line, as if the client had
// sent it. So the ledger equals the provider's bill, whichever part fails.

// embedInParts answers a request for more embeddings than its model takes at once. The first part that fails ends it.
// After an error the client has got nothing yet.
func (g *Gateway) embedInParts(whole *call, e *provider.Endpoint, size int) error {
	memory := g.bodies.Lease(whole.who.Account, responsePatience)
	defer memory.Release()
	if err := memory.Grow(3 * whole.bodyBytes); err != nil { // the body, its index, and a part
		return err
	}
	texts, leastBytes := translate.BatchSize(whole.sent)
	if err := g.refuseUnjoinable(texts, leastBytes); err != nil {
		return err
	}
	var batch translate.Batch
	header, cost, priced := http.Header{}, int64(0), true
	for body := range translate.SplitBatch(whole.sent, size) {
		part := &heldResponse{header: http.Header{}, memory: memory}
		a, err := g.serveCall(&call{w: part, r: whole.r, sent: body, memory: memory.Another()}, e)
		if err != nil {
			return err
		}
		if rest := g.respondWith(part, whole.r, e, a); rest != nil {
			rest.rest(part)
		}
		switch {
		case part.err != nil:
			return part.err
		case part.status/100 != 2:
			part.sendTo(whole.w)
			return nil
		}
		if err := batch.Add(part.body); err != nil {
			return &badProviderError{message: "Bursar split this request into several, and cannot join their results: " + err.Error() + ". Send fewer texts in a request."}
		}
		if err := g.refuseUnjoinable(texts, batch.BytesPerVector()); err != nil { // before more parts are billed
			return err
		}
		dollars, err := strconv.ParseFloat(part.header.Get(client.HeaderCost), 64)
		cost, priced = cost+int64(math.Round(dollars*1e9)), priced && err == nil
		maps.Copy(header, part.header)
	}
	if header.Del(client.HeaderCost); priced {
		header.Set(client.HeaderCost, client.Dollars(cost))
	}
	(&heldResponse{header: header, status: http.StatusOK, body: batch.End()}).sendTo(whole.w)
	return nil
}

// refuseUnjoinable returns an error if so many vectors of that size can never be in an account's memory together.
func (g *Gateway) refuseUnjoinable(texts, vectorBytes int64) error {
	most := g.bodies.LargestLease() / (2 * vectorBytes) // as heldResponse counts them
	if texts <= most {
		return nil
	}
	return &provider.BodyError{Param: "input", TooLarge: true, Message: fmt.Sprintf(
		"The embeddings of %d texts do not fit into this gateway's memory. Send at most %d texts in a request.", texts, most)}
}

// heldResponse is an http.ResponseWriter that keeps the response in an account's memory.
type heldResponse struct {
	header http.Header
	status int
	body   []byte
	memory *bodies.Lease
	err    error
}

func (h *heldResponse) Header() http.Header    { return h.header }
func (h *heldResponse) WriteHeader(status int) { h.status = status }

func (h *heldResponse) Write(piece []byte) (int, error) {
	if h.err = h.memory.Grow(2 * int64(len(piece))); h.err != nil { // the joined response grows by doubling
		return 0, h.err
	}
	h.body = append(h.body, piece...)
	return len(piece), nil
}

func (h *heldResponse) sendTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), h.header)
	w.WriteHeader(h.status)
	_, _ = pieces{w, false}.Write(h.body) // the client may have left
}
