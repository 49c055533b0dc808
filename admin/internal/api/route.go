package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

// Route declares an operation of the API.
type Route struct {
	Method, Path string
	ID           string // operation id, kebab case
	Tag          string
	Summary      string
	Reach        Reach
	Reads        bool // a POST that changes nothing: it has a body because it asks much
	Forwards     bool // its handler only calls another route, which audits what it does or refuses

	Needs people.Permission   // that a caller needs who is no access token of the cluster; for OfAll, none is enough
	Own   people.Permission   // that is enough for the caller's own API keys; may be empty
	Owner bool                // a member may use it for their own keys without any role, since those keys outlast the role
	Mine  bool                // Own is also enough if the query's filter member names the caller; the handler must apply that filter
	Or    []people.Permission // that are enough together, at the same entities; may be empty
	At    string              // the entities at which it is needed; see permission.go
	AtTop bool                // the handler judges what an embedded view writes at its own top
	Keys  bool                // API keys may use it, too; its handler shows them only what is their own
	Backs bool                // backup tokens may use it, too
	Parts bool                // a list: its handler leaves out what the caller may not read

	BeginsEmpty bool // a PUT whose GET responds before the first write: its resource exists once it has a value

	Rest     bool  // the last parameter of the path may have slashes
	MaxBody  int64 // bytes; 0: maxBodyBytes
	verbatim bool  // the handler checks the body itself; register sets it

	Local bool // answered from this node's own knowledge, without the barrier
}

// Writes reports whether the route changes anything.
func (rt *Route) Writes() bool { return rt.Method != http.MethodGet && !rt.Reads }

// bodyLimit returns the most bytes of a request's body.
func (rt *Route) bodyLimit() int64 {
	if rt.Reach == OfNobody {
		return maxAnonymousBodyBytes
	}
	return cmp.Or(rt.MaxBody, maxBodyBytes)
}

// pattern returns what the router matches the route by.
func (rt *Route) pattern() string {
	if rt.Rest {
		return rt.Method + " " + strings.TrimSuffix(rt.Path, "}") + "...}"
	}
	return rt.Method + " " + rt.Path
}

// permission returns what the OpenAPI document says a caller needs. A route without a permission cannot be
// registered, so a new one fails every test until it has one.
func (rt *Route) permission() string {
	switch {
	case rt.Reach == OfAll:
		return "cluster"
	case rt.Reach == OfNobody:
		return "none"
	case rt.Needs != AnyMember && rt.Needs != people.PersonErase && !rt.Needs.Valid():
		panic(fmt.Sprintf("admin: route %s says nothing, or nothing known, of the permission that it needs: %q", rt.ID, rt.Needs))
	}
	return string(rt.Needs)
}

// Nothing is the input of a route that takes none.
type Nothing struct{}

// Response is a 200 with a body, and the log index at which it was read.
type Response[T any] struct {
	Index uint64 `header:"Bursar-Index" doc:"log index the response was read at"`
	Body  T
}

// Done is a 204 with the log index of the write.
type Done struct {
	Index uint64 `header:"Bursar-Index" doc:"log index of the write"`
}

// Handle registers f as the handler of rt; see register for what its input and output may have.
func Handle[I, O any](a *API, rt Route, f func(context.Context, *I) (*O, error)) {
	a.handle(rt, f)
}

// handle is the part of Handle that is compiled only once.
//
//go:noinline
func (a *API) handle(rt Route, handler any) {
	a.register(&rt, new(a.Operation(&rt)), handler)
}

// Operation begins the document's part of a route.
func (a *API) Operation(rt *Route) huma.Operation {
	op := huma.Operation{
		Method: rt.Method, Path: rt.Path, OperationID: rt.ID, Summary: rt.Summary, Tags: []string{rt.Tag},
		Security:   []map[string][]string{{"token": {}}},
		Responses:  a.problems(rt),
		Extensions: map[string]any{"x-permission": rt.permission()},
	}
	if rt.Reach == OfNobody {
		op.Security = withoutToken
	}
	if rt.Method == http.MethodPut {
		op.Parameters = append(op.Parameters, createOnlyParameter())
	}
	if !rt.Writes() {
		op.Parameters = append(op.Parameters, &huma.Param{
			Name: "consistency", In: "query",
			Description: "stale: read this node's replica without asking the leader; this works without a leader, and may be behind",
			Schema:      &huma.Schema{Type: huma.TypeString, Enum: []any{"linearizable", "stale"}},
		})
	}
	return op
}

// problems documents the errors of a route.
func (a *API) problems(rt *Route) map[string]*huma.Response {
	if !a.withResponses {
		return map[string]*huma.Response{}
	}
	statuses := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusTooManyRequests, http.StatusServiceUnavailable}
	if rt.Writes() {
		statuses = append(statuses, http.StatusConflict, http.StatusRequestEntityTooLarge)
	}
	if rt.Method == http.MethodPut {
		statuses = append(statuses, http.StatusPreconditionFailed)
	}
	slices.Sort(statuses)
	out := map[string]*huma.Response{}
	for _, s := range statuses {
		out[strconv.Itoa(s)] = &huma.Response{
			Description: http.StatusText(s),
			Content:     map[string]*huma.MediaType{ProblemContentType: {Schema: SchemaOf[client.Problem](a)}},
		}
	}
	return out
}
