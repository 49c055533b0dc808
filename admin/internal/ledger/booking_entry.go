package ledger

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

type createEntryInput struct {
	Account string `path:"account"`
	Body    client.ManualEntry
}

type listEntriesInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) createEntry(ctx context.Context, in *createEntryInput) (*api.Response[client.ManualEntry], error) {
	x, name := &in.Body, costreport.Name{Account: in.Account, ID: in.Body.ID}
	stored, lines, err := h.readEntry(name)
	switch {
	case err != nil:
		return nil, err
	case len(lines) > 0 && !repeats(x, &stored):
		return nil, api.Conflict("A different manual entry already has the ID %q. Choose another ID.", x.ID)
	case len(lines) > 0:
		return &api.Response[client.ManualEntry]{Index: h.Applied(), Body: stored}, nil
	}
	entry := &costreport.Entry{Name: name}
	var effects budgetEffects
	if _, err := h.View(func(v *fsm.View) error { return planEntry(v, x, entry, &effects) }); err != nil {
		return nil, err
	}
	if err := h.checkNoOwnRelief(ctx, in.Account, &effects); err != nil {
		return nil, err
	}
	x.Reversed = false
	x.Warnings, err = h.entryWarnings(ctx, entry)
	if err == nil && !x.DryRun {
		err = h.Propose(ctx, costreport.Command{Entry: entry}.Body())
	}
	return &api.Response[client.ManualEntry]{Index: h.Applied(), Body: *x}, err
}

// repeats reports whether a request asks for a stored entry, whatever its defaults would be today.
func repeats(x, stored *client.ManualEntry) bool {
	fits := func(given, kept string) bool { return given == "" || given == kept }
	samePeople := strings.EqualFold(x.Member, stored.Member) && strings.EqualFold(x.FromMember, stored.FromMember)
	samePlaces := fits(x.Entity, stored.Entity) && fits(x.FromEntity, stored.FromEntity) && isMove(x) == isMove(stored)
	sameSpend := x.USD == stored.USD && x.Provider == stored.Provider && fits(x.Date, stored.Date)
	sameReason := strings.EqualFold(x.Reason, stored.Reason) // an address comes back from its pseudonym in lower case
	return samePeople && samePlaces && sameSpend && sameReason
}

func isMove(x *client.ManualEntry) bool { return x.FromEntity != "" || x.FromMember != "" }

// planEntry gives a request its defaults, and the entry its lines. A move charges before it relieves, so that a budget
// above both sides ends where it began.
func planEntry(v *fsm.View, x *client.ManualEntry, entry *costreport.Entry, effects *budgetEffects) error {
	account := entry.Name.Account
	if err := checkEntry(v, account, x); err != nil {
		return err
	}
	add := func(entity, member string, usd int64) {
		b := schema.Booking{
			Kind: schema.KindManual, Provider: x.Provider, Chain: chainOf(v, account, entity), Member: member,
			Days: schema.Days{First: x.Date, Last: x.Date}, USD: usd, Reason: x.Reason,
		}
		effects.add(v, account, &b, member)
		entry.Lines = append(entry.Lines, b)
	}
	add(x.Entity, x.Member, x.USD)
	if isMove(x) {
		add(x.FromEntity, x.FromMember, -x.USD)
	}
	x.Stops, entry.Audit = effects.stops(), entryDocument(v, account, x)
	return nil
}

func checkEntry(v *fsm.View, account string, x *client.ManualEntry) error {
	if err := api.MustHaveAccount(v, account); err != nil {
		return err
	}
	today := todayIn(v.Zone(account))
	x.Date = cmp.Or(x.Date, today)
	if err := checkDate("date", x.Date); err != nil {
		return err
	}
	var f schema.Faults
	f.ID("provider", "provider's ID", x.Provider)
	f.Name("reason", "reason", x.Reason)
	if strings.TrimSpace(x.Reason) == "" {
		f.Add("reason", "The reason is missing. Say why this amount is booked.")
	}
	if x.Date > today {
		f.Add("date", "The date cannot be in the future. Choose today, %s, or an earlier day.", today)
	}
	if x.USD == 0 || x.USD < -schema.MaxAmount || x.USD > schema.MaxAmount {
		f.Add("usd", "The amount is 0 or too large. Enter up to %s, as a positive or negative amount.", dollarText(schema.MaxAmount))
	}
	x.Entity, x.Member = placeOfEntry(&f, v, account, x.Date, "", x.Entity, x.Member)
	if isMove(x) {
		x.FromEntity, x.FromMember = placeOfEntry(&f, v, account, x.Date, "from_", x.FromEntity, x.FromMember)
		if x.USD < 0 {
			f.Add("usd", "The amount to move cannot be negative. To move spend the other way, swap the source and the destination.")
		}
		if x.Entity == x.FromEntity && x.Member == x.FromMember {
			f.Add("from_entity", "The source and the destination of the move are the same. Choose a different team or person for one of them.")
		}
	}
	if err := cmp.Or(f.Err(), v.CheckBookable(account, schema.Days{First: x.Date, Last: x.Date})); err != nil {
		return err
	}
	return nil
}

