package gateway

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// submitMessages submits a batch of Anthropic's, whose requests are in the body.
func (g *Gateway) submitMessages(c *objectCall) error {
	all, err := provider.ReadMessageBatch(c.body)
	if err != nil {
		return err
	}
	to := slices.DeleteFunc(c.to, func(t route) bool { return t.Kind != KindAnthropic })
	if len(to) == 0 {
		return &noProviderError{"", "Message batches need an Anthropic provider, and none is configured. Ask an admin to add one."}
	}
	return g.submit(c, all, to, func(string) []byte { return provider.MessageBatchBody(c.body, all) })
}

// submitFile submits a batch of OpenAI's. The provider has its requests, in a file that any gateway may have uploaded.
func (g *Gateway) submitFile(c *objectCall) error {
	order, err := provider.ReadBatchOrder(c.body)
	if err != nil {
		return err
	}
	ref := provider.Reference{Kind: provider.ObjectFile, ID: order.File}
	file, err := g.objectOf(c.r.Context(), ownerOf(c.who), ref)
	if err != nil {
		return err
	}
	at, ok := g.providerOf(file)
	if !ok || !isPathID(order.File) {
		return notFound(ref)
	}
	if at.Kind != KindOpenAI {
		return &noProviderError{"input_file_id", "The provider that stores this file does not support batches. Use a provider of the kind openai."}
	}
	resp, err := g.exchange(c.r.Context(), c.r, at, objectRequest{method: http.MethodGet, path: "/v1/files/" + order.File + "/content"})
	if err != nil {
		g.notReached(c, at, err)
		return nil
	}
	if resp.StatusCode != http.StatusOK {
		g.relayFrom(at, c.w, c.r, resp)
		return nil
	}
	content, err := c.memory.ReadAll(resp.Body, min(resp.ContentLength, maxUpload), maxUpload)
	resp.Body.Close()
	switch {
	case errors.Is(err, bodies.ErrFull):
		return err
	case errors.Is(err, bodies.ErrTooLarge):
		return batchTooLarge(provider.LastLine(content))
	case err != nil:
		g.notReached(c, at, err)
		return nil
	}
	all, err := provider.ReadBatchFile(order.Endpoint, content)
	if err != nil {
		return err
	}
	return g.submit(c, all, []route{at}, order.Body)
}

// inBatch makes a refusal name the request that it is about.
func inBatch(r provider.BatchRequest, err error) error {
	if m, ok := errors.AsType[*noProviderError](err); ok {
		return &noProviderError{m.param, "In " + r.Place + " of the batch: " + m.message}
	}
	if m, ok := errors.AsType[*noObjectError](err); ok {
		return &noObjectError{m.param, "In " + r.Place + " of the batch: " + m.message}
	}
	if d := decisionOf(err); d.Code == client.CodeModelUnpriced {
		d.Detail = "In " + r.Place + " of the batch: " + d.Detail
	} else if d.Detail != "" {
		d.Detail += ", in " + r.Place + " of the batch"
	}
	return provider.InBatch(r.Place, err)
}

// placeBatch returns the providers that have every model and object that the requests name.
func (g *Gateway) placeBatch(c *objectCall, all []provider.BatchRequest, to []route) ([]route, error) {
	ctx, configured := c.r.Context(), g.providers(c.who.Account)
	models, named := map[string]bool{}, map[provider.Reference]bool{}
	for _, r := range all {
		if !models[r.Model] {
			models[r.Model] = true
			serving := routes(configured, r.Endpoint, r.Model)
			if to = slices.DeleteFunc(to, func(t route) bool {
				return !slices.ContainsFunc(serving, func(s route) bool { return s.is(t.ID, t.scope()) })
			}); len(to) == 0 {
				return nil, inBatch(r, &noProviderError{"model", "No provider serves both the model " + r.Model + " and the batch's other models. Split the batch by provider."})
			}
		}
		refs, err := r.References()
		refs = slices.DeleteFunc(slices.Clone(refs), func(ref provider.Reference) bool { return named[ref] })
		for _, ref := range refs {
			named[ref] = true
		}
		if r.Previous != "" && err == nil {
			to, err = g.place(c.r, r.Request, ownerOf(c.who), to)
		} else if err == nil {
			to, err = g.locate(ctx, ownerOf(c.who), refs, to)
		}
		if err != nil {
			return nil, inBatch(r, err)
		}
	}
	return to, nil
}

