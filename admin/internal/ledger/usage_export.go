package ledger

import (
	"cmp"
	"context"
	"encoding/csv"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/amount"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The names of the row of what the groups leave of the total.
const (
	noGroup   = "None"
	twoGroups = "Counted in two groups"
	unplaced  = "None, or moved: the ledger lines that would tell which are no longer available"
)

func (h *Handlers) usageExportRoutes() {
	rt := api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/export", ID: "get-usage-csv", Tag: "ledger",
		Summary: "CSV with every group in every period, and with what is in no group, so that its rows add up to the ledger's total",
		Reach:   api.OfAccount, Needs: "ledger:read", Or: api.OrUsage, At: "query.entity", Own: people.KeyOwn, Mine: true}
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Content:     map[string]*huma.MediaType{api.TypeCSV: {Schema: &huma.Schema{Type: huma.TypeString}}},
	}
	api.Register(h.API, &rt, op, h.exportUsage)
}

type exportUsageInput struct {
	Account    string    `path:"account"`
	GroupBy    []string  `query:"group_by" maxItems:"2" doc:"as in …/usage, or tool, or entity:TYPE. A second one divides the first: a model or a tool with any other, a level of the tree below another, or a subject with up to 100 values in a bucket"`
	Capability string    `query:"capability" default:"usd" doc:"whose amounts the rows have, as decimals"`
	Bucket     string    `query:"bucket" enum:"minute,hour,day,month" default:"day" doc:"the first and the last one have only their part of the time"`
	From       time.Time `query:"from" doc:"as in …/usage/top"`
	To         time.Time `query:"to"`
	Period     string    `query:"period" enum:"current,previous" doc:"as in …/usage"`
	Exact      bool      `query:"exact" doc:"as in …/usage. With either, the columns from and to have the time that a row covers"`
	Entity     string    `query:"entity" doc:"as in …/usage"`
	EntityType string    `query:"entity_type" doc:"as in …/usage"`
	Member     string    `query:"member" address:"member"`
	Subject    string    `query:"subject" address:"subject" doc:"only events with this subject, such as end_user:u-17"`
	Model      string    `query:"model"`
}

// level is one of an export's groupings.
type level struct {
	title      string
	by         schema.Dimension
	entityType string
	tools      bool
}

func levelOf(text, entityType string) level {
	if id, ok := strings.CutPrefix(text, "entity:"); ok {
		text, entityType = string(ledger.ByEntity), id
	}
	switch {
	case text == byTool:
		return level{title: text, by: ledger.ByModel, tools: true}
	case text == string(ledger.ByEntity):
		return level{title: cmp.Or(entityType, text), by: ledger.ByEntity, entityType: entityType}
	}
	return level{title: text, by: schema.Dimension(text)}
}

func (l level) isOfTree() bool { return l.by == ledger.ByKey || l.entityType != "" }

// groups returns those of a tally that belong to the level.
func (l level) groups(t *report.Tally) []*report.Group {
	if l.tools {
		t.Keep(isTool)
	}
	return t.Groups()
}

// usageExport writes the CSV of usage, one period at a time.
type usageExport struct {
	h        *Handlers
	in       *exportUsageInput
	levels   []level
	zone     period.Zone
	decimals int
	csv      *csv.Writer

	placement *report.Placement // of the period that is being written
}

func (h *Handlers) exportUsage(ctx context.Context, in *exportUsageInput) (*api.Stream, error) {
	x := &usageExport{h: h, in: in}
	for _, text := range in.GroupBy {
		x.levels = append(x.levels, levelOf(text, in.EntityType))
	}
	zone, index, err := h.AccountZone(in.Account)
	if err = cmp.Or(err, x.check(ctx)); err != nil {
		return nil, err
	}
	x.zone = zone
	periods, err := x.periods(ctx)
	if err != nil {
		return nil, err
	}
	return h.StreamPages("usage", api.TypeCSV, index, func(w io.Writer) func() (bool, error) {
		x.csv = csv.NewWriter(w)
		x.write(x.header())
		return func() (bool, error) {
			if len(periods) > 0 {
				if err := x.writePeriod(ctx, periods[0]); err != nil {
					return false, err
				}
				periods = periods[1:]
			}
			x.csv.Flush()
			return len(periods) > 0, x.csv.Error()
		}
	})
}