// placeOfEntry returns the entity and the member of one side of an entry. prefix begins the names of its fields.
func placeOfEntry(f *schema.Faults, v *fsm.View, account, date, prefix, entity, email string) (_, _ string) {
	if email != "" {
		m := people.Of(v).MemberByAnyAddress(account, email)
		if m == nil {
			f.Add(prefix+"member", "There is no member %q. Enter a member's email address.", api.Shown(email))
			return entity, email
		}
		entity = cmp.Or(entity, teamOn(v.Zone(account), m, date))
		email = strings.ToLower(people.Of(v).Email(account, m.ID))
	}
	if entity == "" {
		f.Add(prefix+"entity", "The entry does not say whose spend it is. Choose a team, a member or the whole account.")
	} else if e := v.Entity(account, entity); e == nil || e.Type == schema.TypeKey {
		f.Add(prefix+"entity", "There is no team or customer %q. Choose an existing team or customer, or the whole account.", api.Shown(entity))
	}
	return entity, email
}

func entryDocument(v *fsm.View, account string, x *client.ManualEntry) costreport.EntryDocument {
	idOf := func(email string) string {
		return cmp.Or(people.Of(v).MemberByAnyAddress(account, email), &people.Member{}).ID
	}
	return costreport.EntryDocument{
		Entity: x.Entity, Member: idOf(x.Member), FromEntity: x.FromEntity, FromMember: idOf(x.FromMember),
		Provider: x.Provider, Date: x.Date, Total: dollarText(x.USD), Reason: x.Reason,
	}
}

// entryWarnings also tells of a relief beyond what was spent, as after a wrong provider, month or team.
func (h *Handlers) entryWarnings(ctx context.Context, entry *costreport.Entry) ([]string, error) {
	account, b := entry.Name.Account, entry.Lines[len(entry.Lines)-1]
	warnings, err := h.closedWarnings(ctx, account, b.Days)
	if err != nil || b.USD > 0 {
		return warnings, err
	}
	zone, _, err := h.AccountZone(account)
	if err != nil {
		return nil, err
	}
	noon, _ := b.Days.Noons(zone)
	from, to := schema.BucketMonth.Period(zone, noon)
	q := ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.ByProvider}, Entity: b.Chain[0], Member: b.Member}
	groups, err := h.reports.Groups(ctx, account, nil, report.Spans(from, to, zone), q)
	if err != nil {
		return nil, err
	}
	var spent int64
	for _, row := range groups[0] {
		if row.Provider == b.Provider {
			spent += api.AmountsOf(row.Usage)[schema.CapUSD]
		}
	}
	if spent < -b.USD {
		const negative = "%s has spent only %s at %s in that month, so reports will show a negative total. Budgets never count less than zero."
		who := message.New("%s", message.Entity(b.Chain[0]))
		if b.Member != "" {
			who = message.New("%s in %s", b.Member, who)
		}
		warnings = append(warnings, h.Words(ctx, account, message.New(negative, who, dollarText(spent), b.Provider)))
	}
	return warnings, nil
}

// readEntry returns no lines if there is no such entry.
func (h *Handlers) readEntry(name costreport.Name) (x client.ManualEntry, lines []*schema.Line, err error) {
	lines, err = costreport.EntryLines(h.Machine(), name, false)
	if len(lines) == 0 || err != nil {
		return x, nil, err
	}
	reversal, err := costreport.EntryLines(h.Machine(), name, true)
	names, b := h.Machine().Names(name.Account), lines[0].Booking()
	x = client.ManualEntry{
		ID: name.ID, Entity: b.Chain[0], Member: names.Name(schema.SubjectMember, b.Member), Provider: b.Provider,
		Date: b.Days.First, USD: b.USD, Reason: names.Reason(lines[0].Reason), Reversed: len(reversal) > 0,
	}
	if len(lines) > 1 {
		from := lines[1].Booking()
		x.FromEntity, x.FromMember = from.Chain[0], names.Name(schema.SubjectMember, from.Member)
	}
	return x, lines, cmp.Or(err, names.Err())
}

func (h *Handlers) listEntries(_ context.Context, in *listEntriesInput) (*api.Response[client.List[client.ManualEntry]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	ids, next, err := costreport.EntryIDs(h.Machine(), in.Account, in.After, in.Limit)
	page := client.List[client.ManualEntry]{Items: []client.ManualEntry{}, Next: api.OrNull(next)}
	for _, id := range ids {
		x, lines, err := h.readEntry(costreport.Name{Account: in.Account, ID: id})
		if err != nil {
			return nil, err
		}
		if len(lines) > 0 {
			page.Items = append(page.Items, x)
		}
	}
	return &api.Response[client.List[client.ManualEntry]]{Index: index, Body: page}, err
}

func (h *Handlers) reverseEntry(ctx context.Context, in *api.ObjectInput) (*api.Response[client.ManualEntry], error) {
	entry := &costreport.Entry{Name: costreport.Name{Account: in.Account, ID: in.ID}, Reverses: true}
	x, lines, err := h.readEntry(entry.Name)
	if err != nil {
		return nil, err
	}
	if len(lines) == 0 {
		return nil, api.NotFound("There is no manual entry %q.", api.Shown(in.ID))
	}
	if !x.Reversed {
		var effects budgetEffects
		members := []string{x.Member, x.FromMember} // of the lines
		h.Machine().View(func(v *fsm.View) {
			entry.Audit = entryDocument(v, in.Account, &x)
			for i, l := range slices.Backward(lines) {
				b := v.Rebook([]*schema.Line{l}, members[i], -l.Booking().USD)
				b.Reason = x.Reason
				effects.add(v, in.Account, &b, members[i])
				entry.Lines = append(entry.Lines, b)
			}
		})
		if err := h.checkNoOwnRelief(ctx, in.Account, &effects); err != nil {
			return nil, err
		}
		x.Reversed, err = true, h.Propose(ctx, costreport.Command{Entry: entry}.Body())
	}
	return &api.Response[client.ManualEntry]{Index: h.Applied(), Body: x}, err
}
