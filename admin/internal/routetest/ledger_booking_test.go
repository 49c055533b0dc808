package routetest

import (
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

var bookingSeeds = flag.Int("booking-seeds", 2, "sequences of imports to try")

type billedRow struct {
	report      string
	day, person int // person 0 is no member
	model       string
}

type billBooks struct {
	*admintest.Plane
	t      *testing.T
	dice   *rand.Rand
	month  time.Time
	latest map[billedRow]int64
}

func newBillBooks(t *testing.T, seed int) *billBooks {
	b := &billBooks{Plane: admintest.NewPlane(t), t: t, dice: rand.New(rand.NewPCG(uint64(seed), 0)), latest: map[billedRow]int64{}}
	now := time.Now()
	b.month = time.Date(now.Year(), now.Month()-2, 1, 0, 0, 0, 0, time.UTC)
	b.Company()
	zone := []string{"America/Los_Angeles", "Asia/Kolkata", "Pacific/Kiritimati"}[seed%3]
	b.Must("PUT", "/v1/accounts/acme", fmt.Sprintf(`{"name":"Acme","timezone":%q}`, zone))
	b.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"usd","limit":1,"cadence":"never"}]}`)
	for _, team := range []string{"team-a", "team-b"} {
		b.NewMember("acme", people.Grant{Role: "member", Entity: team})
	}
	return b
}

func (b *billBooks) date(day int) string { return b.month.AddDate(0, 0, day).Format(time.DateOnly) }

// revise returns a new file for some days, which keeps, changes and drops rows of the latest.
func (b *billBooks) revise(report string, from, to, models int) string {
	var file strings.Builder
	file.WriteString("Date,User,Kind,Model,Cost\n")
	old := maps.Clone(b.latest)
	maps.DeleteFunc(b.latest, func(r billedRow, _ int64) bool { return r.report == report && r.day >= from && r.day < to })
	for i := range (to - from) * 3 * models {
		r := billedRow{report, from + i/3/models, i % 3, fmt.Sprint("m", i/3%models)}
		cents := []int64{0, old[r] / 1e7, b.dice.Int64N(900)}[b.dice.IntN(3)]
		b.latest[r] = cents * 1e7
		for _, part := range []int64{cents / 2, cents - cents/2} {
			fmt.Fprintf(&file, "%sT%02d:00:00Z,Tester%d@acme.test,On-Demand,%s,%.2f\n", b.date(r.day), b.dice.IntN(24), r.person, r.model, float64(part)/100)
		}
	}
	x := client.BillImport{Vendor: "cursor", Report: report, From: b.date(from), To: b.date(to)}
	x.File = base64.StdEncoding.EncodeToString([]byte(file.String()))
	return string(admintest.MustJSON(b.t, x))
}

func (b *billBooks) send(file string) admintest.Reply {
	return b.Call(b.Root, "POST", "/v1/accounts/acme/bill-imports", file)
}

func (b *billBooks) atSecondStep(f func()) {
	b.Cluster.SetPropose(func() { b.Cluster.SetPropose(func() { b.Cluster.SetPropose(nil); f() }) })
}

func (b *billBooks) check() {
	want, got := map[string]int64{}, map[string]int64{}
	for r, usd := range b.latest {
		groups := []string{r.report, "acme"}
		if r.person > 0 {
			groups = append(groups, fmt.Sprintf("tester%d@acme.test", r.person), []string{1: "team-a", 2: "team-b"}[r.person])
		}
		for _, group := range groups {
			want[b.date(r.day)+group] += usd
		}
		if r.person == 1 {
			want["budget"] += usd
		}
	}
	var zone *time.Location
	budget := b.Assignment("team-a", "usd")
	b.Machine.View(func(v *fsm.View) { zone, got["budget"] = v.Zone("acme").Location(), v.Budget(&budget, 0).Used })
	for _, by := range []string{"provider", "member", "entity"} {
		var page client.ListUsageSum
		admintest.Decode(b.t, b.Must("GET", "/v1/accounts/acme/usage?limit=1000&group_by="+by, ""), &page)
		for _, sum := range page.Items {
			got[sum.Bucket.In(zone).Format(time.DateOnly)+*sum.Group[by]] += sum.Usage["usd"]
			got["calls"] += sum.Events + sum.Usage["usd"] - sum.Usage["booked_usd"]
		}
	}
	for _, sums := range []map[string]int64{want, got} {
		maps.DeleteFunc(sums, func(_ string, usd int64) bool { return usd == 0 })
	}
	if diff := cmp.Diff(want, got); diff != "" {
		b.t.Fatalf("(-bills +ledger)\n%s", diff)
	}
}

func TestTheLedgerEqualsTheLatestBills(t *testing.T) {
	t.Parallel()
	for seed := range *bookingSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b := newBillBooks(t, seed)
			for _, kind := range b.dice.Perm(8) {
				report, from := []string{"cursor", "second"}[b.dice.IntN(2)], 26+b.dice.IntN(6)
				to := from + 1 + b.dice.IntN(4)
				if kind < 2 {
					large := b.revise(report, from, to, 700/(to-from))
					if kind == 0 {
						b.atSecondStep(func() { b.Cluster.SetFail(errors.New("the leader is gone")) })
					} else {
						b.atSecondStep(func() { b.send(large) })
					}
					if r := b.send(large); r.Status == 200 {
						t.Fatal("an import that is interrupted or overtaken succeeds")
					}
					b.Cluster.SetFail(nil)
				}
				file := b.revise(report, from, to, 2)
				admintest.WantStatus(t, "an import", b.send(file), 200)
				b.Cluster.SetPropose(func() { t.Error("the same file writes again") })
				b.send(file)
				b.Cluster.SetPropose(nil)
				b.check()
			}
			var verified client.LedgerVerification
			if admintest.Decode(t, b.Must("GET", "/v1/accounts/acme/ledger/verify", ""), &verified); !verified.Valid {
				t.Errorf("%+v", verified.Faults)
			}
		})
	}
}
