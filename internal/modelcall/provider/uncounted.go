package provider

import (
	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
)

func init() {
	attachment.Of = func(request any) attachment.Uncounted { return request.(*Request).uncounted() }
}

func (r *Request) uncounted() attachment.Uncounted {
	u := attachment.Uncounted{Files: min(r.prompt.fileTokens, r.Input), Surplus: r.prompt.fileSurplus}
	u.ToolsOff = r.toolLimits.none && !r.offers(attachment.WebPlugin) // a plugin runs without being chosen
	if r.toolLimits.fetchTokens < maxToolLimit {
		u.FetchTokens = r.toolLimits.fetchTokens
	}
	return u
}

// readFetchLimit keeps the highest max_content_tokens of the request's web_fetch tools.
func (r *Request) readFetchLimit(tool []byte) {
	v, err := pick("tools", tool, "max_content_tokens")
	tokens := integer(v[0])
	if err != nil || tokens <= 0 {
		tokens = maxToolLimit
	}
	r.toolLimits.fetchTokens = max(r.toolLimits.fetchTokens, tokens)
}

func (r *Request) readToolChoice(choice []byte) {
	switch r.Endpoint.kind {
	case responses:
		r.toolLimits.none = unquote(choice) == "none"
	case messages:
		v, err := pick("tool_choice", choice, "type")
		r.toolLimits.none = err == nil && unquote(v[0]) == "none"
	}
}

// readPlugin reads an entry of OpenRouter's plugins: https://openrouter.ai/announcements/introducing-web-search-via-the-api
func (r *Request) readPlugin(plugin []byte) error {
	v, err := pick("plugins", plugin, "id", "enabled", "max_results")
	if unquote(v[0]) == "web" && string(v[1]) != "false" {
		r.offerWebPlugin(integer(v[2]))
	}
	return err
}

// offerWebPlugin counts the default number of results as one search.
func (r *Request) offerWebPlugin(results int64) {
	const defaultResults = 5
	r.addTool(Tool{Type: attachment.WebPlugin, Usage: nameSearches})
	r.toolLimits.add(attachment.WebPlugin, 1+(max(results, 1)-1)/defaultResults)
}
