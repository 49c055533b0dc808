package gateway

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Invariant: a provider that accounts share gets the id of a stored object only from the account that made
// it, or that the operator has given it to. There is one exception: an id that is replayed with its content
// passes unless another account is known to have it, because most such ids were never stored.
//
// An account's own provider has only that account's objects, so any id may go there. No provider gets an id that a
// policy confines to another project.

// noObjectError refuses a request for an object. It reads the same whether or not another account has the object.
type noObjectError struct{ param, message string }

func (m *noObjectError) Error() string { return m.message }

// objectsArePrivate follows every refusal for an object, so it reveals nothing of this one.
const objectsArePrivate = " A key can use only the files and other stored objects of its own project, unless an owner allows more in a policy."

func notFound(ref provider.Reference) error {
	switch {
	case ref.Kind == provider.ObjectResponse && ref.Param != "":
		return &noObjectError{ref.Param, "Previous response with id '" + ref.ID + "' not found." + objectsArePrivate}
	case ref.Kind == provider.ObjectResponse:
		return &noObjectError{"", "Response with id '" + ref.ID + "' not found." + objectsArePrivate}
	case ref.Param == "" || ref.Kind == provider.ObjectConversation:
		return &noObjectError{ref.Param, "No " + string(ref.Kind) + " with id '" + ref.ID + "' was found." + objectsArePrivate}
	}
	const most = 256 // bytes of the id
	return &noObjectError{ref.Param, "'" + ref.ID[:min(len(ref.ID), most)] + "' in " + ref.Param + " was not found. When several accounts share a provider, each can use only the files and other objects that it has " +
		"created through the gateway. To use one that was created elsewhere, give the account its own provider, or ask the operator to allow that ID with --gateway-objects." + objectsArePrivate}
}

// place returns the providers that a call may go to, in the order in which they are tried. It sets request.Past.
func (g *Gateway) place(r *http.Request, request *provider.Request, who owner, to []route) ([]route, error) {
	account := who.account
	refs, err := request.References()
	if err != nil {
		return nil, err
	}
	spreadByConversation(to, account, r, request)
	markFirstChoice(to)
	routing.PausedLast(g.health, to, route.target, account, attempt.Request{})
	if request.Previous != "" {
		ref := previousOf(request)
		before, err := g.responses.of(r.Context(), who, ref)
		if err != nil {
			return nil, err
		}
		if before == nil {
			return nil, notFound(ref)
		}
		if to, err = onlyAt(to, before, ref, "is not configured for the model "+request.Model); err != nil {
			return nil, err
		}
		request.Past = before.Tokens
	}
	return g.locate(r.Context(), who, refs, to)
}

// markFirstChoice marks the first of some routes, before pauses change their order.
func markFirstChoice(to []route) {
	for i := range to {
		to[i].isFirstChoice = i == 0
	}
}

// previousOf returns the response or the conversation that a request continues.
func previousOf(request *provider.Request) provider.Reference {
	ref := provider.Reference{Kind: provider.ObjectResponse, ID: request.Previous, Param: request.PreviousParam}
	if ref.Param == "conversation" {
		ref.Kind = provider.ObjectConversation
	}
	return ref
}

func onlyReplayed(refs []provider.Reference) bool {
	return !slices.ContainsFunc(refs, func(ref provider.Reference) bool { return !ref.Replayed })
}

func (r route) rank() routing.Rank {
	return routing.Rank{Provider: r.ID, Own: r.Own, Priority: r.Priority, Weight: r.Weight}
}

// onlyAt narrows the providers down to the one that has an object. otherwise says why it may not be among them.
func onlyAt(to []route, object *nodeapi.StoredResponse, ref provider.Reference, otherwise string) ([]route, error) {
	if i := slices.IndexFunc(to, func(t route) bool { return t.is(object.Provider, object.Scope) }); i >= 0 {
		return to[i : i+1], nil
	}
	return nil, &noProviderError{ref.Param, "'" + ref.ID + "' is stored at a provider that " + otherwise + ". Use a model of that provider, or send the content itself."}
}