// capabilityOf returns the capability that a query names, if the caller may know of it.
func (h *Handlers) capabilityOf(ctx context.Context, id string) (capability *schema.Capability, err error) {
	if err := checkShown(ctx, id); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) { capability = v.Capability(id) })
	if capability == nil {
		return nil, api.InvalidField("capability", "There is no metric %q. Choose one such as usd or tokens.", api.Shown(id))
	}
	return capability, nil
}

func (x *usageExport) checkLevel(l level) error {
	if l.by == ledger.ByCapability {
		return api.InvalidField("group_by", "An export has the amounts of one metric, so it cannot be grouped by metric. Choose another grouping.")
	}
	isKnown := l.entityType == "" || l.entityType == schema.TypeKey
	x.h.Machine().View(func(v *fsm.View) { isKnown = isKnown || v.EntityType(l.entityType) != nil })
	if !isKnown {
		return api.InvalidField("group_by", "There is no entity type %q to group by. Choose one such as team or project.", api.Shown(l.entityType))
	}
	return nil
}

func (x *usageExport) check(ctx context.Context) error {
	capability, err := x.h.capabilityOf(ctx, x.in.Capability)
	if err != nil {
		return err
	}
	x.decimals = int(capability.Decimals)
	for _, l := range x.levels {
		if err := x.checkLevel(l); err != nil {
			return err
		}
	}
	if len(x.levels) < 2 {
		return nil
	}
	if x.dividingSubject() != "" {
		return nil
	}
	first, second := x.levels[0], x.levels[1]
	oneIsOfModels := (first.by == ledger.ByModel) != (second.by == ledger.ByModel)
	if !oneIsOfModels && (first.entityType == "" || !second.isOfTree()) {
		return api.InvalidField("group_by", "An export by %s cannot be broken down by %s. Choose another combination, such as projects broken down by model or by team.", first.title, second.title)
	}
	return nil
}

// query returns the query of the groups of some levels, or of the total.
func (x *usageExport) query(levels ...level) ledger.UsageQuery {
	q := ledger.UsageQuery{Entity: x.in.Entity, Member: x.in.Member, Subject: x.in.Subject, Model: x.in.Model, Limit: ledger.MaxPage}
	if !slices.ContainsFunc(x.levels, func(l level) bool { return l.by == ledger.ByEntity }) {
		q.EntityType = x.in.EntityType
	}
	for _, l := range levels {
		q.GroupBy = append(q.GroupBy, l.by)
		q.EntityType = cmp.Or(l.entityType, q.EntityType)
	}
	return q
}

// exportPeriod is a bucket, and the part of it that is in the export's time.
type exportPeriod struct {
	start int64
	spans []UsageSpan
}

// periods returns those that have usage, in order.
func (x *usageExport) periods(ctx context.Context) (all []exportPeriod, err error) {
	bucket, zone := schema.Bucket(x.in.Bucket), x.zone
	spans, _, err := x.h.spansIn(x.in.Account, x.in.Entity, usageTime{x.in.From, x.in.To, x.in.Period, x.in.Exact, x.in.Bucket}, zone)
	if err != nil || len(spans) == 0 {
		return nil, err
	}
	q := x.query()
	q.Bucket = spans[0].Bucket
	err = x.h.SourceWithin(ctx, x.in.Account, nil, q).Each(ctx, report.InBuckets(spans, bucket), q, func(row *ledger.UsageRow) error {
		start, end := bucket.Period(zone, row.Bucket)
		if len(all) > 0 && all[len(all)-1].start == start {
			return nil
		}
		part := []UsageSpan{{Bucket: bucket, From: start, To: end}}
		from, to := max(start, spans[0].From), min(end, spans[len(spans)-1].To)
		if x.isExact() {
			part = report.ExactSpans(from, to, zone)
		} else if bucket == schema.BucketDay || bucket == schema.BucketMonth {
			part = report.Spans(from, to, zone)
		}
		all = append(all, exportPeriod{start, part})
		return nil
	})
	return all, err
}

