package ledger

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxSubjectNames bounds the names of one month. Callers choose them.
const maxSubjectNames = 100

func (h *Handlers) subjectNameRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/subjects", ID: "get-usage-subjects", Tag: "ledger",
		Summary: "The subjects and tags that calls have named in this month or the last, by which usage can be grouped",
		Reach:   api.OfAccount, Needs: "ledger:read", Or: api.OrUsage, At: "query.entity"}, h.getUsageSubjects)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/choices/groupings", ID: "get-grouping-choices", Tag: "ledger",
		Summary: "List the groupings of usage that the caller may choose, without the entity types and tags that are not in use",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity", Own: people.KeyOwn, Mine: true}, h.groupingChoices)
}

type usageSubjectsInput struct {
	Account string `path:"account"`
	Entity  string `query:"entity" doc:"only those of the latest 1,000 events of this entity"`
}

func (h *Handlers) getUsageSubjects(ctx context.Context, in *usageSubjectsInput) (*api.Response[client.UsageSubjects], error) {
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	if in.Entity != "" && in.Entity != in.Account {
		names, err := h.subjectNamesOf(ctx, in.Account, ledger.Filter{Entity: in.Entity})
		return &api.Response[client.UsageSubjects]{Index: index, Body: client.UsageSubjects{Names: names}}, err
	}
	thisMonth, _ := schema.BucketMonth.Period(zone, api.Now())
	lastMonth, _ := schema.BucketMonth.Period(zone, thisMonth-1)
	names := []string{}
	err = h.Machine().ReadLedger(ctx, in.Account, func(l *ledger.Reader) error {
		for _, month := range []int64{lastMonth, thisMonth} {
			found, err := subjectNames(l, month)
			if err != nil {
				return err
			}
			names = append(names, found...)
		}
		return nil
	})
	names = slices.DeleteFunc(names, api.Caller(ctx).Screen().HidesSubject)
	sorting.Strings(names)
	return &api.Response[client.UsageSubjects]{Index: index, Body: client.UsageSubjects{Names: slices.Compact(names)}}, err
}

// subjectNamesOf reads the latest lines of an entity or a member, because the sums of subjects are those of the whole account.
func (h *Handlers) subjectNamesOf(ctx context.Context, account string, whose ledger.Filter) ([]string, error) {
	whose.SkipWrittenOff = true
	lines, _, err := h.ListLines(ctx, account, whose, 0, ledger.MaxPage)
	found := map[string]bool{}
	for i := 0; i < len(lines) && len(found) < maxSubjectNames; i++ {
		for name := range lines[i].Event.Subjects.All() {
			found[string(name)] = true
		}
	}
	return api.OrNone(slices.DeleteFunc(sorting.Keys(found), api.Caller(ctx).Screen().HidesSubject)), err
}

// subjectNames reads one sum of each subject of a month, and leaps over its other values.
func subjectNames(l *ledger.Reader, month int64) (names []string, err error) {
	const afterColon = ";"
	it, err := l.Sums(schema.BucketMonth, ledger.SumBySubject, month, month+1)
	if err != nil {
		return nil, err
	}
	for from := ""; len(names) < maxSubjectNames && it.Seek(ledger.SumKey{Start: month, Value: from}); {
		name, _, _ := strings.Cut(it.Key().Value, ":")
		names, from = append(names, name), name+afterColon
	}
	return names, it.Close()
}
