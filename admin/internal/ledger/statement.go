package ledger

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/safeheader"
)

const (
	// MaxStatements is how many statements a node makes or sends at once. It has the rows of each
	// in memory.
	MaxStatements = 16
	// MaxDrafts is how many of them it may be adding up, because each may read a whole ledger. A
	// statement that is being sent takes no such place, and neither does one that was finalized
	// before.
	MaxDrafts = 4
	// draftTimeout is how long a statement may take to add up. Sending it has WriteTimeout for each
	// piece, like a ledger.
	draftTimeout = 10 * time.Minute
	// statementBuffer is how many bytes of a statement are sent at once.
	statementBuffer = 64 << 10
)

func (h *Handlers) statementRoutes() {
	const path = "/v1/accounts/{account}/statements"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-statements", Tag: "statements",
		Summary: "The account's finalized statements, latest first, without their rows", Reach: api.OfAccount, Needs: "statement:read"}, h.listStatements)
	handleStatement(h, api.Route{Method: http.MethodPost, Path: path, ID: "finalize-statement", Tag: "statements",
		Summary: "Finalize a month: its statement never changes, and what arrives later is an adjustment of the next", Reach: api.OfAccount, Needs: "statement:finalize"}, h.drafts, h.finalizeStatement)
	handleStatement(h, api.Route{Method: http.MethodGet, Path: path + "/preview", ID: "preview-statement", Tag: "statements",
		Summary: "Preview a statement for a month or any range, without finalizing it", Reach: api.OfAccount, Needs: "statement:read", At: "query.entity"}, h.drafts, h.previewStatement)
	handleStatement(h, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-statement", Tag: "statements",
		Summary: "A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF", Reach: api.OfAccount, Needs: "statement:read", At: "query.entity"}, nil, h.getStatement)
	h.buyerRoutes()
}

// statementFormats has the formats by their names in ?format=.
var statementFormats = map[string]statementFormat{
	"json":      {api.TypeJSON, func(w io.Writer, s *client.Statement, _ *time.Location) error { return json.NewEncoder(w).Encode(s) }},
	"csv":       {api.TypeCSV + "; charset=utf-8", statement.CSV},
	"html":      {"text/html; charset=utf-8", statement.HTML},
	"pdf":       {"application/pdf", statement.PDF},
	formatFOCUS: {contentType: api.TypeCSV + "; charset=utf-8"}, // it needs the days, too; see state
}

type statementFormat struct {
	contentType string
	write       func(w io.Writer, s *client.Statement, in *time.Location) error
}

// formatOf returns the requested format: the named one, or the first that the Accept header lists.
func formatOf(name, accept string) string {
	if name != "" {
		return name
	}
	types := map[string]string{api.TypeJSON: "json", api.TypeCSV: "csv", "text/html": "html", "application/pdf": "pdf", client.FOCUS: formatFOCUS, "application/*": "json", "*/*": "json"}
	for part := range strings.SplitSeq(accept, ",") {
		kind, _, _ := strings.Cut(part, ";")
		if format := types[strings.ToLower(strings.TrimSpace(kind))]; format != "" {
			return format
		}
	}
	return "json"
}

// stated is a statement, with how to answer with it.
type stated struct {
	*schema.Statement
	format  string
	index   uint64
	days    statement.Days // for FOCUS
	vendors bool
}

// handleStatement registers a route that answers with a statement. It may take longer than other
// answers. If places is not nil, it takes one of them while the statement is made.
func handleStatement[I any](h *Handlers, rt api.Route, places chan struct{}, f func(context.Context, *I) (*stated, error)) {
	op := h.Operation(&rt)
	ok := &huma.Response{Description: http.StatusText(http.StatusOK), Content: map[string]*huma.MediaType{api.TypeJSON: {Schema: api.SchemaOf[client.Statement](h.API)}}}
	if !rt.Writes() {
		for _, kind := range []string{api.TypeCSV, "text/html", "application/pdf"} {
			ok.Content[kind] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString}}
		}
		for _, status := range []int{http.StatusConflict, http.StatusRequestEntityTooLarge} {
			op.Responses[strconv.Itoa(status)] = &huma.Response{
				Description: http.StatusText(status),
				Content:     map[string]*huma.MediaType{api.ProblemContentType: {Schema: api.SchemaOf[client.Problem](h.API)}},
			}
		}
	}
	op.Responses["200"] = ok
	api.Register(h.API, &rt, op, func(ctx context.Context, in *I) (*api.Stream, error) {
		return api.NewStream(func(w http.ResponseWriter, r *http.Request) {
			if err := h.state(ctx, w, places, func(ctx context.Context) (*stated, error) { return f(ctx, in) }); err != nil {
				h.Refuse(w, r, err)
			}
		}), nil
	})
}

