package gateway

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/promptcache"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A conversation has two things at its provider: its prompt cache, and the key to its encrypted reasoning. So it stays
// there if it can, and goes on without the reasoning if it cannot. Neither needs any state, so all gateways agree.

// spreadByConversation orders providers by their weights, alike for all calls of a conversation.
func spreadByConversation(to []route, account string, r *http.Request, request *provider.Request) {
	if len(to) < 2 || !slices.ContainsFunc(to, func(t route) bool { return t.Weight > 0 }) {
		return
	}
	conversation := sessionOf(r)
	if conversation == "" && len(request.Prefixes()) > 0 {
		body := request.PlainBody(request.Model)
		mayBeCached := request.Input >= promptcache.MinTokens
		if mayBeCached || bytes.Contains(body, []byte(`"prompt_cache_key"`)) { // a short first turn has reasoning, too
			conversation = translate.ConversationOf(body)
		}
	}
	routing.Spread(to, route.rank, account, conversation)
}
