package portal

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/fsm"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// everybody is the name under which sums by member have their total.
const everybody = ""

// memberSums are what a list shows of a member's usage.
type memberSums struct {
	today, month int64
	last         int64 // the time of the last call; 0: none
	isRecent     bool  // that is within lastCallDays
}

// addOwnSums gives a caller who reads only some places their own sums over the whole account.
func (h *Handlers) addOwnSums(ctx context.Context, account string, zone period.Zone, sums map[string]memberSums) error {
	who := api.Caller(ctx)
	if who.Person() == nil || mayReadHome(&who) != nil {
		return nil
	}
	var email string
	h.Machine().View(func(v *fsm.View) { email = people.Of(v).Email(account, who.By(account).ID) })
	own, err := h.sumsOfMembers(ctx, account, zone, nil, cmp.Or(email, who.Person().Email))
	maps.Copy(sums, own)
	return err
}

// sumsOfMembers returns the sums by email, of one member or of all, over some places; see ledger.Handlers.SourceWithin.
func (h *Handlers) sumsOfMembers(ctx context.Context, account string, zone period.Zone, places []string, member string) (map[string]memberSums, error) {
	sums := map[string]memberSums{}
	q := fsmledger.UsageQuery{GroupBy: []schema.Dimension{fsmledger.ByMember}, Member: member, Limit: fsmledger.MaxPage}
	for _, bucket := range []schema.Bucket{schema.BucketDay, schema.BucketMonth} {
		span := ledger.UsageSpan{Bucket: bucket}
		span.From, span.To = bucket.Period(zone, api.Now())
		rows, err := h.ledger.GroupsWithin(ctx, account, places, []ledger.UsageSpan{span}, q, report.Overall(q))
		if err != nil {
			return nil, err
		}
		for _, row := range slices.Concat(rows...) {
			s := sums[row.Member]
			into := &s.month
			if bucket == schema.BucketDay {
				into = &s.today
			}
			if !ledger.AddExactly(into, api.AmountsOf(row.Usage)[schema.CapUSD]) {
				return nil, ledger.ErrSumTooLarge(schema.CapUSD)
			}
			sums[row.Member] = s
		}
	}
	today, tomorrow := schema.BucketDay.Period(zone, api.Now())
	first, _ := schema.BucketDay.Period(zone, today-(lastCallDays-1)*api.DayMS+api.DayMS/2)
	note := func(name string, at int64) {
		if s := sums[name]; at > s.last && (member == "" || name == modelname.Fold(member)) {
			s.last, s.isRecent = at, at >= first
			sums[name] = s
		}
	}
	complete, err := h.eachLastCall(ctx, account, places, note)
	if err != nil || complete {
		return sums, err
	}
	// Until the lines from before an upgrade have been summed, a call is known by its day, or today by its hour.
	spans := []ledger.UsageSpan{{Bucket: schema.BucketDay, From: first, To: today}, {Bucket: schema.BucketHour, From: today, To: tomorrow}}
	return sums, h.ledger.SourceWithin(ctx, account, places, q).Each(ctx, spans, q, func(row *fsmledger.UsageRow) error {
		if row.Events > 0 {
			note(row.Member, row.Bucket)
		}
		return nil
	})
}

// eachLastCall visits the last calls of members in some places, and reports whether it knows of all.
func (h *Handlers) eachLastCall(ctx context.Context, account string, places []string, visit func(member string, at int64)) (complete bool, err error) {
	if places == nil {
		places = []string{account}
	}
	names := h.Machine().Names(account)
	named := func(stored string, at int64) { visit(modelname.Fold(names.Name(schema.SubjectMember, stored)), at) }
	err = h.Machine().ReadLedger(ctx, account, func(l *fsmledger.Reader) error {
		complete = l.KnowsAllLastCalls()
		for _, place := range places {
			if err := l.LastCallsOfMembers(place, named); err != nil {
				return err
			}
		}
		return nil
	})
	return complete, cmp.Or(err, names.Err())
}
