//go:build unix

package routetest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	benchTree = "/v1/accounts/acme/tree?rows=entities&capabilities=tokens&subtree=globex"
	benchDays = 20 // of globex's billing period that have passed
)

// newVendorOf returns an account with so many customers. One of them, globex, has a plan, and users in ten teams. Each
// user has made a call on every third day of this billing period and of the one before. weight says how large a user's calls are.
func newVendorOf(b *testing.B, customers, users int, weight func(user int) int64) *admintest.Plane {
	p := admintest.NewPlane(b)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"team"},{"id":"user"}]}`)
	entities := []schema.Entity{{ID: "globex", Type: "customer"}}
	for i := range 10 {
		entities = append(entities, schema.Entity{ID: fmt.Sprint("globex-t", i), Type: "team", Parent: "globex"})
	}
	for i := range users {
		entities = append(entities, schema.Entity{ID: fmt.Sprint("globex-u", i), Type: "user", Parent: fmt.Sprint("globex-t", i%10)})
	}
	for i := range customers - 1 {
		entities = append(entities, schema.Entity{ID: fmt.Sprint("c", i), Type: "customer"})
	}
	for some := range slices.Chunk(entities, schema.MaxBulk) {
		p.Apply(fsm.PutEntities{Account: "acme", Items: some})
	}
	anchor := time.Now().AddDate(0, 0, -benchDays)
	p.Must("PUT", "/v1/accounts/acme/policies/pro", `{"allowance":{"capability":"tokens","amount":1000000000,"cadence":"month"}}`)
	p.Must("PUT", "/v1/accounts/acme/entities/globex/plan", fmt.Sprintf(`{"plan":"pro","anchor":%q}`, anchor.Format(time.RFC3339)))

	dice := rand.New(rand.NewPCG(1, 2))
	var events []schema.Event
	record := func(at time.Time, amount int64, chain ...string) {
		id := fmt.Sprint("e", len(events))
		events = append(events, schema.Event{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: chain[:1], Chain: chain, Model: "m", Node: 1,
			Usage: []schema.Quantity{{Capability: "tokens", Amount: amount}}, At: at.UnixMilli(), ReceivedAt: at.UnixMilli(),
		})
	}
	for day := -benchDays; day+3 <= benchDays; day += 3 {
		for i := range users {
			at := anchor.AddDate(0, 0, day).Add(time.Duration(dice.Int64N(int64(3 * 24 * time.Hour))))
			record(at, weight(i)*(1+dice.Int64N(1000)), fmt.Sprint("globex-u", i), fmt.Sprint("globex-t", i%10), "globex", "acme")
		}
	}
	for i := range customers - 1 {
		record(time.Now(), 1, fmt.Sprint("c", i), "acme")
	}
	slices.SortFunc(events, func(a, b schema.Event) int { return int(a.At - b.At) })
	for some := range slices.Chunk(events, longBatch) {
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: some}}})
	}
	return p
}

func alike(int) int64 { return 1 }

// skewed gives the user of rank n the share 1/n.
func skewed(user int) int64 { return 100_000 / int64(user+1) }

// cpuOfRead returns the processor time of the whole process for one read, the client's part included.
func cpuOfRead(p *admintest.Plane, path string) time.Duration {
	cpu := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			p.T.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := cpu()
	if r := p.Must("GET", path, ""); !strings.Contains(string(r.Body), "globex-u") {
		p.T.Fatalf("%s lists no user: %.200s", path, r.Body)
	}
	return cpu() - before
}

func medianMS(all []time.Duration) float64 {
	slices.Sort(all)
	return float64(all[len(all)/2]) / float64(time.Millisecond)
}

// BenchmarkTreeOfOneCustomer reads one customer's tree among few and among many customers, in turn.
func BenchmarkTreeOfOneCustomer(b *testing.B) {
	few, many := newVendorOf(b, 2_000, 80, alike), newVendorOf(b, 200_000, 80, alike)
	runtime.GC()
	for _, order := range []string{"id", "used"} {
		b.Run(order, func(b *testing.B) {
			var amongFew, amongMany []time.Duration
			for b.Loop() {
				amongFew = append(amongFew, cpuOfRead(few, benchTree+"&sort_by="+order))
				amongMany = append(amongMany, cpuOfRead(many, benchTree+"&sort_by="+order))
			}
			b.ReportMetric(medianMS(amongFew), "cpu-ms/2000")
			b.ReportMetric(medianMS(amongMany), "cpu-ms/200000")
			b.ReportMetric(medianMS(amongMany)/medianMS(amongFew), "ratio")
		})
	}
}

// BenchmarkTreeOfALargeCustomer reads the top users of 50,000. Without limits the ledger ranks them. The worst case is users
// who are all alike, because then the sums of months rule out few of them.
func BenchmarkTreeOfALargeCustomer(b *testing.B) {
	for name, weight := range map[string]func(int) int64{"skewed": skewed, "alike": alike} {
		b.Run(name, func(b *testing.B) {
			p := newVendorOf(b, 2_000, 50_000, weight)
			read := func(name, order string) {
				b.Run(name, func(b *testing.B) {
					runtime.GC()
					var took []time.Duration
					for b.Loop() {
						took = append(took, cpuOfRead(p, benchTree+"&entity_types=user&order=desc&sort_by="+order))
					}
					b.ReportMetric(medianMS(took), "cpu-ms")
				})
			}
			read("without limits", "used")
			p.Must("PUT", "/v1/accounts/acme/defaults/users", `{"type":"user","budgets":[{"capability":"tokens","limit":5000,"cadence":"month"}]}`)
			if err := p.Machine.Tidy("acme", api.Now(), func(c fsm.Body) error { p.Apply(c); return nil }); err != nil {
				b.Fatal(err)
			}
			read("with limits", "utilization")
		})
	}
}
