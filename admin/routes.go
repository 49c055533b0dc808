package admin

import (
	"context"
	"net/http"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/accounts"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/admin/internal/portal"
	"github.com/bursar-dev/bursar/admin/internal/preview"
	"github.com/bursar-dev/bursar/admin/internal/providers"
	"github.com/bursar-dev/bursar/admin/internal/signin"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// subjects has the handlers of every package that serves routes.
type subjects struct {
	all    []interface{ Register() }
	portal *portal.Handlers
	signin *signin.Handlers
}

// newSubjects gives each package its part of the configuration, and the handlers of others that it calls.
func newSubjects(a *api.API, c Config) subjects {
	b, l, m := budgets.New(a, c), ledger.New(a, c), members.New(a)
	k := keys.New(a, c, b, l)
	s := subjects{portal: portal.New(a, c, b, k, l), signin: signin.New(a, c, m)}
	s.all = append(s.all, accounts.New(a, c, b, k), b, k, l, m, ops.New(a, c), s.portal, providers.New(a, c), s.signin)
	return s
}

// register adds every route of the control plane to an API.
func register(a *api.API, c Config) {
	for _, handlers := range newSubjects(a, c).all {
		handlers.Register()
	}
	preview.New(a, func() *api.API { return a.NewSandbox(c, register) }).Register()
	a.ServeDocument(Document)
}

// requestDocument describes the requests of all routes, against which their input is checked. It depends on no
// configuration, so all nodes and sandboxes of a process share it.
var requestDocument = sync.OnceValue(func() *huma.OpenAPI {
	a := api.New(Config{})
	register(a, Config{})
	return a.OpenAPI()
})

// New returns the complete handler of the control plane.
func New(c Config) http.Handler {
	a := api.NewLike(c, requestDocument())
	register(a, c)
	return a.Handler()
}

// Holders returns what serves the routes below client.HolderPrefix, which gateways hand to the data plane.
// They pass the same guard as the control plane's routes, but only API keys and trusted tokens open them. It also
// serves the paths of OAuth. Of c it needs Cluster, Machine, Reserved, Outside, Tokens, Ready, NodeName and Logger.
func Holders(c Config) func(ctx context.Context, within string, in nodeapi.HolderRequest) nodeapi.HolderResponse {
	return registerHolder(api.New(c), c).HolderHandler()
}

// HolderDocument describes the requests of Holders in OpenAPI.
func HolderDocument() []byte {
	a := api.New(Config{})
	a.DescribeResponses()
	return registerHolder(a, Config{}).Document()
}

func registerHolder(a *api.API, c Config) *api.API {
	s := newSubjects(a, c)
	s.portal.RegisterHolder()
	s.signin.RegisterOAuth()
	return a
}

// Document returns the OpenAPI document that every node serves. It needs no node.
func Document() []byte { return describedAPI().Document() }

// describedAPI returns an API whose document also has the responses.
func describedAPI() *api.API {
	a := api.New(Config{})
	a.DescribeResponses()
	register(a, Config{})
	return a
}
