package routetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// usedAt records a call of team-a. The model's name is also that of the member.
func usedAt(p *admintest.Plane, at time.Time, model string, tokens int64) {
	id := fmt.Sprint(model, at.UnixMilli())
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"team-a"}, Chain: []string{"team-a", "acme"}, Model: model, Member: model,
		Usage: []schema.Quantity{{Capability: "tokens", Amount: tokens}}, At: at.UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
	}}}}})
}

// pastMidnight returns the start of the day before yesterday.
func pastMidnight() time.Time { return time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -2) }

func fromTo(from time.Time, length time.Duration) string {
	return "&from=" + from.Format(time.RFC3339) + "&to=" + from.Add(length).Format(time.RFC3339)
}

func TestTheMinutesOfAnHourAddUpToIt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	hour := pastMidnight()
	for i, second := range []time.Duration{-1, 0, 20, 59, 60, 61, 1800, 3599, 3600} {
		usedAt(p, hour.Add(second*time.Second), []string{"a", "b"}[i%2], 1<<i)
	}
	sums := func(query string) map[string]int64 {
		all := map[string]int64{}
		for after := ""; ; {
			var page client.List[client.UsageSum]
			admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage?limit=2&"+query+fromTo(hour, time.Hour)+after, ""), &page)
			for _, s := range page.Items {
				group := api.OrEmpty(s.Group["entity"]) + api.OrEmpty(s.Group["entity_type"]) + api.OrEmpty(s.Group["member"]) + "/" + api.OrEmpty(s.Group["model"])
				all[group] += s.Usage["tokens"]
				all[group+" events"] += s.Events
			}
			if page.Next == nil {
				return all
			}
			after = "&after=" + *page.Next
		}
	}
	for _, q := range []string{"group_by=model", "group_by=entity", "group_by=entity,model&entity=team-a", "group_by=entity_type", "group_by=member", "member=a", "model=b", "entity_type=team"} {
		want := sums("bucket=hour&" + q)
		if diff := cmp.Diff(want, sums("bucket=minute&"+q)); diff != "" || len(want) == 0 {
			t.Errorf("%s: the hour has %v (-hour +minutes)\n%s", q, want, diff)
		}
	}
	for _, by := range []string{"model", "member"} {
		var top client.Top
		admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?capability=tokens&bucket=minute&limit=1&group_by="+by+fromTo(hour, 2*time.Minute), ""), &top)
		want := []client.TopBucket{{Bucket: hour, Amounts: []int64{10}, Rest: 4, Total: 14}, {Bucket: hour.Add(time.Minute), Amounts: []int64{32}, Rest: 16, Total: 48}}
		if diff := cmp.Diff(want, top.Series); diff != "" || top.Total.Usage["tokens"] != 62 {
			t.Errorf("by %s: total %v, want 62 (-want +got)\n%s", by, top.Total, diff)
		}
	}
}

func TestMinutesAreForADayAtMost(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, path := range []string{"usage", "usage/top"} {
		for query, want := range map[string]int{"": 200, fromTo(pastMidnight(), 25*time.Hour): 200, fromTo(pastMidnight(), 26*time.Hour): 400, "&from=2020-01-01T00:00:00Z": 400} {
			if r := p.Call(p.Root, "GET", "/v1/accounts/acme/"+path+"?bucket=minute"+query, ""); r.Status != want {
				t.Errorf("%s%s: %d, want %d: %s", path, query, r.Status, want, r.Body)
			}
		}
	}
}

func TestASeriesAddsUpToItsTotalWhereTheSpanCutsABucket(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	day := pastMidnight()
	for i, hour := range []time.Duration{1, 5, 6, 25, 30} {
		usedAt(p, day.Add(hour*time.Hour), "a", 1<<i)
	}
	for _, bucket := range []string{"minute", "hour", "day", "month"} {
		var top client.Top
		admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?capability=tokens&bucket="+bucket+fromTo(day.Add(4*time.Hour), 24*time.Hour), ""), &top)
		sum := int64(0)
		for _, b := range top.Series {
			sum += b.Total
		}
		if sum != 14 || top.Total.Usage["tokens"] != 14 {
			t.Errorf("by %s: the series has %d and the total %v, want 14", bucket, sum, top.Total.Usage)
		}
	}
}
