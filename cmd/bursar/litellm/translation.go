package litellm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
)

// LiteLLM takes a call in any API for any deployment, so imported providers translate. But the gateway tries those
// that need no translation first, which would change the shares of a model_name whose deployments differ in their APIs.

// api names the API in which LiteLLM calls a deployment.
func (d *deployment) api() string {
	switch kind := counterparts[d.provider].kind; {
	case kind == gateway.KindOpenAI || kind == gateway.KindAzure:
		return gateway.KindOpenAI
	case strings.Contains(d.model, "claude"):
		return gateway.KindAnthropic
	case kind == gateway.KindVertex:
		return gateway.KindGemini
	default:
		return kind
	}
}

func (d *deployment) onlyResponses() bool {
	return d.api() == gateway.KindOpenAI && strings.Contains(d.written, "/responses/")
}

// hasSibling reports whether an imported deployment of d's model_name satisfies f.
func (p *planner) hasSibling(d *deployment, f func(*deployment) bool) bool {
	return slices.ContainsFunc(p.deployments, func(o *deployment) bool { return o.name == d.name && p.leftOut(o) == "" && f(o) })
}

// setTranslation keeps a deployment's share of Chat Completions where its server can take them as they are.
func (p *planner) setTranslation(x *client.Provider, d *deployment) {
	switch x.Translate = true; {
	case x.Kind == gateway.KindVertex && x.Project == "":
		x.Translate = false
	case x.Kind == gateway.KindGemini:
		x.Translate = !p.hasSibling(d, func(o *deployment) bool { return o.api() == gateway.KindOpenAI })
	case d.onlyResponses() && !p.hasSibling(d, func(o *deployment) bool { return !o.onlyResponses() }):
		x.APIs = []string{gateway.APIResponses}
	}
}

func (p *planner) noteTranslation(d *deployment, x *client.Provider) {
	if x.Kind == gateway.KindVertex && !x.Translate {
		p.note(d.where, "callers must use this provider's own API: translation needs vertex_project")
	}
	if d.onlyResponses() && x.APIs == nil {
		p.note(d.where, "gets calls of Chat Completions untranslated; give it a model_name of its own if it only has the Responses API")
	}
	if d.api() != gateway.KindOpenAI && p.hasSibling(d, func(o *deployment) bool { return o.api() != d.api() }) {
		p.note(d.where, "shares its model_name with deployments of another API: a call goes first to those that need no translation, whatever their order and weight")
	}
}
