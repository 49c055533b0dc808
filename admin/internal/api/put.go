package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a PUT replaces whatever has its name. So every PUT passes servePut, which knows what it replaces. With
// If-None-Match: * it refuses to replace anything, and otherwise the response says what was cleared.
//
// servePut reads the GET at the PUT's path. A handler without such a GET calls Replaces or Exists before it proposes.
// The refusal comes from Propose, so a caller who may not write a resource does not learn whether it exists.
//
// Invariant: a PUT that only creates, or that keeps stored fields, takes effect only if what it has read is unchanged.

// HeaderIfNoneMatch, with the value *, lets a PUT only create.
const HeaderIfNoneMatch = "If-None-Match"

// put is one attempt at a PUT.
type put struct {
	*putRoute
	createsOnly bool
	keepsFields bool
	isPreview   bool
	read        schema.Revision

	// replaced has one entry for each resource that the body has.
	replaced []replaced
	// unknown is why replaced is not known; nil: it is.
	unknown error
}

// replaced is what a PUT finds under one name.
type replaced struct {
	name   string
	exists bool
	stored any // a wire type or its change.Object; nil: there is nothing to compare the response with
}

// putRoute is what the attempts at one route share.
type putRoute struct {
	*Route
	noun    string
	setting *change.Setting // of one resource
	list    string          // the field of a bulk write that has its resources; empty: the body is one
}

// newPutRoute takes the types of a handler's input and output.
func newPutRoute(rt *Route, in, out reflect.Type) *putRoute {
	kind := strings.TrimPrefix(strings.TrimPrefix(rt.ID, "put-"), "account-")
	route := &putRoute{Route: rt, setting: change.Of[struct{}]()}
	request, hasBody := in.FieldByName("Body")
	response, _ := out.FieldByName("Body")
	if hasBody {
		route.setting = change.OfType(request.Type)
	}
	fields := route.setting.Fields
	if request.Type == response.Type && len(fields) == 1 && len(fields[0].Fields) > 0 {
		route.list = fields[0].Name
		route.setting = fields[0]
		kind = change.Singular(kind)
	}
	route.noun = change.Noun(strings.ReplaceAll(kind, "-", "_"))
	return route
}

// createOnlyParameter documents the header.
func createOnlyParameter() *huma.Param {
	return &huma.Param{
		Name: HeaderIfNoneMatch, In: "header", Description: "only create: if the resource exists, nothing is written, and the status is 412",
		Schema: &huma.Schema{Type: huma.TypeString, Enum: []any{"*"}},
	}
}

type (
	putKey        struct{}
	createOnlyKey struct{}
)

// WithCreateOnly returns a context in which Call makes a PUT as with If-None-Match: *.
func WithCreateOnly(ctx context.Context) context.Context {
	return context.WithValue(ctx, createOnlyKey{}, true)
}

// putOf returns the PUT in progress, or nil.
func putOf(ctx context.Context) *put {
	p, _ := ctx.Value(putKey{}).(*put)
	return p
}

// boundHandler reads a request's input, and calls its handler.
type boundHandler func(context.Context) (output any, _ error)

// servePut returns the output of a PUT's handler, which it calls again if another write has come between.
func (a *API) servePut(ctx context.Context, route *putRoute, r *http.Request, handle boundHandler) (output any, err error) {
	condition := strings.Join(r.Header.Values(HeaderIfNoneMatch), ", ")
	if condition != "" && condition != "*" {
		return nil, InvalidField(HeaderIfNoneMatch, "The header If-None-Match cannot be %.40q, because this API does not use ETags. To create a resource only if it does not exist yet, send \"If-None-Match: *\".", condition)
	}
	createsOnly := condition == "*" || ctx.Value(createOnlyKey{}) != nil
	// An edit clears only what it names, and a preview has its own warnings.
	isEditOrPreview := revisionOf(ctx) != nil || a.IsSandbox()
	if isEditOrPreview && !createsOnly {
		return handle(ctx)
	}
	interrupted := a.RetryEdit(ctx, func() (again bool) {
		began := a.Applied()
		p := &put{putRoute: route, createsOnly: createsOnly, isPreview: a.IsSandbox()}
		p.read = schema.Revision{Index: began, Account: r.PathValue("account")}
		a.readReplaced(ctx, p, r)
		output, err = handle(context.WithValue(ctx, putKey{}, p))
		if err == nil {
			err = p.refusal() // a handler proposes nothing if nothing changes
		}
		if err == nil {
			a.warnOfCleared(p, Caller(ctx).body, output)
		}
		hasWritten := p.read.Index != began
		return err != nil && IsStale(ProblemOf(err)) && !hasWritten
	})
	if interrupted != nil {
		return nil, interrupted
	}
	return output, err
}

