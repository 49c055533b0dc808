package reference

import (
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/preset"
)

var requestHeaders = map[string]string{
	"Bursar-Entities": "Also charges these entities, as in `agent-7,task-12`, if the key [may name them](../keys-and-policies.md#entities-that-a-call-names). " +
		"They are checked, but not charged, for a [member's own key](../keys-and-policies.md#personal-and-shared-keys).",
	"Bursar-Member":   "Names the member, as in `ada@acme.test`. It is ignored for a member's own key.",
	"Bursar-Subjects": "Names the [tags](../budgets.md#tags), as in `end_user=u-17,task=42`, with percent-encoded values.",
	"Bursar-Metadata": "Is kept on the ledger line, as in `trace=42,run=7`, except `bursar.overrun` and `bursar.transport`, which the gateway sets.",
	"Bursar-Model":    "Sends a new [stored object](../gateway.md#files-and-batches) to a provider of this model.",
}

var responseHeaders = map[string]string{
	"Bursar-Request-Id":   "Is on every response. `bursar refusals ACCOUNT --request-id ID` finds a refused or failed call by it.",
	"Bursar-Event":        "The id of the call's line in the ledger.",
	"Bursar-Cost-Usd":     "The cost in dollars, if the response is neither streamed nor too large for memory.",
	"Bursar-Code":         "The [reason](data-api.md#decisioncode-values) of a refusal.",
	"Bursar-Resets-At":    "When the budget that has refused the call resets, in RFC 3339.",
	"Bursar-Warnings":     "The soft limits that are exceeded, and the names that are [outside the paying customer](../clients.md#one-call-one-customer).",
	"Bursar-Would-Refuse": "The reason for which the call would have been refused, if a limit were not [only observed](../budgets.md#try-limits-without-refusing).",
	"Bursar-Fallback":     "The model that was [called in place of the requested one](../keys-and-policies.md#fallbacks).",
	"Bursar-Output-Limit": "The output limit that was lowered or added, under a [strict policy](../gateway.md#strict-limits) or for [a budget's last call](../gateway.md#a-budgets-last-call).",
	"Bursar-Translated":   "The provider's API, if the call was [translated](../translation.md).",
	"Bursar-Dropped":      "The fields of the request that the provider did not get as they were sent.",
	"Bursar-Guardrails":   "The results of the call's [scans](../guardrails.md#what-is-charged), unless all have passed.",
}

// otherHeaders have the same prefix, but pass between a node and its clients, or come from Envoy.
var otherHeaders = []string{"Bursar-Check", "Bursar-Provider", "Bursar-Request", "Bursar-Time"}

// Gateway returns the page of the gateway's routes and headers, and of the presets of providers.
func Gateway(source fs.FS) (string, error) {
	d := newDeclarations(source)
	p := newPage("Gateway routes, headers and presets")

	const formats = "internal/modelcall/provider"
	var routes [][]string
	for _, e := range d.table(formats, "endpoints") {
		api, billed := "OpenAI", "yes"
		if field(e, "Dialect") != nil {
			api = "Anthropic"
		}
		if field(e, "Free") != nil {
			billed = "no"
		}
		routes = append(routes, []string{code("POST " + d.text(formats, field(e, "Path"))), api, billed})
	}
	p.block("## Routes")
	p.table([]string{"Route", "API", "Billed"}, routes)
	p.block("`GET /v1/models` and `GET /v1/models/{id}` are filtered by the key's policies. The gateway also serves [files and batches](../gateway.md#files-and-batches), " +
		"[WebSockets](../gateway.md#websockets-and-voice), [MCP servers](../mcp.md), [a key's balance and child keys](../keys-and-policies.md#child-keys-and-balances), and the " +
		"[clouds' paths](../providers.md#azure-bedrock-vertex-and-gemini). Anything else is a 404.")

	var sent, received []string
	for _, dir := range []string{"client", "enforcer/gateway"} {
		for value := range maps.Values(d.of(dir)) {
			switch name := d.text(dir, value); {
			case !strings.HasPrefix(name, "Bursar-") || strings.Contains(name, " ") || name == "Bursar-" || slices.Contains(otherHeaders, name):
			case requestHeaders[name] != "":
				sent = append(sent, name)
			default:
				received = append(received, name)
			}
		}
	}
	p.block("## Request headers")
	p.table([]string{"Header", "Effect"}, d.described("header", sent, requestHeaders))
	p.block("## Response headers")
	p.table([]string{"Header", "Value"}, d.described("header", received, responseHeaders))
	p.block("Codex also gets [headers with its budget](../keys-and-policies.md#the-budget-in-a-coding-agent).")

	var presets [][]string
	for _, x := range preset.All() {
		apis := ""
		if x.ChatOnly {
			apis = code("chat")
		}
		presets = append(presets, []string{
			code(x.ID), "[" + x.Label + "](" + x.Source + ")", code(x.Kind), code(x.BaseURL), apis, code(x.PricePrefix), code(x.OnHangup),
		})
	}
	p.block("## Presets")
	p.block("`bursar provider set ID --preset NAME`, or `preset: groq` in a file, fills in these [options](../providers.md). Those that you give win. " +
		"The price book says [which models a preset serves](../providers.md#the-models-of-a-preset). All but the self-hosted ones turn on `stand_in_prices`.")
	p.table([]string{"Preset", "Provider", "Kind", "Base URL", "APIs", "Price prefix", "On hangup"}, presets)
	return p.String(), d.err
}
