package ledger

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) adjustmentRoutes() {
	const path = "/v1/accounts/{account}/adjustments"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "adjust-event", Tag: "ledger",
		Summary: "Void, adjust or reprice an event; this adds a ledger line and never edits one", Reach: api.OfAccount, Needs: "ledger:correct"}, h.adjust)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/reprice", ID: "reprice-events", Tag: "ledger",
		Summary: "Reprice the events of a model and a time range, a page at a time; a cost that was adjusted by hand stays, and a dry run shows the differences", Reach: api.OfAccount, Needs: "ledger:correct"}, h.repriceEvents)
	h.refundRoutes()
}

type adjustInput struct {
	Account string `path:"account"`
	Body    client.Adjustment
}

func (h *Handlers) adjust(ctx context.Context, in *adjustInput) (*api.Response[client.Adjustment], error) {
	x := &in.Body
	if x.ID == "" {
		x.ID = "adj_" + ulid.Make().String()
	}
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	if h.repeated(in.Account, x) {
		return h.adjusted(in.Account, x, fsm.Correction{ID: x.ID})
	}
	c, err := h.correction(in.Account, x)
	if err != nil {
		return nil, err
	}
	if x.DryRun {
		return h.adjusted(in.Account, x, c)
	}
	if err := h.Propose(ctx, fsm.Correct{Account: in.Account, Items: []fsm.Correction{c}}); err != nil {
		return nil, withoutPrefix(err, "items[0].")
	}
	return h.adjusted(in.Account, x, c)
}

// withoutPrefix renames the fields of a rejection to those in the body of one adjustment.
func withoutPrefix(err error, prefix string) error {
	rejected, ok := errors.AsType[*schema.Error](err)
	if !ok {
		return err
	}
	e := *rejected
	e.Fields = slices.Clone(e.Fields)
	for i := range e.Fields {
		e.Fields[i].Field = strings.TrimPrefix(e.Fields[i].Field, prefix)
	}
	return &e
}

// repeated reports whether an adjustment is a repricing that was made before. The state machine
// recognizes other repeats by their content, but that of a repricing depends on when it is
// computed.
func (h *Handlers) repeated(account string, x *client.Adjustment) bool {
	if x.Kind != schema.KindReprice || x.DryRun {
		return false
	}
	line, err := h.Machine().Correction(account, x.ID)
	return err == nil && line.Kind == schema.KindReprice && line.Event.ID == x.EventID
}

// correction converts an adjustment for the state machine.
func (h *Handlers) correction(account string, x *client.Adjustment) (fsm.Correction, error) {
	c := fsm.Correction{ID: x.ID, Event: x.EventID, Seq: x.EventSeq, Kind: x.Kind, Reason: x.Reason}
	if x.Kind != schema.KindReprice {
		if x.PriceVersion != 0 {
			return c, api.InvalidField("price_version", "A price version can be used only to reprice a call. Leave the version out, or set \"kind\" to \"reprice\".")
		}
		for capability, amount := range x.Usage {
			c.Usage = append(c.Usage, schema.Quantity{Capability: capability, Amount: amount})
		}
		sorting.By(c.Usage, func(a, b schema.Quantity) int { return cmp.Compare(a.Capability, b.Capability) })
		return c, nil
	}
	if len(x.Usage) > 0 {
		return c, api.InvalidField("usage", "You cannot enter amounts when you reprice a call. Leave them out to use the price book, or set \"kind\" to \"adjust\" to use your amounts.")
	}
	r, err := h.Machine().RepriceLine(account, x.EventID, x.EventSeq, x.PriceVersion)
	if err != nil {
		return c, err
	}
	if r.Why != "" {
		return c, schema.Refusal(schema.CodeConflict, "The call %q cannot be repriced. %s", x.EventID, r.Why)
	}
	return r.Correction(x.ID, x.Reason), nil
}

// adjusted answers with what the event counts as. In a dry run, that includes the correction.
func (h *Handlers) adjusted(account string, x *client.Adjustment, c fsm.Correction) (*api.Response[client.Adjustment], error) {
	out := &api.Response[client.Adjustment]{Index: h.Applied(), Body: *x}
	_, counts, void, err := h.Machine().CorrectedLine(account, x.EventID, x.EventSeq)
	if err != nil {
		return nil, err
	}
	after := map[string]int64{}
	for _, q := range counts {
		after[q.Capability] = q.Amount
	}
	if !x.DryRun {
		out.Body.CountsAs = after
		line, err := h.Machine().Correction(account, c.ID)
		if err != nil {
			return nil, err
		}
		if line.Seq != 0 {
			out.Body.Seq = &line.Seq
		}
		return out, nil
	}
	if void {
		return nil, schema.Refusal(schema.CodeConflict, "The call %q has been voided, so it cannot be corrected.", x.EventID)
	}
	for _, q := range c.Usage {
		after[q.Capability] = q.Amount
	}
	if c.Kind == schema.KindVoid {
		for capability := range after {
			after[capability] = 0
		}
	}
	out.Body.CountsAs = after
	return out, nil
}

type repriceInput struct {
	Account string `path:"account"`
	Body    client.Repricing
}

// repriceEvents reprices one page of the ledger, oldest first. It proposes all changes of the page
// as one command, all or none.
func (h *Handlers) repriceEvents(ctx context.Context, in *repriceInput) (*api.Response[client.Repriced], error) {
	q := &in.Body
	var from, to time.Time
	if q.From != nil {
		from = *q.From
	}
	if q.To != nil {
		to = *q.To
	}
	filter := ledger.Filter{Model: q.Model, OldestFirst: true}
	var err error
	if filter.From, filter.To, err = api.TimeRange(from, to); err != nil {
		return nil, err
	}
	after, err := api.SeqAfter(q.After)
	if err != nil {
		return nil, err
	}
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	lines, next, err := h.Machine().ListLedger(ctx, in.Account, filter, after, cmp.Or(q.Limit, repriceDefault))
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.Repriced]{Body: client.Repriced{Items: []client.RepricedEvent{}, DryRun: q.DryRun, Next: api.OrNull(api.SeqCursor(next))}}
	var todo []fsm.Correction
	job, repricer := ulid.Make().String(), h.Machine().Repricer()
	for i := range lines {
		if lines[i].Kind != schema.KindUsage {
			continue
		}
		// The line is named by its number, because its ID may have been used again.
		r, err := repricer.Line(lines[i].Event.Account, lines[i].Event.ID, lines[i].Seq, q.PriceVersion)
		if err != nil {
			return nil, err
		}
		out.Body.Looked++
		if r.Why != "" || !r.Changes {
			continue
		}
		if r.IsManual {
			out.Body.Kept++
			continue
		}
		out.Body.Items = append(out.Body.Items, client.RepricedEvent{EventID: r.Event, From: r.From, To: r.To})
		todo = append(todo, r.Correction("rpr_"+job+"_"+api.SeqCursor(lines[i].Seq), q.Reason))
	}
	if len(todo) > 0 && !q.DryRun {
		correct := fsm.Correct{Account: in.Account, Items: todo, KeepsManualCosts: h.Machine().Version() >= schema.Version14}
		if err := h.Propose(ctx, correct); err != nil {
			return nil, err
		}
	}
	out.Index = h.Applied()
	return out, nil
}

// repriceDefault is how many lines one call looks at by default.
const repriceDefault = 500