// draftBatch has every request judged.
func (g *Gateway) draftBatch(
	c *objectCall, all []provider.BatchRequest, at route, choice *failover.Choice,
) (*batchplan.Draft, error) {
	who := c.who
	who.Repeated = choice.Counted
	draft, only := batchplan.NewDraft(g.transport, who), []Provider{*at.Provider}
	for _, r := range all {
		found := routes(only, r.Endpoint, r.Model)
		if len(found) == 0 { // the providers have just been changed
			return nil, inBatch(r, noRoute(only, r.Endpoint, r.Model))
		}
		if found[0].model != r.Model && at.Kind == KindOpenAI {
			return nil, inBatch(r, &provider.BodyError{Param: "model", Message: fmt.Sprintf("The model %s is an alias, which the provider cannot read in a batch file. Write %s instead.", r.Model, found[0].model)})
		}
		subjects, err := g.subjectsWith(c.r, r.Request, &c.who)
		if err != nil {
			return nil, err
		}
		if choice.Tags {
			subjects = withProvider(subjects, at.ID)
		}
		if placesTaken(subjects) > client.MaxSubjects {
			return nil, errNoPlaceForProvider
		}
		billing := found[0].billing()
		billing.Choice = choice
		if err := draft.Add(c.r.Context(), r, billing, subjects); err != nil {
			return nil, inBatch(r, err)
		}
	}
	return draft, nil
}

// submit judges, reserves and sends a batch. body returns what the provider gets, given the batch's mark.
func (g *Gateway) submit(c *objectCall, all []provider.BatchRequest, to []route, body func(mark string) []byte) error {
	noted, err := metadata(c.r)
	if err != nil {
		return err
	}
	if err := c.memory.Grow(int64(len(all)) * batchRequestBytes); err != nil {
		return err
	}
	if to, err = g.placeBatch(c, all, to); err != nil {
		return err
	}
	var rounds budgetRounds
	if rounds.Tags, err = g.askProviderBudgets(c.r.Context(), c.who.Account); err != nil {
		return err
	}
	said := modelsOf(all)
	for len(to) > 0 {
		rounds.HasOthers = len(to) > 1 && to[0].refusals.count == 0 // a batch is costly to draft, so its second round is the last
		err := g.submitTo(c, all, to[0], &rounds.Choice, maps.Clone(noted), body)
		if !isProvidersBudget(err) {
			return err
		}
		to = rounds.passOver(to, err)[1:]
		restoreModels(all, said)
	}
	refusal := noProviderLeft(rounds.refusal)
	g.reportUnseen(&c.who, said[0], refusal)
	return refusal
}

// modelsOf returns the model of each request.
func modelsOf(all []provider.BatchRequest) []string {
	models := make([]string, len(all))
	for i, r := range all {
		models[i] = r.Model
	}
	return models
}

// restoreModels undoes a draft, which gives each request the provider's name for its model.
func restoreModels(all []provider.BatchRequest, models []string) {
	for i, r := range all {
		r.Model = models[i]
	}
}

