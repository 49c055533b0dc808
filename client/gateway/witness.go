package gateway

import (
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// witness is a journal that also notes who made which response, and how calls went.
type witness struct {
	*journal
	g *Gateway
}

// Progress implements client.Journal.
func (w witness) Progress(id string, used client.Usage, answer string) {
	if e, ok := w.journal.unanswered(id); ok { // once: each report is a write of the cluster
		w.made(e, answer, used)
	}
	w.journal.Progress(id, used, answer)
}

// Settle implements client.Journal.
func (w witness) Settle(e client.Event) {
	w.made(e, e.Metadata["answer"], e.Usage)
	w.g.metrics.settled(e)
	w.journal.Settle(e)
	w.g.teller.settled(e)
}

// Drop implements client.Journal.
func (w witness) Drop(id string) {
	w.journal.Drop(id)
	w.g.teller.dropped(id)
}

// metadataThread marks a call whose message Anthropic stores, so that a later call can continue it.
const metadataThread = "provider_thread"

func (w witness) made(e client.Event, answer string, used client.Usage) {
	if strings.HasPrefix(answer, "resp_") || answer != "" && e.Metadata[metadataThread] != "" {
		w.g.responses.made(client.StoredResponse{
			ID: answer, Account: e.Account, Provider: e.Metadata["provider"], Scope: e.Metadata["provider_scope"],
			Model: e.Model, Tokens: used["input_tokens"] + used["output_tokens"],
		})
	}
}
