package change_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/change"
)

// plan is a resource that only these tests know: all that they check follows from its declaration.
type plan struct {
	Name    string           `json:"name,omitempty"`
	Mode    string           `json:"mode,omitempty" unset:"enforce"`
	Fee     int64            `json:"fee,omitempty" unit:"usd" label:"monthly fee"`
	Regions []string         `json:"regions,omitempty"`
	Checks  []string         `json:"checks,omitempty" merge:"add"`
	Prices  map[string]int64 `json:"prices,omitempty" unit:"usd" label:"price of"`
	Quotas  []quota          `json:"quotas,omitempty"`
	Numbers *sequence        `json:"numbers,omitempty"`
	Sealed  bool             `json:"sealed,omitempty" omitted:"stays"`
}

type quota struct {
	Capability string `json:"capability" identity:""`
	Limit      int64  `json:"limit" unit:"capability"`
	Soft       bool   `json:"soft,omitempty"`
}

type sequence struct {
	Prefix string `json:"prefix,omitempty"`
	Next   int64  `json:"next,omitempty" omitted:"stays" replace:"keeps"`
}

var plans = change.Of[plan]()

func object(text string) change.Object { return change.Decode([]byte(text)) }

// wantPlan compares by the package's own Diff, to which an empty field is a missing one.
func wantPlan(t *testing.T, name string, got change.Object, want string) {
	t.Helper()
	if len(change.Scope{}.Diff(plans, got, object(want))) > 0 {
		t.Errorf("%s: got %s, want %s", name, change.Encode(got), want)
	}
}

func TestMergeChangesOnlyWhatIsNamed(t *testing.T) {
	for name, c := range map[string]struct{ stored, given, only, want string }{
		"a value":             {`{"name":"a","fee":1}`, `{"name":"b","fee":2}`, "fee", `{"name":"a","fee":2}`},
		"a value left out":    {`{"name":"a","fee":1}`, `{}`, "fee", `{"name":"a"}`},
		"a list":              {`{"regions":["eu"]}`, `{"regions":["us"]}`, "regions", `{"regions":["us"]}`},
		"a list that adds":    {`{"checks":["pii"]}`, `{"checks":["spam","pii"]}`, "checks", `{"checks":["pii","spam"]}`},
		"a map":               {`{"prices":{"a":1,"b":2}}`, `{"prices":{"b":3}}`, "prices", `{"prices":{"a":1,"b":3}}`},
		"a key with a dot":    {`{"prices":{"a":1,"b.c":2}}`, `{}`, "prices.b.c", `{"prices":{"a":1}}`},
		"an item":             {`{"quotas":[{"capability":"usd","limit":1,"soft":true}]}`, `{"quotas":[{"capability":"usd","limit":2}]}`, "quotas", `{"quotas":[{"capability":"usd","limit":2,"soft":true}]}`},
		"a new item's option": {`{"quotas":[{"capability":"usd","limit":1}]}`, `{"quotas":[{"capability":"tokens","limit":2,"soft":true}]}`, "quotas quotas.soft", `{"quotas":[{"capability":"usd","limit":1},{"capability":"tokens","limit":2,"soft":true}]}`},
		"beside a counter":    {`{"numbers":{"prefix":"A","next":7}}`, `{"numbers":{"prefix":"B"}}`, "numbers.prefix", `{"numbers":{"prefix":"B"}}`},
	} {
		wantPlan(t, name, plans.Merge(object(c.stored), object(c.given), strings.Fields(c.only)), c.want)
	}
}

func TestRebaseKeepsWhatAnotherWriteHasChanged(t *testing.T) {
	for name, c := range map[string]struct{ from, to, stored, want string }{
		"a value":        {`{"name":"a","fee":1}`, `{"name":"a","fee":2}`, `{"name":"b","fee":1}`, `{"name":"b","fee":2}`},
		"a list":         {`{"regions":["eu","us"]}`, `{"regions":["eu","jp"]}`, `{"regions":["br","eu","us"]}`, `{"regions":["br","eu","jp"]}`},
		"a list's order": {`{"regions":["eu","us"]}`, `{"regions":["us","eu"]}`, `{"regions":["eu","us"]}`, `{"regions":["us","eu"]}`},
		"an emptied map": {`{"prices":{"a":1}}`, `{}`, `{"prices":{"a":1,"b":2}}`, `{"prices":{"b":2}}`},
		"an item":        {`{"quotas":[{"capability":"usd","limit":1}]}`, `{"quotas":[{"capability":"usd","limit":2}]}`, `{"quotas":[{"capability":"usd","limit":1,"soft":true}]}`, `{"quotas":[{"capability":"usd","limit":2,"soft":true}]}`},
		"a deleted item": {`{"quotas":[{"capability":"usd","limit":1}]}`, `{"name":"a","quotas":[{"capability":"usd","limit":1}]}`, `{}`, `{"name":"a"}`},
		"a counter":      {`{"name":"a"}`, `{"name":"b"}`, `{"numbers":{"prefix":"A","next":7}}`, `{"name":"b","numbers":{"prefix":"A"}}`},
	} {
		got, err := plans.Rebase(object(c.stored), object(c.from), object(c.to))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		wantPlan(t, name, got, c.want)
	}
}

func TestAFieldThatStaysIsClearedOnlyByItsEmptyValue(t *testing.T) {
	for sent, want := range map[string]string{`{"name":"b"}`: `{"name":"b","sealed":true}`, `{"name":"b","sealed":null}`: `{"name":"b"}`} {
		body := object(sent)
		plans.KeepOmitted(body, object(`{"name":"a","fee":1,"sealed":true}`))
		wantPlan(t, sent, body, want)
	}
}

func TestEachLossHasASentence(t *testing.T) {
	scope := change.Scope{Decimals: func(capability string) int { return map[string]int{"usd": 9}[capability] }}
	before := object(`{"name":"a","mode":"enforce","fee":20000000000,"regions":["eu","us"],"prices":{"search":10000000},"quotas":[{"capability":"tokens","limit":5000}]}`)
	after := object(`{"name":"b","regions":["eu"]}`)
	var got []string
	for _, loss := range scope.Losses(plans, before, after, after) {
		got = append(got, scope.Sentence("plan a", loss))
	}
	want := []string{
		"Plan a changes its monthly fee from $20.00 to none because it was left out.",
		"The price of search of plan a, which was $0.01, is removed because it was left out.",
		"The quota on tokens of plan a, with a limit of 5,000 tokens, is removed because it was left out.",
		"Plan a loses us from its regions.",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