// state makes a statement and sends it. It returns an error only before the first byte. After that,
// a broken answer is cut off, so that its reader does not take the part for the whole.
func (h *Handlers) state(ctx context.Context, w http.ResponseWriter, places chan struct{}, f func(context.Context) (*stated, error)) error {
	select {
	case h.statements <- struct{}{}:
		defer func() { <-h.statements }()
	default:
		return api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This server is already busy with %d statements. Retry in a moment.", MaxStatements)
	}
	rc := http.NewResponseController(w)
	s, err := h.made(ctx, rc, places, f)
	if err != nil {
		return err
	}
	format := statementFormats[s.format]
	if s.format == formatFOCUS {
		format.write = s.days.FOCUS
	}
	header := w.Header()
	header.Set("Content-Type", format.contentType)
	header.Set("Content-Disposition", `inline; filename="`+statementName(s.Statement)+"."+extension(s.format)+`"`)
	header.Set("Content-Security-Policy", safeheader.SandboxPolicy+"; style-src 'unsafe-inline'")
	header.Set(api.HeaderIndex, strconv.FormatUint(s.index, 10))
	wire := h.wireStatement(s.Statement)
	if s.vendors || s.format == "html" || s.format == "pdf" {
		h.labelBookings(ctx, s.Statement, wire.Usage)
	}
	paced := api.NewPacedWriter(w)
	out := bufio.NewWriterSize(paced, statementBuffer)
	if err = format.write(out, &wire, s.Zone().Location()); err == nil {
		err = out.Flush()
	}
	switch {
	case err == nil:
		return nil
	case !paced.Begun():
		header.Del("Content-Disposition")
		if unprintable, ok := errors.AsType[statement.UnprintableError](err); ok {
			refusal := api.NewProblem(http.StatusConflict, string(schema.CodeConflict), "%v", unprintable)
			refusal.Reason = "pdf_unprintable"
			return refusal
		}
		return err
	}
	h.Log().Info("statement cut off", "request", header.Get(api.HeaderRequestID), "err", err)
	panic(http.ErrAbortHandler)
}

// made makes a statement. It holds one of the places meanwhile.
func (h *Handlers) made(ctx context.Context, rc *http.ResponseController, places chan struct{}, f func(context.Context) (*stated, error)) (*stated, error) {
	release, err := takePlace(places)
	if err != nil {
		return nil, err
	}
	defer release()
	deadline := time.Now().Add(draftTimeout)
	rc.SetReadDeadline(deadline)                        // only recorders in tests do not support these two
	rc.SetWriteDeadline(deadline.Add(api.WriteTimeout)) // leaves time to answer that it took too long
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return f(ctx)
}

// statementName is the name of a statement's file. Ids have no quotes.
func statementName(s *schema.Statement) string {
	if s.FinalizedAt == 0 {
		return "preview-" + s.Account
	}
	if s.Entity != "" {
		return "statement-" + s.Account + "-" + s.ID + "-" + url.PathEscape(s.Entity)
	}
	return "statement-" + s.Account + "-" + s.ID
}

type listStatementsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listStatements(_ context.Context, in *listStatementsInput) (*api.Response[client.List[client.StatementHead]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	heads, next, err := h.Machine().ListStatements(in.Account, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.StatementHead]]{Index: index, Body: api.ListOf(heads, next, h.wireStatementHead)}, nil
}