func (x *usageExport) isExact() bool { return x.in.Exact || x.in.Period != "" }

func (x *usageExport) header() (titles []string) {
	for i, l := range x.levels {
		if titles = append(titles, statement.Inert(l.title)); i == 0 {
			titles = append(titles, "name")
		}
	}
	titles = append(titles, statement.Inert(x.in.Capability), "calls", "period")
	if x.isExact() {
		titles = append(titles, "from", "to")
	}
	return titles
}

func (x *usageExport) write(cells []string) { _ = x.csv.Write(cells) } // the writer keeps an error until it is flushed

// writePeriod writes the largest groups first. Beyond a million of them, it does so within each pass.
func (x *usageExport) writePeriod(ctx context.Context, p exportPeriod) error {
	layout := map[string]string{"month": "2006-01", "day": time.DateOnly}[x.in.Bucket]
	w := &periodWriter{usageExport: x, divided: map[groupID]*client.TopItem{}}
	local := func(at int64, layout string) string { return time.UnixMilli(at).In(x.zone.Location()).Format(layout) }
	w.times = []string{local(p.start, cmp.Or(layout, time.RFC3339))}
	if x.isExact() {
		w.times = append(w.times, local(p.spans[0].From, time.RFC3339Nano), local(p.spans[len(p.spans)-1].To, time.RFC3339Nano))
	}
	reports, placement := x.h.reports.WithPlacement()
	x.placement = placement
	err := reports.InPasses(ctx, x.in.Account, func(pass *report.Pass) error { return w.writePass(ctx, pass, p.spans) })
	switch {
	case err != nil:
	case len(x.levels) == 0, report.HasRemainder(x.query(x.levels[0])) && remainderOf(w.left) != nil:
		x.write(x.row(w.left, w.left, w.times))
	}
	return err
}

// periodWriter writes the rows of one period.
type periodWriter struct {
	*usageExport
	times   []string                    // the last cells of each row
	left    *client.TopItem             // what the groups so far leave of the total
	divided map[groupID]*client.TopItem // what their parts so far leave of groups
}

func (x *usageExport) isInTree() bool {
	return len(x.levels) == 2 && x.levels[0].isOfTree() && x.levels[1].isOfTree()
}

// tally returns the groups of the first level, and those of the second by the first.
func (w *periodWriter) tally(ctx context.Context, pass *report.Pass, spans []UsageSpan) (groups []*report.Group, parts map[groupID][]candidate, err error) {
	var queries []ledger.UsageQuery // the finest first
	for n := len(w.levels); n >= 0; n-- {
		queries = append(queries, w.query(w.levels[:n]...))
	}
	if w.dividingSubject() != "" {
		queries = queries[1:]
	}
	if w.isInTree() {
		queries[0] = w.query(w.levels[1])
		pass.Parent = func(id string) string { return cmp.Or(w.ancestor(id, w.levels[0].entityType), id) }
	}
	tallies, err := pass.Tally(ctx, nil, spans, queries...)
	if err != nil {
		return nil, nil, err
	}
	slices.Reverse(tallies)
	w.left = cmp.Or(w.left, totalOf(tallies[0]))
	if len(w.levels) > 0 {
		groups = w.levels[0].groups(tallies[1])
	}
	if len(w.levels) < 2 {
		return groups, nil, nil
	}
	if w.dividingSubject() != "" {
		parts, err = w.partsBySubject(ctx, pass, spans)
		return groups, parts, err
	}
	parts = map[groupID][]candidate{}
	for _, part := range w.levels[1].groups(tallies[2]) {
		parent := groupOf(part.Labels(), w.levels[0].by)
		if w.isInTree() {
			parent.id = w.ancestor(parent.id, w.levels[0].entityType)
		}
		parts[parent] = append(parts[parent], candidateOf(part, w.levels[1].by, w.in.Capability))
	}
	if w.isInTree() {
		parts, err = w.partsAsCharged(ctx, pass, spans, groups, parts)
	}
	return groups, parts, err
}

