package producttest

import (
	"github.com/bursar-dev/bursar/enforcer/gateway"
)

const asInteraction = "Gemini's Interactions"

// interactionTools has Google's counterpart of each hosted tool of the table of controls.
var interactionTools = map[any]object{
	"mcp":         {"type": "mcp_server", "name": "docs", "url": "https://mcp.example.com"},
	"file_search": {"type": "retrieval"}, // which has no price either
}

func (c *cell) useGemini() {
	c.providers.Store(c.name, []gateway.Provider{{ID: "company", Kind: gateway.KindGemini, BaseURL: "http://" + c.host, Credential: providerKey, Own: true}})
}

func (c *cell) interact(m modelCall) outcome {
	body := object{"model": m.model, "stream": true, "input": m.text, "generation_config": object{"max_output_tokens": callLimit}}
	if m.tool != nil {
		body["tools"] = []object{interactionTools[m.tool["type"]]}
	}
	if m.tier != "" {
		body["service_tier"] = m.tier
	}
	if m.previous != "" {
		body["previous_interaction_id"] = m.previous
	}
	return c.serveHTTP(c.request(m, "/v1/interactions", body))
}
