package ledger

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/verify"
)

// maxVerifications is how many ledgers a node verifies at once. A verification reads as fast as the
// disk allows, and keeps the state of its start on the disk.
const maxVerifications = 1

// The pace of a verification.
const (
	verifyRest     = 50 * time.Millisecond // the longest rest; it rests as long as it works
	verifyProgress = time.Second           // between two lines of progress in the answer; ten times that in the log
)

func (h *Handlers) verifyRoutes() {
	rt := api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/ledger/verify", ID: "verify-ledger", Tag: "ledger",
		Summary: "Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress", Reach: api.OfAccount, Needs: "ledger:read"}
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Content: map[string]*huma.MediaType{
			api.TypeJSON:   {Schema: api.SchemaOf[client.LedgerVerification](h.API)},
			api.TypeNDJSON: {Schema: api.SchemaOf[client.VerifyReport](h.API)},
		},
	}
	api.Register(h.API, &rt, op, func(_ context.Context, in *verifyInput) (*api.Stream, error) { return h.verifyLedger(in) })
}

type verifyInput struct {
	Account string `path:"account"`
	Accept  string `header:"Accept" hidden:"true"`
}

// verifyLedger answers with the result of a verification. If it cannot be finished, the answer is
// cut off.
func (h *Handlers) verifyLedger(in *verifyInput) (*api.Stream, error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	select {
	case h.verifies <- struct{}{}:
	default:
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This server is already verifying a ledger. Retry when it has finished.")
	}
	return api.NewStream(func(w http.ResponseWriter, r *http.Request) {
		defer func() { <-h.verifies }()
		streamed := streamType(in.Accept) == api.TypeNDJSON
		w.Header().Set("Content-Type", api.TypeJSON)
		if streamed {
			w.Header().Set("Content-Type", api.TypeNDJSON)
		}
		w.Header().Set(api.HeaderIndex, strconv.FormatUint(index, 10))
		log := h.Log().With("request", w.Header().Get(api.HeaderRequestID), "account", in.Account)
		rc := http.NewResponseController(w)
		p := &verifyPace{worked: time.Now(), told: time.Now(), logged: time.Now()}
		p.tell = func(done, total uint64) error {
			rc.SetWriteDeadline(time.Now().Add(api.WriteTimeout)) // only recorders in tests do not support it
			if time.Since(p.logged) >= 10*verifyProgress {
				p.logged = time.Now()
				log.Info("verifying a ledger", "done", done, "total", total)
			}
			if !streamed {
				return nil
			}
			if err := json.NewEncoder(w).Encode(client.VerifyReport{Progress: &client.VerifyProgress{Done: done, Total: total}}); err != nil {
				return err
			}
			return rc.Flush()
		}
		found, err := report.Verify(r.Context(), h.Machine(), in.Account, p.step(r.Context()))
		if err != nil {
			log.Info("verification cut off", "err", err)
			panic(http.ErrAbortHandler)
		}
		for i := range found.Faults {
			f := &found.Faults[i]
			log.Error("ledger verification found differences", "kind", f.Kind, "seq", f.Seq, "event", f.EventID, "where", f.Where, "expected", f.Want, "found", f.Found)
		}
		rc.SetWriteDeadline(time.Now().Add(api.WriteTimeout)) // only recorders in tests do not support it
		result := Verification(found)
		if streamed {
			json.NewEncoder(w).Encode(client.VerifyReport{Result: &result}) // fails only if the caller has gone
			return
		}
		json.NewEncoder(w).Encode(&result) // the same
	}), nil
}

// verifyPace makes a verification rest as long as it works, so it uses at most half of a processor.
type verifyPace struct {
	worked, told, logged time.Time
	tell                 func(done, total uint64) error
}

func (p *verifyPace) step(ctx context.Context) func(done, total uint64) error {
	return func(done, total uint64) error {
		if time.Since(p.told) >= verifyProgress {
			p.told = time.Now()
			if err := p.tell(done, total); err != nil {
				return err
			}
		}
		rest := time.NewTimer(min(verifyRest, time.Since(p.worked)))
		defer rest.Stop()
		select {
		case <-rest.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		p.worked = time.Now()
		return nil
	}
}

// Verification converts the result of a verification for the wire.
func Verification(v *verify.Report) client.LedgerVerification {
	w := client.LedgerVerification{
		Account: v.Account, Valid: v.Sound(), Index: v.Index, Lines: v.Lines, FirstSeq: v.First, LastSeq: v.Last, DroppedThrough: v.Dropped,
		Checked:   client.VerifiedRows{Events: v.Events, IndexRows: v.IndexRows, Budgets: v.Budgets, Sums: v.Sums, Statements: v.Statements, Credits: v.Credits},
		Unchecked: client.VerifiedRows{Budgets: v.UncheckedBudgets, Sums: v.UncheckedSums, Statements: v.UncheckedStatements},
		Faults:    []client.LedgerFault{}, FaultCount: v.FaultCount, WrittenOff: wireWriteOffs(v.WrittenOff),
	}
	if v.Head != ([32]byte{}) {
		w.Head = hex.EncodeToString(v.Head[:])
	}
	for _, f := range v.Faults {
		w.Faults = append(w.Faults, client.LedgerFault{Kind: f.Kind, Seq: f.Seq, EventID: f.EventID, Where: f.Where, Expected: f.Want, Found: f.Found})
	}
	return w
}