type getStatementInput struct {
	Account string `path:"account"`
	ID      string `path:"id" doc:"the month, such as 2026-10"`
	Entity  string `query:"entity" doc:"only this entity's part, such as an org's"`
	Accept  string `header:"Accept" hidden:"true"`
	Format  string `query:"format" enum:"json,csv,html,pdf,focus" doc:"overrides the Accept header"`
	Vendors bool   `query:"vendors" doc:"give rows their booked_by, as HTML and PDF have it"`
}

func (h *Handlers) getStatement(ctx context.Context, in *getStatementInput) (*stated, error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	if err := refuseArrival(ctx, in.Entity); err != nil {
		return nil, err
	}
	s, err := h.finalStatement(ctx, in.Account, in.ID, in.Entity, h.drafts)
	if err != nil {
		return nil, err
	}
	return h.withDays(ctx, &stated{Statement: s, format: formatOf(in.Format, in.Accept), vendors: in.Vendors, index: index}, h.drafts)
}

type previewStatementInput struct {
	Account     string    `path:"account"`
	Accept      string    `header:"Accept" hidden:"true"`
	Format      string    `query:"format" enum:"json,csv,html,pdf,focus" doc:"overrides the Accept header"`
	Vendors     bool      `query:"vendors" doc:"give rows their booked_by, as HTML and PDF have it"`
	Month       string    `query:"month" doc:"as 2026-10, in the account's time zone; without month, from and to: the one that is finalized next"`
	From        time.Time `query:"from" doc:"only events at or after this time"`
	To          time.Time `query:"to" doc:"only events before this time"`
	Entity      string    `query:"entity" doc:"only events charged to this entity, as an organization's or a project's part of the account. With a month that is finalized, and no layout: its part of the final statement"`
	EntityType  string    `query:"entity_type" doc:"group rows by entities of this type"`
	Depth       levels    `query:"depth" doc:"or by entities at this depth below the root"`
	GroupBy     string    `query:"group_by" doc:"metadata:KEY for cost centers, or subject:NAME for a tag"`
	MergeModels bool      `query:"merge_models" doc:"one row for all models. Any of entity_type, depth, group_by and merge_models replaces the layout of the invoice settings"`
}

// levels is an optional query parameter, for which 0 and missing differ.
type levels struct {
	N     int
	given bool
}

// Schema implements huma.SchemaProvider.
func (levels) Schema(huma.Registry) *huma.Schema {
	least, most := 0.0, float64(schema.MaxDepth-1)
	return &huma.Schema{Type: huma.TypeInteger, Minimum: &least, Maximum: &most}
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *levels) UnmarshalText(text []byte) (err error) {
	l.N, err = strconv.Atoi(string(text))
	l.given = true
	return err
}

func (in *previewStatementInput) query() (q fsm.StatementQuery, err error) {
	q.Month, q.Entity = in.Month, in.Entity
	if q.From, q.To, err = api.TimeRange(in.From, in.To); err != nil {
		return q, err
	}
	switch {
	case in.Month != "" && (!in.From.IsZero() || !in.To.IsZero()):
		return q, api.InvalidField("month", "Choose either a month or a date range, but not both.")
	case in.From.IsZero() != in.To.IsZero():
		missing := "to"
		if in.From.IsZero() {
			missing = "from"
		}
		return q, api.InvalidField(missing, "A date range needs both a start and an end. Enter the missing date.")
	}
	if in.EntityType == "" && !in.Depth.given && !in.MergeModels && in.GroupBy == "" {
		return q, nil
	}
	y := client.StatementLayout{EntityType: in.EntityType, MergeModels: in.MergeModels, GroupBy: in.GroupBy}
	if in.Depth.given {
		y.Depth = &in.Depth.N
	}
	layout, err := domainLayout("", &y)
	q.Layout = &layout
	return q, err
}