// submitTo is submit at one provider. noted is the metadata of the batch's lines.
func (g *Gateway) submitTo(
	c *objectCall, all []provider.BatchRequest, at route, choice *failover.Choice, noted map[string]string, body func(string) []byte,
) error {
	if err := at.missingSecrets(); err != nil { // before the reservation, which a failed submission keeps
		return err
	}
	draft, err := g.draftBatch(c, all, at, choice)
	if err != nil {
		return err
	}
	maps.Copy(noted, map[string]string{"provider": at.ID, "provider_scope": at.scope()})
	b := &batch{
		key: c.who.KeyID,
		ID:  draft.ID, Account: c.who.Account, Provider: at.ID, Scope: at.scope(), Path: c.path, Requests: int64(len(all)), Metadata: noted,
		APIVersion: c.r.Header.Get("Anthropic-Version"), Betas: c.r.Header.Values("Anthropic-Beta"),
	}
	if err := g.batches.add(b); err != nil {
		return err
	}
	defer g.batches.follow(b) // whatever happens from here on, that ends it
	unstored := func(err error) error {
		if err != nil {
			g.log.Error("a batch is refused because it cannot be stored", "account", b.Account, "error", err)
		}
		return err
	}
	b.Holds, err = draft.Reserve(c.r.Context(), func(holds []batchplan.Hold) error {
		b.Holds = holds
		return unstored(cmp.Or(g.batches.dir.writePlan(&draft.Plan), g.batches.dir.save(&b.batchRecord)))
	})
	choice.Counted = choice.Counted || len(b.Holds) > 0
	if err = cmp.Or(err, c.r.Context().Err()); err == nil {
		b.Sent, b.extended = time.Now(), time.Now()
		err = unstored(g.batches.dir.save(&b.batchRecord))
	}
	ctx, cancel := c.changing()
	defer cancel()
	if err != nil {
		g.abandon(ctx, b)
		return err
	}
	c.body = body(b.ID)
	g.sendBatch(ctx, c, b, at)
	return nil
}

// abandon frees the holds of a batch that the provider certainly does not have, before the client tries again.
func (g *Gateway) abandon(ctx context.Context, b *batch) {
	if !b.Sent.IsZero() {
		b.Sent = time.Time{}
		_ = g.batches.dir.save(&b.batchRecord) // after a failure, the next start looks for the batch and finds none
	}
	_ = g.releaseBatch(ctx, b) // its follower tries again
}

// sendBatch sends a batch that is reserved and stored, and answers the client.
func (g *Gateway) sendBatch(ctx context.Context, c *objectCall, b *batch, at route) {
	var sought, connected atomic.Bool
	resp, err := g.exchange(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { sought.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), c.r, at, c.objectRequest)
	// A provider that cannot be reached cannot be searched either, so the whole hold would be charged in the end.
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" || err != nil && sought.Load() && !connected.Load() || errors.Is(err, errRedirect) {
		g.abandon(ctx, b)
		g.notReached(c, at, err)
		return
	}
	if err == nil && refusesBatch(resp) {
		g.abandon(ctx, b)
		g.relayFrom(at, c.w, c.r, resp)
		return
	}
	if err == nil {
		defer resp.Body.Close()
		err = c.readWhole(resp)
	}
	if err == nil {
		object := peek(resp)
		if state, _ := provider.ReadBatchState(object); resp.StatusCode/100 == 2 && isBatchID(state.ID) {
			b.Remote = state.ID
			if err := cmp.Or(g.batches.dir.save(&b.batchRecord), g.register(ctx, b, true)); err != nil {
				g.log.Warn("a batch is submitted, but not recorded yet", "batch", b.Remote, "error", err)
			}
			replaceBody(resp, g.shownBatch(c, b.object(true), object))
			relay(c.w, resp)
			return
		}
		err = statusError(resp.StatusCode)
	}
	g.log.Warn("it is unknown whether a provider has received a batch: the gateway is looking for it", "provider", at.ID, "account", b.Account, "error", err)
	c.w.Header().Set("X-Should-Retry", "false") // an SDK would pay for the batch twice
	g.refuse(c.w, c.r, dialectOf(c.r), provider.BadProvider, "", "The provider did not confirm this batch, but may have received it. Do not resend it yet, or you could pay twice. "+
		"The gateway keeps the cost reserved while it checks with the provider.")
}

// refusesBatch reports whether a response proves that the provider has not taken a batch. A 503 does not: a proxy
// also sends one if its connection breaks after the request.
func refusesBatch(resp *http.Response) bool {
	status := resp.StatusCode
	return status != http.StatusRequestTimeout && status != http.StatusServiceUnavailable && (status/100 == 4 || nothingDone(resp, nil))
}

// isBatchID reports whether an id fits a path, and the records of the batch and its files.
func isBatchID(id string) bool {
	const most = 100 // bytes
	return isPathID(id) && len(id) <= most
}

// replaceBody gives a response another body.
func replaceBody(resp *http.Response, body []byte) {
	resp.Body, resp.ContentLength = readCloser{bytes.NewReader(body), resp.Body}, int64(len(body))
}