// readReplaced reads the resource at a PUT's path, as the caller may see it.
func (a *API) readReplaced(ctx context.Context, p *put, r *http.Request) {
	p.unknown = fmt.Errorf("the handler of %s does not say what it replaces", p.ID)
	if p.list != "" {
		return
	}
	found := replaced{}
	if ids := pathParameters(p.Path); len(ids) > 0 {
		found.name = r.PathValue(ids[len(ids)-1].Name)
	}
	if found.name != "" {
		p.watch(found.name)
	}
	p.replaced = []replaced{found}
	get := a.documented(http.MethodGet, p.Path)
	if get == nil || !strings.HasPrefix(get.OperationID, "get-") || len(p.setting.Fields) == 0 {
		return
	}
	body, err := a.Call(ctx, http.MethodGet, r.URL.EscapedPath()+"?consistency=stale", nil) // the guard has passed the barrier
	if problem, ok := errors.AsType[*Problem](err); ok && problem.Status == http.StatusNotFound {
		p.unknown = nil
		return
	}
	if p.unknown = err; err != nil {
		return
	}
	stored := p.setting.Writable(change.Decode(body))
	p.replaced[0].stored = stored
	p.replaced[0].exists = !p.BeginsEmpty || p.setting.HasValues(stored)
}

// watch makes a change under a name stale the attempt.
func (p *put) watch(name string) {
	p.read.Targets = append(p.read.Targets, name)
	if p.createsOnly { // the trail has a new budget or grant under another id
		p.read.Mentions = append(p.read.Mentions, name)
	}
}

// Replaces says what a PUT finds under a name of the audit trail: a wire type, or nil. A bulk write calls it for each
// item, in order.
func Replaces(ctx context.Context, name string, stored any) {
	p := putOf(ctx)
	if p == nil {
		return
	}
	if p.list == "" {
		p.replaced = nil
	}
	budget, _ := stored.(client.Assignment)
	isOwn := budget.Default == "" // a default's budget gives way to a new exception
	p.replaced = append(p.replaced, replaced{name: name, exists: stored != nil && isOwn, stored: stored})
	p.unknown = nil
	p.watch(name)
}

// WireOrNil returns the wire type of a stored object for Replaces, or nil if there is none.
func WireOrNil[Stored, Wire any](stored *Stored, wire func(*Stored) Wire) any {
	if stored == nil {
		return nil
	}
	return wire(stored)
}

// Exists says whether the resource of a PUT exists, where no GET says that to everybody who may write it. targets are
// its names on the audit trail, if the path does not end with them.
func Exists(ctx context.Context, exists bool, targets ...string) {
	p := putOf(ctx)
	if p == nil {
		return
	}
	p.replaced[0].exists = exists
	p.unknown = nil
	p.read.Targets = append(p.read.Targets, targets...)
}

// refusal returns why a PUT that only creates must not write. p may be nil.
func (p *put) refusal() error {
	if p == nil || !p.createsOnly {
		return nil
	}
	if p.unknown != nil {
		return p.unknown
	}
	for _, found := range p.replaced {
		if found.exists {
			hasGeneratedID := p.ID == "put-key" || p.ID == "put-guarantee"
			if hasGeneratedID { // which tells a reader nothing
				found.name = ""
			}
			subject := p.title(change.Scope{}, found) + " already exists"
			if p.isPlural() {
				subject = "there are " + p.noun + " already"
			}
			return NewProblem(http.StatusPreconditionFailed, codeExists, "Nothing was saved, because %s. To make changes, edit the existing item instead of creating a new one.", subject)
		}
	}
	return nil
}

// title names a resource in a sentence.
func (p *put) title(scope change.Scope, found replaced) string {
	isNamed := p.list != "" || strings.HasSuffix(p.Path, "}")
	switch {
	case p.setting.IsBudget():
		return "the " + scope.BudgetWords(change.BudgetOf(change.ObjectOf(found.stored)))
	case found.name == "":
		return "the " + p.noun
	case isNamed:
		return p.noun + " " + found.name
	case p.isPlural(): // what has them, whose collection comes before the last id
		owners := path.Base(p.Path[:strings.LastIndex(p.Path, "/{")])
		return change.Singular(owners) + " " + found.name
	}
	return "the " + p.noun + " of " + found.name
}

// isPlural reports whether the route's noun is, as that of a policy's bindings.
func (p *putRoute) isPlural() bool { return strings.HasSuffix(p.noun, "s") }