// partsAsCharged corrects the parts that the present tree gives to some groups, if entities were moved or provisioned late.
func (w *periodWriter) partsAsCharged(ctx context.Context, pass *report.Pass, spans []UsageSpan, groups []*report.Group, present map[groupID][]candidate) (map[groupID][]candidate, error) {
	var doubted []string
	for _, g := range groups {
		parts, left := present[groupOf(g.Labels(), w.levels[0].by)], itemOf(groupID{}, g)
		for _, part := range parts {
			subtract(left, part.now)
		}
		if remainderOf(left) == nil {
			continue
		}
		for _, part := range parts {
			doubted = append(doubted, part.id)
		}
	}
	tallies, err := pass.PartsAsCharged(ctx, spans, w.query(w.levels[1]), w.levels[0].entityType, doubted)
	if tallies == nil {
		return present, err
	}
	charged := map[groupID][]candidate{}
	for id, t := range tallies {
		for _, part := range t.Groups() {
			charged[groupID{id: id}] = append(charged[groupID{id: id}], candidateOf(part, w.levels[1].by, w.in.Capability))
		}
	}
	return charged, nil
}

func (w *periodWriter) writePass(ctx context.Context, pass *report.Pass, spans []UsageSpan) error {
	groups, parts, err := w.tally(ctx, pass, spans)
	if err != nil {
		return err
	}
	for _, c := range w.ranked(groups) {
		g := itemOf(c.groupID, c.now)
		w.name(ctx, g)
		for _, part := range inRank(parts[c.groupID]) {
			if w.divided[c.groupID] == nil {
				w.divided[c.groupID] = itemOf(groupID{}, c.now)
			}
			subtract(w.divided[c.groupID], part.now)
			w.write(w.row(g, itemOf(part.groupID, part.now), w.times))
		}
		if w.levels[0].by == ledger.ByModel && !pass.IsLast { // later passes have more of its parts
			continue
		}
		if left := w.divided[c.groupID]; left == nil {
			w.write(w.row(g, &client.TopItem{Usage: g.Usage, Events: g.Events}, w.times))
		} else if remainderOf(left) != nil && w.levels[1].by != ledger.ByEntityType { // levels contain one another
			w.write(w.row(g, left, w.times))
		}
		delete(w.divided, c.groupID)
		subtract(w.left, c.now)
	}
	return w.csv.Error()
}

// ancestor returns the nearest entity of a type that is above another now, or "".
func (x *usageExport) ancestor(id, entityType string) (found string) {
	x.h.Machine().View(func(v *fsm.View) {
		for e := v.Entity(x.in.Account, id); e != nil && found == ""; e = v.Entity(x.in.Account, e.Parent) {
			if e.Type == entityType && e.ID != id {
				found = e.ID
			}
		}
	})
	return found
}

func (x *usageExport) ranked(groups []*report.Group) []candidate {
	all := make([]candidate, len(groups))
	for i, g := range groups {
		all[i] = candidateOf(g, x.levels[0].by, x.in.Capability)
	}
	return inRank(all)
}

func inRank(all []candidate) []candidate {
	sorting.By(all, func(a, b candidate) int { return byRank(&a, &b) })
	return all
}

func (x *usageExport) name(ctx context.Context, g *client.TopItem) {
	x.h.Machine().View(func(v *fsm.View) { nameGroup(ctx, v, x.in.Account, x.levels[0].by, g) })
}

// row returns the cells of a part of a group. Users' texts stay texts in a spreadsheet.
func (x *usageExport) row(group, part *client.TopItem, times []string) (cells []string) {
	if len(x.levels) > 0 {
		name := group.Name
		switch {
		case group.ID != nil:
		case x.placement.Warning != "":
			name = unplaced
		case group.Events < 0:
			name = twoGroups
		default:
			name = noGroup
		}
		cells = append(cells, statement.Inert(api.OrEmpty(group.ID)), statement.Inert(name))
	}
	if len(x.levels) > 1 {
		id := api.OrEmpty(part.ID)
		if group.ID != nil && x.placement.Warning != "" {
			id = cmp.Or(id, unplaced)
		}
		cells = append(cells, statement.Inert(id))
	}
	cells = append(cells, amount.Decimal(part.Usage[x.in.Capability], x.decimals), strconv.FormatInt(part.Events, 10))
	return append(cells, times...)
}
