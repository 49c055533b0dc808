package gateway

import (
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// witness is a journal that also notes who made which response, and how calls went.
type witness struct {
	*journal
	g *Gateway
}

// Progress implements client.Journal.
func (w witness) Progress(id string, used client.Usage, answer string) {
	if e, ok := w.journal.unanswered(id); ok { // once: each report is a write of the cluster
		w.made(e, answer, used, true)
	}
	w.journal.Progress(id, used, answer)
}

// Settle implements client.Journal.
func (w witness) Settle(e client.Event) {
	w.made(e, e.Metadata["answer"], e.Usage, false)
	w.g.metrics.settled(e)
	w.journal.Settle(e)
	w.g.teller.settled(e)
}

// Drop implements client.Journal.
func (w witness) Drop(id string) {
	w.journal.Drop(id)
	w.g.teller.dropped(id)
}

// metadataThread marks a call that a later one can continue other than by a response's id. It is
// threadStored if Anthropic stores the message, or else the id of the call's conversation.
const (
	metadataThread = "provider_thread"
	threadStored   = "stored"
)

// threadOf returns a request's metadataThread, or nothing.
func threadOf(request *provider.Request) string {
	switch {
	case request.PreviousParam == "conversation" && request.Endpoint.Path == "/v1/responses":
		return request.Previous
	case request.Stores() && !request.Kept():
		return threadStored
	}
	return ""
}

func (w witness) made(e client.Event, answer string, used client.Usage, unsettled bool) {
	r := client.StoredResponse{
		ID: answer, Account: e.Account, Provider: e.Metadata["provider"], Scope: e.Metadata["provider_scope"],
		Model: e.Model, Tokens: used["input_tokens"] + used["output_tokens"], Unsettled: unsettled,
	}
	thread := e.Metadata[metadataThread]
	if strings.HasPrefix(answer, "resp_") || answer != "" && thread != "" {
		w.g.responses.made(r)
	}
	if answer != "" && thread != "" && thread != threadStored && !unsettled { // the next call is billed for all of it again
		r.ID, r.Kind, r.Model = thread, string(provider.ObjectConversation), ""
		w.g.responses.made(r)
	}
}
