package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// maxBatchKinds bounds the kinds of requests in a batch. Each is judged by itself, and may need a reservation.
const maxBatchKinds = 1_000

// Batch is what a gateway must know to charge the results of a provider's batch. It has no content and no
// secret, and is stored as JSON. It is for the gateway alone.
type Batch struct {
	ID       string                  `json:"id"`
	Caller   CheckRequest            `json:"caller"` // with the key's id
	Route    Route                   `json:"route"`
	Kinds    []batchKind             `json:"kinds"`
	Requests map[string]batchRequest `json:"requests"` // by the digest of their custom_id
}

// batchKind has what requests that differ only in content and size have in common.
type batchKind struct {
	Terms    provider.BatchTerms `json:"terms"`
	Said     string              `json:"said"` // the model as the client named it
	Subjects Subjects            `json:"subjects,omitempty"`
	Hold     int                 `json:"hold"` // the index of the hold for its own model
	Pieces   bool                `json:"pieces,omitempty"`
	Tokens   bool                `json:"tokens,omitempty"` // with Pieces, its measures

	Reasoning provider.Reasoning `json:"reasoning,omitempty"`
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

// Has reports whether the batch has a request with that custom_id. It is for the gateway alone.
func (b *Batch) Has(customID string) bool {
	_, ok := b.Requests[digestOf(customID)]
	return ok
}

// BatchDraft is a batch before it is reserved. It is not safe for concurrent use. It is for the gateway alone.
type BatchDraft struct {
	Batch

	t       *Transport
	who     CheckRequest
	kinds   map[string]int
	needs   []*batchNeed // one for each hold
	needsOf map[string]int
}

// NewBatch begins a batch. who.KeyID must be set if who.Key is. It is for the gateway alone.
func (t *Transport) NewBatch(who CheckRequest) *BatchDraft {
	caller := CheckRequest{Account: who.Account, Entities: who.chargedEntities(), Key: who.KeyID, Member: who.Member}
	return &BatchDraft{
		Batch: Batch{ID: NewEventID(), Caller: caller, Requests: map[string]batchRequest{}},
		t:     t, who: who, kinds: map[string]int{}, needsOf: map[string]int{},
	}
}

// Add has the policies judge a request, and adds the most that it can use to what the batch needs. All requests
// go to one provider. It sets r.Model to the provider's name for the model. Errors: as Transport.Admit.
// It is for the gateway alone.
func (d *BatchDraft) Add(ctx context.Context, r provider.BatchRequest, to Route, subjects Subjects) error {
	who := d.who
	who.Subjects = subjects
	g := d.t.newGoverned(r.Request, who, to)
	g.meter.InBatch()
	if meter.StatedLimit(r.Request) > meter.MaxTokens {
		return &provider.BodyError{Message: fmt.Sprintf("The output limit is over %d tokens. Lower it.", int64(meter.MaxTokens))}
	}
	kind := batchKind{Terms: r.Terms(), Said: g.said, Subjects: subjects, Reasoning: r.Reasoning}
	key := jsonKey(kind)
	n, known := d.kinds[key]
	if known {
		g.meter.Guess.Measures = meter.Measures{Pieces: d.Kinds[n].Pieces, Tokens: d.Kinds[n].Tokens}
	} else {
		if n = len(d.Kinds); n == maxBatchKinds {
			return &provider.BodyError{TooLarge: true, Message: fmt.Sprintf(
				"A batch may have %d combinations of model, tools, reasoning and end user. Split it, or name its subjects in Bursar-Subjects.", maxBatchKinds)}
		}
		if err := g.judgeInBatch(ctx); err != nil {
			return err
		}
		kind.Pieces, kind.Tokens = g.meter.Guess.Pieces, g.meter.Guess.Tokens
		standIns := map[string]string{} // one route prices the results of all models
		maps.Copy(standIns, d.Route.StandIns)
		maps.Copy(standIns, to.StandIns)
		to.StandIns = standIns
		d.kinds[key], d.Kinds, d.Route = n, append(d.Kinds, kind), to
	}
	d.Requests[digestOf(r.CustomID)] = batchRequest{Kind: n, Input: r.Input + r.Past, Limit: meter.StatedLimit(r.Request), Predicted: r.Predicted}
	if !r.Endpoint.Free {
		d.Kinds[n].Hold = d.need(g)
	}
	return nil
}

// jsonKey returns a text that is equal for equal values.
func jsonKey(v any) string {
	b, _ := json.Marshal(v) // strings and integers do not fail
	return string(b)
}

// judgeInBatch asks the policies about every model of a request, and whether the budgets can price it.
func (g *Governed) judgeInBatch(ctx context.Context) (err error) {
	if g.decision, err = g.judge(ctx); err != nil || g.request.Endpoint.Free {
		return err
	}
	if err = g.judgeHostedMCP(ctx); err != nil {
		return err
	}
	if _, err = g.judgeImplied(ctx); err != nil {
		return err
	}
	for _, o := range g.request.Others {
		if !o.Implied && o.Model != "" {
			if _, err = g.judgeModel(ctx, o.Model); err != nil {
				return err
			}
		}
	}
	if err = g.measure(ctx); err != nil {
		return err
	}
	return g.affordable(ctx, g.wanted(), false)
}

// need adds a request to the needs of its models, and returns the index of that of its own. A model that runs
// in addition has a hold of its own, because the parts of a hold cannot grow.
func (d *BatchDraft) need(g *Governed) int {
	add := func(c CheckRequest) int {
		usage := c.Usage
		c.Usage, c.Parts = nil, nil
		key := jsonKey([]any{c, usage["reasoning_tokens"] > 0}) // only output that may all be reasoning gets the higher of two prices
		n, known := d.needsOf[key]
		if !known {
			n = len(d.needs)
			d.needsOf[key], d.needs = n, append(d.needs, &batchNeed{check: c, total: Usage{}, usual: Usage{}, sizes: map[string]*batchSize{}})
		}
		d.needs[n].add(usage)
		return n
	}
	h := g.wanted()
	own := add(g.check(h))
	for name, amount := range g.meter.Usual() {
		d.needs[own].usual[name] += amount
	}
	extras := slices.DeleteFunc(slices.Clone(g.request.Others), func(o provider.OtherModel) bool { return !o.Extra })
	for i, p := range h.parts {
		c := g.asked
		c.Model, c.Conditions, c.Usage = cmp.Or(extras[i].Model, g.route.Model), p.Conditions, p.Usage
		add(c)
	}
	return own
}

// BatchCharge is the event of one result. It is for the gateway alone.
type BatchCharge struct {
	Event Event `json:"event"`
	Hold  int   `json:"hold"` // the index of the hold that covers it

	Stored     bool     `json:"-"` // the provider stores the response, so a later request can continue it
	Containers []string `json:"-"` // that the request names, so the response has not made them
}

// ChargeFor returns the event of a result, if it is billed. holds are the batch's. It is a part of its hold, so it is charged
// to the budgets and the period that have room for it, and does not end the hold. It is for the gateway alone.
func (t *Transport) ChargeFor(b *Batch, holds []BatchHold, result provider.BatchResult, metadata map[string]string) (c BatchCharge, billed bool) {
	if result.Response == nil {
		return c, false
	}
	return t.chargeFor(b, holds, digestOf(result.CustomID), metadata, result.Answer)
}

// chargeFor is ChargeFor for the request with that digest. read returns its response.
func (t *Transport) chargeFor(b *Batch, holds []BatchHold, digest string, metadata map[string]string, read func(*provider.Request) *provider.Answer) (c BatchCharge, billed bool) {
	request, known := b.Requests[digest]
	kind := &b.Kinds[request.Kind]
	r := kind.Terms.Request()
	if r.Endpoint.Free {
		return c, false
	}
	r.Input, r.Predicted, r.Reasoning = request.Input, request.Predicted, kind.Reasoning
	a := read(r)
	if a.Unbilled() {
		return c, false
	}
	g := &Governed{t: t, request: r, said: kind.Said, asked: b.Caller, route: b.Route, at: holds[kind.Hold].At}
	g.asked.Subjects, g.route.Model, g.event.Metadata = kind.Subjects, r.Model, metadata
	if id := holds[kind.Hold].Reservation; id != "" {
		g.event.Reservation = id + "/part"
	}
	g.main = g.mainPart()
	g.meterAtRoute()
	g.meter.Guess = meter.PlainGuess(meter.Measures{Pieces: kind.Pieces, Tokens: kind.Tokens})
	g.event = g.held(b.ID + "-" + digest)
	e := g.bill(a)
	if g.learnServed(a); a.Usage.Reasoning > 0 {
		g.meter.LearnReasoning(true)
	}
	g.meter.LearnLimit(a, request.Limit)
	if !known { // the provider bills it all the same
		e.mark("custom_id")
	}
	return BatchCharge{Event: e, Hold: kind.Hold, Stored: r.Stores(), Containers: kind.Terms.Containers}, true
}

// markBatchTotal says that a line is a share of a batch's total usage, because its results could not be read.
const markBatchTotal = "batch.usage"

// ChargesForTotal returns the events of a batch whose results are gone, from the total that the provider still
// reports. The total is divided among as many requests as have succeeded, by their estimated input: as one event it
// would have the price of a long context, and belong to one end user. The same arguments give the same events.
// It is for the gateway alone.
func (t *Transport) ChargesForTotal(b *Batch, holds []BatchHold, state provider.BatchState, metadata map[string]string) []BatchCharge {
	digests := slices.Sorted(maps.Keys(b.Requests))
	digests = digests[:min(int64(len(digests)), max(state.Succeeded, 1))]
	var whole, before int64
	for _, digest := range digests {
		whole += max(b.Requests[digest].Input, 1)
	}
	var charges []BatchCharge
	for _, digest := range digests {
		through := before + max(b.Requests[digest].Input, 1)
		share := func(total int64) int64 { return fraction(total, through, whole) - fraction(total, before, whole) }
		total := state.Usage
		u := provider.Usage{Cached: share(total.Cached), CacheCreation: share(total.CacheCreation), Reasoning: share(total.Reasoning)}
		u.Input = u.Cached + u.CacheCreation + share(max(0, total.Input-total.Cached-total.CacheCreation))
		u.Output = u.Reasoning + share(max(0, total.Output-total.Reasoning))
		c, billed := t.chargeFor(b, holds, digest, metadata, func(*provider.Request) *provider.Answer {
			return &provider.Answer{Model: state.Model, Usage: u, Told: true, Ended: true, Uncertain: []string{markBatchTotal}}
		})
		if before = through; billed {
			charges = append(charges, c)
		}
	}
	return charges
}

// fraction returns n × part / whole, rounded down. 0 ≤ part ≤ whole, and n is not negative.
func fraction(n, part, whole int64) int64 {
	hi, lo := bits.Mul64(uint64(n), uint64(part))
	quotient, _ := bits.Div64(hi, lo, uint64(whole))
	return int64(quotient)
}
