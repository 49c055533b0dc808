package gateway

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Results become events once, in a file, and only that file is sent. So every repetition has the same ids and amounts.
//
// The hazard: while a gateway is away for two days, its holds expire and a node charges them. The results must
// then not be charged on top. So the first charge under each hold takes the id that the node would use, and is
// sent before the others. The ledger takes an id once, which decides who charges that hold's requests.
const (
	maxResultLine = 128 << 20 // bytes; a result may have images
	chargesAtOnce = 500
	chargeBytes   = 512 << 10 // of one ingest, after which no event is added
	maxLedgerID   = 64        // bytes of a custom_id that its ledger line shows
)

const collectPoll = 100 * time.Millisecond

// withPlan calls f with the batch's plan, once few enough others are in memory. An account's own provider may take an
// hour to send results, so no account gets all places.
func (g *Gateway) withPlan(ctx context.Context, b *batch, f func(*batchplan.Plan) error) error {
	for !g.batches.collecting.Take(b.Account, 1, collectPlaces) {
		select {
		case <-time.After(collectPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer g.batches.collecting.Give(b.Account, 1)
	plan := new(batchplan.Plan)
	if err := g.batches.dir.read(b.ID, extPlan, plan); err != nil {
		return err
	}
	return f(plan)
}

// eachResult calls f with the results of a batch that has ended, each once. It fails unless it has seen all that are billed.
func (g *Gateway) eachResult(ctx context.Context, b *batch, state provider.BatchState, f func(provider.BatchResult) error) error {
	path := b.Path + "/" + state.ID + "/results"
	if b.Path == openAIBatches {
		if state.OutputFile == "" && state.Succeeded == 0 {
			return nil
		}
		if path = "/v1/files/" + state.OutputFile + "/content"; !isPathID(state.OutputFile) {
			return errors.New("the batch has results, but no output file")
		}
	}
	ctx, cancel := context.WithTimeout(ctx, resultsTimeout)
	defer cancel()
	body, err := g.fetch(ctx, b, path, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	lines, seen, succeeded := bufio.NewScanner(body), map[string]bool{}, int64(0)
	lines.Buffer(nil, maxResultLine)
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		result, err := provider.ReadBatchResult(lines.Bytes())
		if err == nil && int64(n) > 2*b.Requests {
			err = errors.New("there are far more results than the batch has requests")
		}
		if err != nil {
			return errors.Join(fmt.Errorf("line %d of the results: %w", n, err), lines.Err())
		}
		if seen[result.CustomID] {
			continue
		}
		if result.Response != nil {
			seen[result.CustomID], succeeded = true, succeeded+1
		}
		if err := f(result); err != nil {
			return err
		}
	}
	if lines.Err() == nil && succeeded < state.Succeeded {
		return fmt.Errorf("the results have %d of %d responses", succeeded, state.Succeeded)
	}
	return lines.Err()
}

// collect stores the charges of a batch that has ended.
func (g *Gateway) collect(ctx context.Context, b *batch, state provider.BatchState) error {
	return g.withPlan(ctx, b, func(plan *batchplan.Plan) error {
		return g.batches.dir.write(b.ID, extCharges, func(to *json.Encoder) error {
			begun := make([]bool, len(b.Holds))
			store := func(c batchplan.Charge) error {
				if !begun[c.Hold] {
					begun[c.Hold], c.Event.ID = true, b.Holds[c.Hold].EventID
				}
				return to.Encode(c)
			}
			err := g.eachResult(ctx, b, state, func(result provider.BatchResult) error {
				c, billed := plan.ChargeFor(g.transport, b.Holds, result, b.metadataOf(result))
				if !billed {
					return nil
				}
				if !b.Hidden {
					g.keepMadeBy(b, c, result)
				}
				return store(c)
			})
			// An output file may expire an hour after it is made, but the batch keeps its total usage.
			if !errors.Is(err, statusError(http.StatusNotFound)) || state.Usage.Input == 0 {
				return err
			}
			for _, c := range plan.ChargesForTotal(g.transport, b.Holds, state, b.metadataOf(provider.BatchResult{})) {
				if err := store(c); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// metadataOf returns the metadata of a result's ledger line.
func (b *batch) metadataOf(result provider.BatchResult) map[string]string {
	const most = maxMetadataPairs + 3 // and the response's id
	m := maps.Clone(b.Metadata)
	m["batch"] = b.Remote
	if id := result.CustomID; id != "" && len(m) < most && len(id) <= maxLedgerID && !strings.ContainsFunc(id, isControl) {
		m["custom_id"] = id
	}
	return m
}

// keepMadeBy notes a response, and the objects that it has made, as the account's.
func (g *Gateway) keepMadeBy(b *batch, c batchplan.Charge, result provider.BatchResult) {
	at, ok := g.providerOf(b.object(true))
	if !ok {
		return
	}
	if e := c.Event; c.Stored {
		g.responses.made(nodeapi.StoredResponse{
			ID: e.Metadata["answer"], Account: b.Account, Provider: b.Provider, Scope: b.Scope, Model: e.Model, Tokens: e.Usage["input_tokens"] + e.Usage["output_tokens"],
			Key: b.key, Project: b.project,
		})
	}
	named := make([]provider.Reference, len(c.Containers))
	for i, id := range c.Containers {
		named[i].ID = id
	}
	g.newMaker(owner{b.Account, b.key, b.project}, at, false, named).made.Read(result.Response)
}

// chargeBatch has the ledger take the batch's charges.
func (g *Gateway) chargeBatch(ctx context.Context, b *batch) error {
	isFirst := func(c batchplan.Charge) bool { return c.Event.ID == b.Holds[c.Hold].EventID }
	expired := map[string]bool{} // holds, by their events
	b.taken = map[string]bool{}
	if err := g.sendCharges(ctx, b, func(c batchplan.Charge) bool {
		b.taken[b.Holds[c.Hold].EventID] = true
		return isFirst(c)
	}, func(_ int, conflicts []string) {
		for _, id := range conflicts {
			expired[id] = true
			g.log.Error("a batch's reservation has expired and was charged in place of its results: correct that line with `bursar ledger adjust`", "batch", b.Remote, "account", b.Account, "event", id)
		}
	}); err != nil {
		return err
	}
	skip := b.charged // by an earlier try
	return g.sendCharges(ctx, b, func(c batchplan.Charge) bool {
		if isFirst(c) || expired[b.Holds[c.Hold].EventID] {
			return false
		}
		skip--
		return skip < 0
	}, func(sent int, _ []string) { b.charged += sent })
}

// sendCharges records the charges that wanted chooses. sent is told of each ingest that a majority of the nodes has,
// and of the ids in it that other events had taken.
func (g *Gateway) sendCharges(ctx context.Context, b *batch, wanted func(batchplan.Charge) bool, sent func(events int, conflicts []string)) error {
	var some []client.Event
	size := 0
	flush := func() error {
		if len(some) == 0 {
			return nil
		}
		answer, err := g.record(ctx, some)
		if err != nil {
			return err
		}
		var conflicts []string
		for _, why := range answer.Rejected {
			if why.Code == codeConflict {
				conflicts = append(conflicts, why.ID)
			} else if i := slices.IndexFunc(some, func(e client.Event) bool { return e.ID == why.ID }); i >= 0 {
				journal.LogRejected(g.log.With("batch", b.Remote), some[i], why)
			}
		}
		if answer.Accepted == len(some) { // a repetition is not counted again
			for _, e := range some {
				g.metrics.settled(e)
			}
		}
		sent(len(some), conflicts)
		some, size = some[:0], 0
		return nil
	}
	if err := g.batches.dir.eachCharge(b.ID, func(c batchplan.Charge, n int) error {
		if !wanted(c) {
			return nil
		}
		if some, size = append(some, c.Event), size+n; len(some) < chargesAtOnce && size < chargeBytes {
			return nil
		}
		return flush()
	}); err != nil {
		return err
	}
	return flush()
}

const codeConflict = "id_conflict"

// record is Client.Ingest with an outcome that is final.
func (g *Gateway) record(ctx context.Context, events []client.Event) (*client.IngestResponse, error) {
	answer, err := g.opts.Client.Ingest(ctx, events)
	if err != nil {
		return nil, err
	}
	if answer.Durability != client.DurabilityQuorum {
		return nil, errors.New("only one node has the events so far")
	}
	for _, why := range answer.Rejected {
		mayPassLater := why.Code == client.ErrNotFound.Code || why.Code == client.ErrInvalidRequest.Code // with another token, or a newer node
		if mayPassLater {
			return nil, &client.RejectedError{Rejection: why}
		}
	}
	return answer, nil
}