// locate returns those of the providers that may get a request with these references.
func (g *Gateway) locate(ctx context.Context, who owner, refs []provider.Reference, to []route) (left []route, refusal error) {
	if len(refs) == 0 {
		return to, nil
	}
	_, err := g.responses.await(ctx, who, refs, func(k *known) bool {
		left, refusal = g.narrow(k, who.account, refs, to)
		return refusal == nil
	})
	if errors.Is(err, client.ErrUnavailable) && onlyReplayed(refs) {
		return to, nil // a transcript needs no stored object, so the call's check decides whether it goes on
	}
	if err != nil {
		return nil, err
	}
	return left, refusal
}

func (g *Gateway) narrow(k *known, account string, refs []provider.Reference, all []route) (to []route, err error) {
	to = slices.Clone(all)
	var last nodeapi.StoredResponse // of what is replayed
	for _, ref := range refs {
		switch object, own := k.find(account, ref); {
		case own && !ref.Replayed:
			if to, err = onlyAt(to, &object, ref, "is not configured for this model or does not have the request's other objects"); err != nil {
				return nil, err
			}
		case !own && k.hidden[ref.ID]:
			return nil, notFound(ref)
		case k.foreign[ref.ID] || !ref.Replayed && !granted(g.opts.Objects, account, ref.ID):
			if to = slices.DeleteFunc(to, func(t route) bool { return !t.Own }); len(to) == 0 {
				return nil, notFound(ref)
			}
		case own:
			last = object
		}
	}
	// Only the provider that has made an item is sure to accept it again.
	isIssuer := func(t route) bool { return t.is(last.Provider, last.Scope) }
	if i := slices.IndexFunc(to, isIssuer); i > 0 && !g.health.Paused(account, attempt.Request{}, to[i].target()) {
		first := to[i]
		to = slices.Insert(slices.Delete(to, i, i+1), 0, first)
		markFirstChoice(to)
	}
	return to, nil
}

// maker notes the objects in a response as an account's, before the client can know of them.
type maker struct {
	made provider.Made
}

// newMaker returns a maker for a response of a provider. An id that the request names is not a new object,
// even if the response repeats it.
func (g *Gateway) newMaker(who owner, at route, items bool, named []provider.Reference) *maker {
	seen := make(map[string]bool, len(named))
	for _, ref := range named {
		seen[ref.ID] = true
	}
	const most = 1_000 // of one response
	found := 0
	return &maker{provider.Made{Items: items, Found: func(kind provider.ObjectKind, id string) {
		if !seen[id] && found < most {
			seen[id], found = true, found+1
			g.responses.made(who.object(kind, id, at))
		}
	}}}
}

// watchMade returns the maker for a call, or nil if it makes no objects. The request must still have its body.
func (g *Gateway) watchMade(request *provider.Request, who owner, at route) *maker {
	if who.account == "" || !request.MayMakeObjects() {
		return nil
	}
	named, _ := request.References() // place has refused a body with an error
	return g.newMaker(who, at, request.Kept() || request.Background, named)
}

// watch has the body of a response read as it passes.
func (m *maker) watch(resp *http.Response, stream bool) {
	switch {
	case m == nil:
	case stream:
		resp.Body = readCloser{io.TeeReader(resp.Body, &m.made), resp.Body}
	default:
		m.made.Read(peek(resp))
	}
}

type readCloser struct {
	io.Reader
	io.Closer
}

// maxPeek bounds a response that is searched for objects.
const maxPeek = 64 << 20

// peek returns the body of a response, and leaves it to be read. The caller has had it read into counted memory.
func peek(resp *http.Response) []byte {
	if whole, ok := resp.Body.(interface{ Bytes() []byte }); ok {
		return whole.Bytes()
	}
	return peekUpTo(resp, maxPeek)
}

func peekUpTo(resp *http.Response, limit int64) []byte {
	head, _ := bufferBody(resp, limit) // the body's next reader gets the error
	return head
}

// bufferBody reads the beginning of a body, and leaves all of it to be read again.
func bufferBody(resp *http.Response, limit int64) ([]byte, error) {
	whole, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	var rest io.Reader = resp.Body
	if err != nil {
		rest = failingReader{err}
	}
	resp.Body = readCloser{io.MultiReader(bytes.NewReader(whole), rest), resp.Body}
	return whole, err
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }
