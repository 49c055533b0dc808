package ledger

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MaxLedgerReads bounds the reads of the store for one page. Each looks at a bounded number of
// lines, and a narrow filter may match none of them.
const MaxLedgerReads = 16

func (h *Handlers) ledgerRoutes() {
	rt := api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/ledger", ID: "list-ledger", Tag: "ledger",
		Summary: "The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity,key", Own: people.KeyOwn, Mine: true}
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Content: map[string]*huma.MediaType{
			api.TypeJSON:   {Schema: api.SchemaOf[client.List[client.LedgerLine]](h.API)},
			api.TypeNDJSON: {Schema: api.SchemaOf[client.LedgerLine](h.API)},
			api.TypeCSV:    {Schema: &huma.Schema{Type: huma.TypeString}},
		},
	}
	api.Register(h.API, &rt, op, h.listLedger)
	h.totalRoutes()
	h.segmentRoutes()
	h.writeOffRoutes()
}

// LinesInput selects ledger lines. It is exported so that it can be embedded in another input.
type LinesInput struct {
	Account      string    `path:"account"`
	Entity       string    `query:"entity" doc:"only events charged to this entity, whether named or above or below the named ones"`
	Key          string    `query:"key"`
	Model        string    `query:"model" doc:"only events of this model, or with a part of it"`
	Member       string    `query:"member" address:"member"`
	Subject      string    `query:"subject" address:"subject" doc:"only events with this subject, such as end_user:u-17"`
	Capability   string    `query:"capability" doc:"only events that used this capability"`
	EventID      string    `query:"event_id"`
	From         time.Time `query:"from" doc:"only events at or after this time"`
	To           time.Time `query:"to" doc:"only events before this time"`
	Unattributed bool      `query:"unattributed" doc:"true: only unattributed events, none of whose entities exists"`
	Unpriced     bool      `query:"unpriced" doc:"true: only events whose model, or some of whose usage, had no price"`
	Uncertain    bool      `query:"uncertain" doc:"true: only events whose cost may be wrong"`
	Basis        string    `query:"basis" enum:"told,counted,held" doc:"only events with this basis: told (reported by the provider), counted (estimated) or held (the reserved amount)"`
}

type listLedgerInput struct {
	LinesInput
	Accept      string `header:"Accept" hidden:"true"`
	Sort        string `query:"sort" enum:"seq,time" default:"seq" doc:"seq: in the order of arrival. time: by at, so that a late event or a correction stands where its call was made; not for streams"`
	Order       string `query:"order" enum:"asc,desc" default:"desc" doc:"desc: newest first"`
	Limit       int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"not for streams"`
	After       string `query:"after" doc:"the next cursor of the previous page, or with sort=seq the seq of any line: only the lines after it in the order. A page may be short, or empty, and have a next"`
	Spreadsheet bool   `query:"spreadsheet" default:"true" doc:"for CSV: a text that begins like a formula gets an apostrophe before it; false keeps every text exact"`
}

// filter converts the parameters for the store.
func (in *LinesInput) filter() (ledger.Filter, error) {
	f := ledger.Filter{
		Entity: in.Entity, Model: in.Model, Key: in.Key, Member: in.Member, Subject: in.Subject, Capability: in.Capability, EventID: in.EventID,
		Unattributed: in.Unattributed, Unpriced: in.Unpriced, Uncertain: in.Uncertain, Basis: in.Basis,
		SkipWrittenOff: true,
	}
	if err := schema.CheckSubjectFilter(in.Subject); err != nil {
		return f, err
	}
	var err error
	f.From, f.To, err = api.TimeRange(in.From, in.To)
	return f, err
}

func (h *Handlers) listLedger(ctx context.Context, in *listLedgerInput) (*api.Stream, error) {
	filter, err := in.filter()
	if err = cmp.Or(err, checkShown(ctx, in.Capability)); err != nil {
		return nil, err
	}
	filter.OldestFirst = in.Order == "asc"
	var names lineNames
	var writtenOff []schema.WriteOff
	index, err := h.View(func(v *fsm.View) error {
		names, writtenOff = lineNames{Nodes: api.NodesOf(v), screen: api.Caller(ctx).Screen()}, v.WriteOffs(in.Account, &filter)
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	names.people = h.Machine().Names(in.Account)
	if contentType := streamType(in.Accept); contentType != "" {
		if in.Sort == sortByTime {
			return nil, api.InvalidField("sort", "An export has its lines in the order of their arrival. Leave \"sort\" out, and sort the file by its column \"at\".")
		}
		after, err := api.SeqAfter(in.After)
		if err != nil {
			return nil, err
		}
		if err := h.NoteExport(ctx, "ledger.export", in.Account, contentType); err != nil {
			return nil, err
		}
		export, err := h.streamLedger(ctx, in, filter, after, names, contentType, index)
		return statingWriteOffs(export, writtenOff), err
	}
	list := client.List[client.LedgerLine]{Items: []client.LedgerLine{}}
	after := in.After
	for range MaxLedgerReads {
		var lines []schema.Line
		lines, after, err = h.readLines(ctx, in, filter, after, in.Limit-len(list.Items))
		if err != nil {
			return nil, err
		}
		names.nameCharged(h.Machine(), lines)
		for i := range lines {
			list.Items = append(list.Items, wireLine(&lines[i], &names))
		}
		if after == "" || len(list.Items) >= in.Limit || ctx.Err() != nil {
			break
		}
	}
	list.Next = api.OrNull(after)
	return statingWriteOffs(api.NewStream(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", api.TypeJSON)
		w.Header().Set(api.HeaderIndex, strconv.FormatUint(index, 10))
		json.NewEncoder(w).Encode(list) // fails only if the caller has gone
	}), writtenOff), nil
}

// sortByTime is the value of the parameter sort that orders lines by the times of their events.
const sortByTime = "time"

// readLines reads the lines that follow a cursor in the request's order. next is empty at the end.
func (h *Handlers) readLines(
	ctx context.Context, in *listLedgerInput, filter ledger.Filter, cursor string, limit int,
) (lines []schema.Line, next string, err error) {
	// All lines of one event have the same time, and only the list by seq can look an event up.
	if in.Sort != sortByTime || in.EventID != "" {
		after, err := api.SeqAfter(cursor)
		if err != nil {
			return nil, "", err
		}
		lines, after, err = h.ListLines(ctx, in.Account, filter, after, limit)
		return lines, api.SeqCursor(after), err
	}
	var after *ledger.TimeKey
	if cursor != "" {
		key, ok := ledger.ParseTimeCursor(cursor)
		if !ok {
			return nil, "", api.BadCursor()
		}
		after = &key
	}
	lines, after, err = h.ListLinesByTime(ctx, in.Account, filter, after, limit)
	if after != nil {
		next = after.Cursor()
	}
	return lines, next, err
}

// streamType returns the first content type in an Accept header that a ledger stream can have, or
// "" for the paged list.
func streamType(accept string) string {
	for part := range strings.SplitSeq(accept, ",") {
		name, _, _ := strings.Cut(part, ";")
		switch strings.ToLower(strings.TrimSpace(name)) {
		case api.TypeCSV:
			return api.TypeCSV
		case api.TypeNDJSON:
			return api.TypeNDJSON
		case api.TypeJSON, "application/*", "*/*":
			return ""
		}
	}
	return ""
}

// lineNames has names for the numbers in ledger lines.
type lineNames struct {
	api.Nodes
	assignments map[uint64]string // ids by number; a deleted assignment has none
	people      *ledger.Names
	screen      *api.Screen // of the reader; may be nil
}

// maxNamed bounds the assignment ids that a stream remembers.
const maxNamed = 10_000

// nameCharged looks up the ids of the assignments that lines have charged.
func (n *lineNames) nameCharged(m *fsm.Machine, lines []schema.Line) {
	if n.assignments == nil || len(n.assignments) > maxNamed {
		n.assignments = map[uint64]string{}
	}
	m.View(func(v *fsm.View) {
		for i := range lines {
			for _, c := range lines[i].Event.Charges {
				if _, known := n.assignments[c.Budget.Assignment]; known {
					continue
				}
				if x := v.AssignmentByNum(c.Budget.Assignment); x != nil {
					n.assignments[x.Num] = x.ID
				}
			}
		}
	})
}

func (n *lineNames) charges(lines []lease.Charge) []client.LedgerCharge {
	out := make([]client.LedgerCharge, len(lines))
	for i, l := range lines {
		out[i] = client.LedgerCharge{
			Assignment: api.OrNull(n.assignments[l.Budget.Assignment]), AssignmentNumber: l.Budget.Assignment, PeriodStart: api.Moment(l.Budget.Start),
			Amount: l.Amount, Drawn: l.Drawn, DrawnOn: int(l.On),
		}
	}
	return out
}

// wireLine converts a ledger line for the wire.
func wireLine(l *schema.Line, names *lineNames) client.LedgerLine {
	e := &l.Event
	metadata := e.Metadata
	if metadata == nil {
		metadata = map[string]string{}
	}
	w := client.LedgerLine{
		Seq: l.Seq, EventID: e.ID, Kind: l.Kind, Account: e.Account, Entities: api.OrNone(e.Entities), Chain: api.OrNone(e.Chain),
		Key: api.OrNull(e.Key), Member: api.OrNull(e.Member), Model: api.OrNull(e.Model), Usage: api.AmountsOf(e.Usage),
		ServiceTier: e.Tier.String(), Basis: e.Basis.String(),
		At: api.Moment(e.At), ReceivedAt: api.Moment(e.ReceivedAt), SettledAt: api.Moment(l.Settled), Node: names.Name(e.Node), NodeNumber: int(e.Node), Index: l.Index,
		Reservation: api.OrNull(e.Reservation), Overage: l.Overage, Late: l.Late, Unattributed: e.Unattributed, Metadata: metadata,
		Correction: api.OrNull(l.Correction), Reason: l.Reason, Subjects: e.Subjects.Map(), Names: names.people.OfLine(l),
		Charges: names.charges(e.Charges), BodyHash: hex.EncodeToString(e.Hash[:]),
	}
	if l.Hash != ([32]byte{}) {
		hash := hex.EncodeToString(l.Hash[:])
		w.Hash = &hash
	}
	if l.Corrects != 0 {
		w.Corrects = &l.Corrects
	}
	wireBill(&w, e)
	names.screen.Line(&w)
	return w
}

// wireTerms converts the terms of a line's usd for the wire.
func wireTerms(terms []price.Term) []client.PriceTerm {
	out := make([]client.PriceTerm, len(terms))
	for i, t := range terms {
		out[i] = client.PriceTerm{
			Usage: t.Usage.String(), Field: t.Field.String(), Quantity: t.Quantity, Decimals: int(t.Decimals), Price: t.Price.String(),
		}
	}
	return out
}
