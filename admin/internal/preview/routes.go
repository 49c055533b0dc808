package preview

import (
	"net/http"
	"strconv"
	"sync"

	"github.com/bursar-dev/bursar/admin/internal/api"
)

const (
	maxPreviews     = 2       // in progress on a node; further ones wait
	maxRequestBytes = 8 << 20 // a bulk write with those that it assumes, or a whole public price map
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	sandboxes chan func() *api.API // those not in use; each is made at its first use
}

// New returns the handlers. They serve nothing before Register. newSandbox calls api.API.NewSandbox.
func New(a *api.API, newSandbox func() *api.API) *Handlers {
	h := &Handlers{API: a, sandboxes: make(chan func() *api.API, maxPreviews)}
	for range maxPreviews {
		h.sandboxes <- sync.OnceValue(newSandbox)
	}
	return h
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	rt := &api.Route{Method: http.MethodPost, Path: "/v1/preview", ID: "preview-write", Tag: "changes", Reads: true, MaxBody: maxRequestBytes,
		Summary: "Preview a change without making it. The preview needs the same permissions as the real change, and returns the same errors", Reach: api.OfAny, Needs: api.AnyMember}
	op, ofWrite := h.Operation(rt), h.Operation(&api.Route{Method: http.MethodPut, Reach: api.OfAll})
	for _, status := range []int{http.StatusConflict, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge} {
		if response := ofWrite.Responses[strconv.Itoa(status)]; response != nil {
			op.Responses[strconv.Itoa(status)] = response
		}
	}
	api.Register(h.API, rt, op, h.preview)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/edit", ID: "edit-resource", Tag: "changes", Forwards: true,
		Summary: "Make a PUT that changes only some fields, and undoes no other write; it needs the permissions to read and to write the resource", Reach: api.OfAny, Needs: api.AnyMember}, h.edit)
}