func (h *Handlers) previewStatement(ctx context.Context, in *previewStatementInput) (*stated, error) {
	q, err := in.query()
	if err != nil {
		return nil, err
	}
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	if err := refuseArrival(ctx, in.Entity); err != nil {
		return nil, err
	}
	if q.Entity != "" && q.Month != "" && q.Layout == nil { // those who read only a part cannot list which months are final
		s, err := h.finalStatement(ctx, in.Account, q.Month, q.Entity, nil)
		if err == nil {
			return h.withDays(ctx, &stated{Statement: s, format: formatOf(in.Format, in.Accept), vendors: in.Vendors, index: index}, nil)
		}
		if p, ok := errors.AsType[*schema.Error](err); !ok || p.Code != schema.CodeNotFound {
			return nil, err
		}
	}
	q.ForExport = formatOf(in.Format, in.Accept) == "csv"
	s, err := report.DraftStatement(ctx, h.Machine(), in.Account, q)
	if err != nil {
		return nil, withoutPrefix(err, "layout.")
	}
	return h.withDays(ctx, &stated{Statement: s, format: formatOf(in.Format, in.Accept), vendors: in.Vendors, index: s.Index}, nil)
}

type finalizeStatementInput struct {
	Account string `path:"account"`
	Body    client.FinalizeStatement
}

func (h *Handlers) finalizeStatement(ctx context.Context, in *finalizeStatementInput) (*stated, error) {
	x := &in.Body
	q := fsm.StatementQuery{Month: x.Month, FinalizeAt: api.Now(), OpeningBalance: x.OpeningBalance, AcceptUnpriced: x.AcceptUnpriced}
	if x.Layout != nil {
		layout, err := domainLayout("layout", x.Layout)
		if err != nil {
			return nil, err
		}
		q.Layout = &layout
	}
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	if x.Month != "" {
		if s, err := h.Machine().Statement(in.Account, x.Month); err == nil {
			return h.finalized(s, x.Number, q.Layout)
		}
	}
	draft, err := report.DraftStatement(ctx, h.Machine(), in.Account, q)
	if err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.FinalizeStatement{Head: draft.StatementHead, Rows: draft.StatementRows, Number: x.Number}); err != nil {
		return nil, err
	}
	s, err := h.Machine().Statement(in.Account, draft.ID)
	if err != nil {
		return nil, err
	}
	return h.finalized(s, x.Number, q.Layout)
}

// finalized answers with an existing statement, unless it differs from what the caller asked for.
func (h *Handlers) finalized(s *schema.Statement, number string, layout *schema.StatementLayout) (*stated, error) {
	switch {
	case number != "" && number != s.Invoice.Number:
		return nil, api.Conflict("The statement for %s is already finalized with the invoice number %q, which cannot be changed.", message.Month(s.ID), s.Invoice.Number)
	case layout != nil && *layout != s.Layout:
		return nil, api.Conflict("The statement for %s is already finalized with a different layout, which cannot be changed. To see the month in another layout, preview it.", message.Month(s.ID))
	}
	return &stated{Statement: s, format: "json", index: h.Applied()}, nil
}

// domainLayout converts a layout for the store.
func domainLayout(field string, x *client.StatementLayout) (schema.StatementLayout, error) {
	y := schema.StatementLayout{EntityType: x.EntityType, MergeModels: x.MergeModels, GroupBy: schema.Dimension(x.GroupBy)}
	switch {
	case x.EntityType == "" && x.Depth == nil:
		y.Depth = schema.DefaultLayout().Depth
	case x.EntityType != "" && x.Depth != nil:
		return y, api.InvalidField(api.JoinPath(field, "depth"), "A statement's rows can be grouped by entity type or by depth, but not both. Choose one.")
	case x.Depth != nil:
		y.Depth = *x.Depth
	}
	return y, nil
}

func wireLayout(y schema.StatementLayout) client.StatementLayout {
	out := client.StatementLayout{EntityType: y.EntityType, MergeModels: y.MergeModels, GroupBy: string(y.GroupBy)}
	if y.EntityType == "" {
		out.Depth = &y.Depth
	}
	return out
}

