package batchplan

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// maxBatchKinds bounds the kinds of requests in a batch. Each is judged by itself, and may need a reservation.
const maxBatchKinds = 1_000

// Plan is what a gateway must know to charge the results of a provider's batch. It has no content and no
// secret, and is stored as JSON.
type Plan struct {
	ID       string                  `json:"id"`
	Caller   client.CheckRequest     `json:"caller"` // with the key's id
	Route    client.Route            `json:"route"`
	Kinds    []batchKind             `json:"kinds"`
	Requests map[string]batchRequest `json:"requests"` // by the digest of their custom_id
}

// batchKind has what requests that differ only in content and size have in common.
type batchKind struct {
	Terms    provider.BatchTerms `json:"terms"`
	Said     string              `json:"said"` // the model as the client named it
	Subjects client.Subjects     `json:"subjects,omitempty"`
	Hold     int                 `json:"hold"` // the index of the hold for its own model
	Pieces   bool                `json:"pieces,omitempty"`
	Tokens   bool                `json:"tokens,omitempty"` // with Pieces, its measures

	Reasoning provider.Reasoning `json:"reasoning,omitempty"`
}

func (k *batchKind) measures() meter.Measures {
	return meter.Measures{Pieces: k.Pieces, Tokens: k.Tokens}
}

type batchRequest struct {
	Kind      int   `json:"k"`
	Input     int64 `json:"i"`           // estimated tokens
	Limit     int64 `json:"l,omitempty"` // of its output
	Predicted int64 `json:"p,omitempty"`
}

func digestOf(customID string) string {
	sum := sha256.Sum256([]byte(customID))
	return hex.EncodeToString(sum[:12])
}

// Has reports whether the batch has a request with that custom_id.
func (b *Plan) Has(customID string) bool {
	_, ok := b.Requests[digestOf(customID)]
	return ok
}

// Draft is a batch before it is reserved. It is not safe for concurrent use.
type Draft struct {
	Plan

	t       *client.Transport
	who     client.CheckRequest
	kinds   map[string]int
	needs   []*batchNeed // one for each hold
	needsOf map[string]int
}

// NewDraft begins a batch. who.KeyID must be set if who.Key is.
func NewDraft(t *client.Transport, who client.CheckRequest) *Draft {
	caller := client.CheckRequest{Account: who.Account, Key: who.KeyID, Member: who.Member}
	if !who.OwnKey { // otherwise policies judge them, but none is charged
		caller.Entities = who.Entities
	}
	return &Draft{
		ID: client.NewEventID(), Caller: caller, Requests: map[string]batchRequest{},
		t: t, who: who, kinds: map[string]int{}, needsOf: map[string]int{},
	}
}

// Add has the policies judge a request, and adds the most that it can use to what the batch needs. All requests
// go to one provider. It sets r.Model to the provider's name for the model. Errors: as Transport.AdmitTo.
func (d *Draft) Add(ctx context.Context, r provider.BatchRequest, to client.Route, subjects client.Subjects) error {
	who := d.who
	who.Subjects = subjects
	if meter.StatedLimit(r.Request) > meter.MaxTokens {
		return &provider.BodyError{Message: fmt.Sprintf("The output limit is over %d tokens. Lower it.", int64(meter.MaxTokens))}
	}
	kind := batchKind{Terms: r.Terms(), Said: r.Model, Subjects: subjects, Reasoning: r.Reasoning}
	kind.Terms.Model = to.Model
	key := jsonKey(kind)
	var measures meter.Measures
	n, known := d.kinds[key]
	if known {
		measures = d.Kinds[n].measures()
	} else {
		if n = len(d.Kinds); n == maxBatchKinds {
			return &provider.BodyError{TooLarge: true, Message: fmt.Sprintf(
				"A batch may have at most %d combinations of model, tools, reasoning and end user. Split it, or name its end user in the header Bursar-Subjects.", maxBatchKinds)}
		}
	}
	checks, usual, err := d.t.BatchNeeds(ctx, r.Request, who, to, known, &measures)
	if err != nil {
		return err
	}
	if !known {
		kind.Pieces, kind.Tokens = measures.Pieces, measures.Tokens
		standIns := map[string]string{} // one route prices the results of all models
		maps.Copy(standIns, d.Route.StandIns)
		maps.Copy(standIns, to.StandIns)
		to.StandIns = standIns
		d.kinds[key], d.Kinds, d.Route = n, append(d.Kinds, kind), to
	}
	d.Requests[digestOf(r.CustomID)] = batchRequest{Kind: n, Input: r.Input + r.Past, Limit: meter.StatedLimit(r.Request), Predicted: r.Predicted}
	if r.Endpoint.Free {
		return nil
	}
	own := d.need(checks[0])
	d.Kinds[n].Hold = own
	for name, amount := range usual {
		d.needs[own].usual[name] += amount
	}
	for _, c := range checks[1:] {
		d.need(c)
	}
	return nil
}

// need adds a check's usage to the need of its model and subjects, and returns the index of that need.
func (d *Draft) need(c client.CheckRequest) int {
	usage := c.Usage
	c.Usage, c.Parts = nil, nil
	key := jsonKey([]any{c, usage["reasoning_tokens"] > 0}) // only output that may all be reasoning gets the higher of two prices
	n, known := d.needsOf[key]
	if !known {
		n = len(d.needs)
		d.needsOf[key] = n
		d.needs = append(d.needs, &batchNeed{check: c, total: client.Usage{}, usual: client.Usage{}, sizes: map[string]*batchSize{}})
	}
	d.needs[n].add(usage)
	return n
}

// jsonKey returns a text that is equal for equal values.
func jsonKey(v any) string {
	b, _ := json.Marshal(v) // strings and integers do not fail
	return string(b)
}
