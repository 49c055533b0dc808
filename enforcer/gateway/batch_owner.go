package gateway

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/origin"
)

// Only the gateway that submitted a batch charges it. Any gateway shows it to its account, by the cluster's record:
//
//	Model      tagBatch, or tagFound
//	Unsettled  its results are not charged yet, so they must not be deleted
//	Tokens     the Unix time at which nobody will charge them any more
//
// The record of an output or error file has tagFileOf and the batch's id as its Model.
const (
	tagBatch  = "bursar:batch"
	tagFound  = "bursar:batch?" // probably the account's, which is enough to charge it but not to show it
	tagFileOf = "bursar:batch/"

	openAIBatches    = "/v1/batches"
	anthropicBatches = "/v1/messages/batches"
)

// findMaker finds the key of a batch that an earlier process has submitted.
func (g *Gateway) findMaker(ctx context.Context, b *batch) error {
	if b.key != "" {
		return nil
	}
	return g.withPlan(ctx, b, func(plan *batchplan.Plan) error {
		b.key = plan.Caller.Key
		return nil
	})
}

// findProject has what a batch has made belong where the batch does: its key may have been moved or deleted since.
func (g *Gateway) findProject(ctx context.Context, b *batch) error {
	ref := provider.Reference{Kind: provider.ObjectBatch, ID: b.Remote}
	k, err := g.responses.look(ctx, owner{account: b.Account}, []provider.Reference{ref})
	if err != nil {
		return err
	}
	if object, known := k.find(b.Account, ref); known {
		if b.project = object.Project; b.project == "" { // the whole account's
			b.key = ""
		}
	}
	return nil
}

// isShown reports whether an account may see an object that is recorded as its own.
func isShown(object *nodeapi.StoredResponse) bool { return object.Model != tagFound }

// objectOf returns an object if who may use it, or nil.
func (g *Gateway) objectOf(ctx context.Context, who owner, ref provider.Reference) (*nodeapi.StoredResponse, error) {
	object, err := g.responses.of(ctx, who, ref)
	if object == nil || !isShown(object) {
		return nil, err
	}
	return object, err
}

// modelOf returns the model that has made an object, if one has.
func modelOf(object *nodeapi.StoredResponse) string {
	if object.Kind != "" {
		return ""
	}
	return object.Model
}

// readBatch passes on a request that is answered with a batch object.
func (g *Gateway) readBatch(c *objectCall) error {
	return g.passThen(c.r.Context(), c, func(resp *http.Response) {
		replaceBody(resp, g.shownBatch(c, c.object, peek(resp)))
	})
}

// shownBatch returns a batch object as the client gets it. The files that it names are the account's from then on.
func (g *Gateway) shownBatch(c *objectCall, batch *nodeapi.StoredResponse, object []byte) []byte {
	state, err := provider.ReadBatchState(object)
	if err != nil {
		return object
	}
	if state.Ended {
		g.batches.wake(batch.Account, batch.ID)
	}
	g.keepBatchFiles(c.r.Context(), batch, state)
	settings, _ := g.settings.of(c.r.Context(), g.opts.Client, batch.Account) // without them, the request shows the address
	return provider.WithResultsURL(object, originOf(settings.GatewayURL, c.r)+anthropicBatches+"/"+batch.ID+"/results")
}

func (g *Gateway) keepBatchFiles(ctx context.Context, batch *nodeapi.StoredResponse, state provider.BatchState) {
	for _, id := range []string{state.OutputFile, state.ErrorFile} {
		if id == "" {
			continue
		}
		ref := provider.Reference{Kind: provider.ObjectFile, ID: id}
		if k, err := g.responses.look(ctx, owner{account: batch.Account}, []provider.Reference{ref}); err == nil {
			if _, known := k.find(batch.Account, ref); known {
				continue // each report is a write of the cluster
			}
		}
		g.keep(ctx, nodeapi.StoredResponse{
			ID: id, Kind: string(ref.Kind), Account: batch.Account, Key: batch.Key, Project: batch.Project, Provider: batch.Provider, Scope: batch.Scope, Model: tagFileOf + batch.ID,
		})
	}
}

// originOf returns how links to the gateway begin. Behind a proxy that does not tell the scheme it returns nothing, and
// SDKs add their base URL: a guess could have them send a key unencrypted.
func originOf(configured string, r *http.Request) string {
	base, isGuess := origin.Of(configured, r)
	if isGuess {
		return ""
	}
	return base
}

// removeResults deletes a batch or a file. If that has results which are not charged yet, it waits a while for that.
func (g *Gateway) removeResults(c *objectCall) error {
	ref := provider.Reference{Kind: provider.ObjectBatch, ID: c.object.ID}
	if c.kind == provider.ObjectFile {
		var ofBatch bool
		if ref.ID, ofBatch = strings.CutPrefix(c.object.Model, tagFileOf); !ofBatch {
			return g.remove(c)
		}
	}
	g.batches.wake(c.who.Account, ref.ID)
	for end := time.Now().Add(settleWait); ; time.Sleep(settleLook) {
		batch, err := g.objectOf(c.r.Context(), ownerOf(c.who), ref)
		switch {
		case err != nil:
			return err
		case batch == nil || !batch.Unsettled || time.Now().Unix() > batch.Tokens:
			return g.remove(c)
		case time.Now().After(end):
			return badBody("You cannot delete this batch or its results until Bursar has recorded the batch's cost. Wait until a minute after the batch ends, then retry.")
		}
	}
}
