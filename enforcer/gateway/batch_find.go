package gateway

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// If the response to a submission is lost, the provider may run and bill a batch whose id nobody knows. So the
// gateway looks for it in the provider's list. OpenAI's has the gateway's mark. Anthropic's has no place for one: it
// is the batch of that time and size that belongs to nobody, and whose results have the same custom_ids.
const (
	providerClock = 5 * time.Minute // how far a provider's clock may be off
	// findFor is how long after it was sent a batch may still appear.
	findFor      = changeTimeout + providerClock
	maxListPages = 10_000
)

// findBatch sets b.Remote if it finds the batch. It returns errNoSuchBatch once that is certain.
func (g *Gateway) findBatch(ctx context.Context, b *batch) error {
	certain := time.Since(b.Sent) > findFor
	cursor, query := "after", url.Values{"limit": {"100"}}
	if b.Path == anthropicBatches {
		cursor = "after_id"
	}
	for range maxListPages {
		text, err := g.askAbout(ctx, b, b.Path, query)
		var page filePage
		if err == nil {
			err = jsonbound.Unmarshal(text, &page, maxListValues)
		}
		if err != nil {
			return err
		}
		more := page.HasMore && len(page.Data) > 0
		for _, object := range page.Data { // the newest first
			state, err := provider.ReadBatchState(object)
			if err != nil {
				return err
			}
			is, maybe, err := g.isBatch(ctx, b, state)
			if err != nil {
				return err
			}
			if is {
				b.Remote, b.Hidden = state.ID, b.Path == anthropicBatches && b.Scope != ownScope
				g.log.Info("a batch whose submission was not confirmed has been found at the provider", "batch", b.Remote, "account", b.Account)
				return g.batches.dir.save(&b.batchRecord)
			}
			certain, more = certain && !maybe, more && !state.Created.Before(b.Sent.Add(-providerClock))
			query.Set(cursor, state.ID)
		}
		if !more && certain {
			return errNoSuchBatch
		}
		if !more {
			return nil
		}
	}
	return errors.New("the provider's list of batches does not end")
}

// isBatch reports whether a batch at the provider is b, or may turn out to be when it ends.
func (g *Gateway) isBatch(ctx context.Context, b *batch, state provider.BatchState) (is, maybe bool, err error) {
	if b.Path == openAIBatches || !isBatchID(state.ID) {
		return state.Mark == b.ID && isBatchID(state.ID), false, nil
	}
	if b.others[state.ID] || state.Requests != b.Requests || state.Created.Before(b.Sent.Add(-providerClock)) || state.Created.After(b.Sent.Add(findFor)) {
		return false, false, nil
	}
	ref := provider.Reference{Kind: provider.ObjectBatch, ID: state.ID}
	k, err := g.responses.look(ctx, owner{account: b.Account}, []provider.Reference{ref})
	if err != nil {
		return false, false, err
	}
	if _, own := k.find(b.Account, ref); !own && !k.foreign[state.ID] {
		if !state.Ended {
			return false, true, nil
		}
		if is, err = g.claimBatch(ctx, b, state); is || err != nil {
			return is, false, err
		}
	}
	if b.others == nil {
		b.others = map[string]bool{}
	}
	b.others[state.ID] = true
	return false, false, nil
}

// claimBatch reports whether a batch has b's custom_ids, and no other submission has claimed it. A client that
// retries makes several that look alike. The claim is a ledger line without amounts, since the ledger takes an id once.
func (g *Gateway) claimBatch(ctx context.Context, b *batch, state provider.BatchState) (is bool, err error) {
	errOther := errors.New("another batch")
	err = g.withPlan(ctx, b, func(plan *batchplan.Plan) error {
		if err := g.eachResult(ctx, b, state, func(r provider.BatchResult) error {
			if !plan.Has(r.CustomID) {
				return errOther
			}
			return nil
		}); err != nil {
			return err
		}
		who := plan.Caller
		answer, err := g.record(ctx, []client.Event{{
			ID: "claim-" + state.ID, Account: who.Account, Entities: who.Entities, Key: who.Key, Member: who.Member,
			Usage: client.Usage{"requests": 0}, Metadata: map[string]string{"batch": state.ID, "submission": b.ID},
		}})
		is = err == nil && (len(answer.Rejected) == 0 || answer.Rejected[0].Code != codeConflict)
		return err
	})
	if errors.Is(err, errOther) {
		return false, nil
	}
	return is, err
}
