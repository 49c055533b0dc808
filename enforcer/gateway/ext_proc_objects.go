package gateway

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: Envoy's provider shows its stored objects to whoever has its credential, and a policy may confine them to a project.
//
// So a request that names another project's object is refused, as at the gateway. A list is the provider's own, which the
// gateway cannot narrow, so it is refused while any object may be hidden from the caller. So is a path that it does not know.

var errConfined = &unhonoredError{message: "Through Envoy, this response could show other projects' files or other stored objects, which are private. Request an object by its ID, or use Bursar's gateway."}

// lookUpObjects refuses a call that names a hidden object, and sets request.Past.
func (e *envoyCall) lookUpObjects(c *call) error {
	request := c.request
	refs, err := request.References()
	if err != nil {
		return err
	}
	if request.Previous != "" {
		refs = append(slices.Clip(refs), previousOf(request))
	}
	known, err := e.refuseHidden(c.r.Context(), c.who, refs)
	if known != nil && request.Previous != "" { // its tokens are billed again, if the account has made it
		before, _ := known.find(c.who.Account, previousOf(request))
		request.Past = before.Tokens
	}
	return err
}

// refuseHidden returns what is known of some objects, unless a policy hides one of them from the caller.
func (e *envoyCall) refuseHidden(ctx context.Context, who client.CheckRequest, refs []provider.Reference) (*known, error) {
	if len(refs) == 0 {
		return nil, nil
	}
	known, err := e.g.responses.look(ctx, ownerOf(who), refs)
	if errors.Is(err, client.ErrUnavailable) && onlyReplayed(refs) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, ref := range refs {
		if _, own := known.find(who.Account, ref); !own && known.hidden[ref.ID] {
			return nil, notFound(ref)
		}
	}
	return known, nil
}

// modelsPath also has the paths of servers whose base URL has no version, and of Gemini's API for OpenAI's clients.
var modelsPath = regexp.MustCompile(`^(/v1|/v1beta|/v1beta/openai)?/models(/[A-Za-z0-9][-A-Za-z0-9_.:@]*)*$`)

// refuseRead returns the refusal of a GET that could show what the caller's policies keep from it, or nil: an object that is
// hidden, or a stored response that a guardrail has blocked.
func (e *envoyCall) refuseRead(who client.CheckRequest, d *client.CheckResponse) error {
	ctx, path := e.r.Context(), provider.Canonical(e.r.URL.EscapedPath())
	if at := strings.Index(path, "/v1"); at > 0 && plainPrefix.MatchString(path[:at]) && !namesACall(path[:at]) {
		path = path[at:]
	}
	if modelsPath.MatchString(path) {
		return nil
	}
	screen, err := e.g.screenFor(d, who, "", "", route{external: true})
	if err == nil {
		err = screen.Unsupported(guardrail.Response, "stored objects are not scanned through Envoy. Read them through Bursar's gateway")
	}
	if err != nil {
		return err
	}
	for i := range objectRoutes {
		if ids, _ := objectRoutes[i].match(http.MethodGet, path); len(ids) > 0 {
			refs := []provider.Reference{{Kind: objectRoutes[i].kind, ID: ids[0]}}
			_, err := e.refuseHidden(ctx, who, refs)
			return err
		}
	}
	page, err := e.g.cluster.Objects(ctx, nodeapi.ObjectQuery{Account: who.Account, Key: who.KeyID, Kind: string(provider.ObjectFile)})
	if err == nil && page.Confined {
		return errConfined
	}
	return err
}