func (h *Handlers) wireStatementHead(s *schema.StatementHead) client.StatementHead {
	w := client.StatementHead{
		ID: api.OrNull(s.ID), Account: s.Account, Entity: api.OrNull(s.Entity), EntityName: s.EntityName, Final: s.FinalizedAt != 0, From: api.Moment(s.From), To: api.Moment(s.To), Timezone: s.Timezone, Layout: wireLayout(s.Layout),
		Previous: api.OrNull(s.Previous), AfterSeq: s.After, ThroughSeq: s.Through, Chained: !s.Loose, WrittenOff: wireWriteOffs(s.WrittenOff),
		Lines:  client.StatementLines{Count: s.Lines.Count, Late: s.Lines.Late, Hash: hex.EncodeToString(s.Lines.Hash[:])},
		Totals: make([]client.StatementTotal, len(s.Totals)), FinalizedAt: api.MomentOrNull(s.FinalizedAt), Index: s.Index,
		Invoice: client.Invoice{
			Number: api.OrNull(s.Invoice.Number), Date: api.MomentOrNull(s.Invoice.Date), Due: api.MomentOrNull(s.Invoice.Due), Seller: wireParty(&s.Invoice.Seller), Buyer: wireParty(&s.Invoice.Buyer),
			TaxNote: s.Invoice.TaxNote, Currency: s.Invoice.Currency, Capability: s.Invoice.Capability, Payable: wirePayable(s.Payable),
			Style: string(s.Invoice.Style), Derived: s.Invoice.Derived, UnitPrices: s.Invoice.UnitPrices,
			InlineAdjustments: s.Invoice.InlineAdjustments,
		},
	}
	if u := s.Unpriced; u != nil {
		w.Unpriced = &client.UnpricedCalls{Calls: u.Calls, Allowed: u.Allowed, Models: u.Models}
	}
	if s.Payable != nil {
		w.Invoice.ExchangeRate = s.Payable.ExchangeRate.Factor()
	}
	if s.Lines.Count > 0 {
		w.Lines.FirstSeq, w.Lines.LastSeq = &s.Lines.First, &s.Lines.Last
	}
	for i := range s.Totals {
		t := &s.Totals[i]
		w.Totals[i] = client.StatementTotal{
			Capability: t.Capability, Unit: t.Unit, Decimals: int(t.Decimals),
			Opening: t.Opening, Usage: t.Usage, Adjustments: t.Adjustments, Total: t.Total(), Closing: t.Closing,
		}
	}
	// A capability's decimals never change, so they can be looked up if nothing was used of it.
	h.Machine().View(func(v *fsm.View) {
		if c := v.Capability(s.Invoice.Capability); c != nil {
			w.Invoice.Decimals = int(c.Decimals)
		}
	})
	if i := slices.IndexFunc(w.Totals, func(t client.StatementTotal) bool { return t.Capability == s.Invoice.Capability }); i >= 0 {
		w.Invoice.Decimals, w.Invoice.Total = w.Totals[i].Decimals, w.Totals[i].Total
	}
	return w
}

func (h *Handlers) wireStatement(s *schema.Statement) client.Statement {
	s = h.Machine().Names(s.Account).Statement(s)
	w := client.Statement{
		StatementHead: h.wireStatementHead(&s.StatementHead),
		Usage:         make([]client.StatementUsage, len(s.Usage)),
		Adjustments:   make([]client.StatementAdjustment, len(s.Adjustments)),
	}
	for i := range s.Usage {
		r := &s.Usage[i]
		w.Usage[i] = client.StatementUsage{Entity: api.OrNull(r.Entity), Name: r.Name, Model: api.OrNull(r.Model), Events: r.Events, Usage: api.AmountsOf(r.Usage), Group: api.OrNull(r.Group)}
	}
	for i := range s.Adjustments {
		r := &s.Adjustments[i]
		w.Adjustments[i] = client.StatementAdjustment{
			Kind: r.Kind, Period: api.Moment(r.Period), Entity: api.OrNull(r.Entity), Name: r.Name, Model: api.OrNull(r.Model), Reason: r.Reason,
			Lines: r.Lines, Events: r.Events, Usage: api.AmountsOf(r.Usage), Group: api.OrNull(r.Group),
		}
	}
	addCharges(&w, s)
	return w
}
