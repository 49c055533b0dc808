package producttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const cursorHeadings = "Date,User,Kind,Model,Cost\n"

func newFirm(t *testing.T, at time.Time) bookkeeping {
	b := bookkeeping{newInstall(t, at, schema.LatestVersion)}
	b.do("PUT "+firm, object{"name": "Firm", "timezone": at.Location().String()})
	b.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
	b.place(kim, "t0")
	b.place(lee, "t1")
	return b
}

func (b bookkeeping) place(email, team string) {
	b.do("PUT "+firm+"/entities", object{"entities": []object{{"id": team, "type": "team"}}})
	b.do("POST "+firm+"/member-imports", object{"members": []object{{"email": email, "team": team}}})
}

func (b bookkeeping) drop(file string, more object) httpReply {
	body := object{"file": []byte(file)}
	maps.Copy(body, more)
	return b.send(httpCall{method: "POST", target: firm + "/bill-imports", body: body})
}

func (b bookkeeping) mustDrop(file string, more object) {
	b.t.Helper()
	if r := b.drop(file, more); !r.ok() {
		b.t.Fatalf("%s%v: %s", file, more, r.body)
	}
}

func TestEachRowGoesToTheTeamOfItsDayAndNoWrongFileErasesIt(t *testing.T) {
	t.Parallel()
	for seed := range uint64(suite.Size(1, 4)) {
		synctest.Test(t, func(t *testing.T) {
			dice := rand.New(rand.NewPCG(*firstSeed+seed, 0))
			zone := must(time.LoadLocation([]string{"America/Los_Angeles", "Pacific/Kiritimati"}[seed%2]))
			b := newFirm(t, time.Date(2027, 3, 3, 0, 0, 0, 0, zone))
			teams, want, rows := map[string]string{kim: "t0", lee: "t1"}, map[string]int64{}, []string(nil)
			var entries []object
			for day := 1; day <= 16; day++ {
				date := fmt.Sprintf("2027-03-%02d", day)
				if day > 3 && dice.IntN(2) == 0 {
					b.restartAt(time.Date(2027, 3, day, 23*dice.IntN(2), 30, 0, 0, zone), true)
					if dice.IntN(2) == 0 { // the month so far
						b.mustDrop(cursorHeadings+strings.Join(rows, ""), nil)
					}
					who := []string{kim, lee}[dice.IntN(2)]
					left := teams[who]
					teams[who] = []string{teams[kim], teams[lee], fmt.Sprint("t", day)}[dice.IntN(3)]
					b.place(who, teams[who])
					if left != teams[kim] && left != teams[lee] {
						b.do("POST "+firm+"/entities/"+left+"/archive", nil)
					}
				}
				for _, who := range []string{kim, lee} {
					dollars := 1 + dice.Int64N(90)
					rows = append(rows, fmt.Sprintf("%sT%02d:00:00Z,%s,On-Demand,auto,%d\n", date, dice.IntN(24), who, dollars))
					entries = append(entries, object{"member": who, "date": date})
					want[teams[who]] += (dollars + 1000) * 1e9
				}
			}
			b.restartAt(time.Date(2027, 4, 2, 9, 0, 0, 0, zone), true)
			b.place(kim, "later")
			whole, march := cursorHeadings+strings.Join(rows, ""), object{"from": "2027-03-01", "to": "2027-04-01"}
			b.mustDrop(whole, nil)
			for i, entry := range entries {
				b.entry(fmt.Sprint("e", i), 1000, entry)
			}
			const lump = "user_email,total_net_spend_usd\n" + kim + ",5\n"
			for name, r := range map[string]httpReply{
				"only headings":           b.drop(cursorHeadings, march),
				"a mistyped filter":       b.drop(whole, object{"where": []string{"Kind=On-demand"}}),
				"half of a first day":     b.drop(cursorHeadings+strings.Join(rows[1+2*dice.IntN(15):], ""), nil),
				"half of a last day":      b.drop(cursorHeadings+strings.Join(rows[:1+2*dice.IntN(15)], ""), nil),
				"a larger half":           b.drop(cursorHeadings+"2027-03-16,"+lee+",On-Demand,auto,999\n", nil),
				"another workspace":       b.drop(strings.ReplaceAll(whole, "@", "2@"), nil),
				"fees as the same report": b.drop(whole, object{"vendor": "cursor", "map": []string{"member=User", "cost=Cost"}}),
				"a stray date":            b.drop(cursorHeadings+"2027-02-01,x,On-Demand,auto,1\n2027-04-01,x,On-Demand,auto,1\n", nil),
				"another month's name":    b.drop(lump, object{"file_name": "r-2027-02-01-to-2027-02-28.csv", "from": "2027-03-01", "to": "2027-04-01"}),
				"ninety days":             b.drop(lump, object{"file_name": "r-2027-01-01-to-2027-03-31.csv"}),
				"no days":                 b.drop(lump, nil),
				"credits as dollars":      b.drop("date_partition,email,usage_credits\n2027-03-01,x,5\n", nil),
			} {
				if r.status != 400 {
					t.Errorf("seed %d, %s: %d %s", seed, name, r.status, r.body)
				}
			}
			b.mustDrop(whole, march)
			got := map[string]int64{}
			for _, l := range decoded[client.List[client.LedgerLine]](b.do("GET "+firm+"/ledger?limit=1000", nil)).Items {
				got[l.Chain[0]] += l.Usage["usd"]
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("seed %d (-billed +booked):\n%s", seed, diff)
			}
			b.verify("firm")
		})
	}
}

func TestBookedSpendIsNamedForecastAndCanBeExempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newFirm(t, time.Date(2027, 3, 16, 9, 0, 0, 0, must(time.LoadLocation("America/Chicago"))))
		monthly := object{"capability": "usd", "limit": int64(100e9), "cadence": "month"}
		b.do("PUT "+firm+"/defaults/all", object{"subject": "member", "budgets": []object{monthly}})
		seats := func(exempt any) {
			more := object{"vendor": "seats", "map": []string{"member=Email", "cost=Fee"}, "from": "2027-03-01", "to": "2027-04-01"}
			if exempt != nil {
				more["exempt"] = exempt
			}
			b.mustDrop("Email,Fee\n"+kim+",150\n", more)
		}
		namesBills := func() bool {
			call := object{"account": "firm", "entities": []string{"t0"}, "member": kim, "usage": object{"usd": int64(101e9)}, "wait_ms": 5000}
			return strings.Contains(b.check(call).Message, "booked bills")
		}
		seats(nil)
		if alerts := string(b.do("GET "+firm+"/alerts", nil).body); !namesBills() || !strings.Contains(alerts, `"has_bookings":true`) {
			t.Errorf("the refusal or the alert names no bill: %s", alerts)
		}
		seats(true)
		seats(nil)
		if b.hasRoom("t0", kim, 100); namesBills() {
			t.Error("a refusal names a bill that does not count")
		}
		b.do("PUT "+firm+"/assignments", object{"assignments": []object{
			{"entity": "t0", "capability": "usd", "limit": int64(400e9), "cadence": "month", "backfill": true},
		}})
		b.hasRoom("t0", "", 400)
		seats(false)
		b.hasRoom("t0", "", 250)

		b.mustDrop("user_email,model,total_net_spend_usd\n"+lee+",opus,1500\n", object{"file_name": "r-2027-03-01-to-2027-03-15.csv"})
		b.mustDrop(cursorHeadings+"2027-03-01,"+kim+",On-Demand,opus,80\n2027-03-08,"+kim+",Included,opus,9\n", nil)
		b.entry("support", 700, object{"member": lee, "date": "2027-03-02"})
		for entity, want := range map[string]int64{"t0": 150 + 310, "t1": 700 + 3100, "firm": 4260} {
			if got := decoded[client.Forecast](b.do("GET "+firm+"/usage/forecast?entity="+entity, nil)).Total; got != want*1e9 {
				t.Errorf("the forecast of %s is %d, want $%d", entity, got, want)
			}
		}
		const top = "/usage/top?group_by=model&from=2027-03-01T06:00:00Z"
		for path, want := range map[string]string{
			top:                    `"booked_by":["claude","cursor"]`,
			top + "&member=" + kim: `"booked_by":["seats"]`,
			"/statements/preview?month=2027-03&vendors=true": `"booked_by":["cursor"]`,
			"/statements/preview?month=2027-03&format=html":  "opus (claude)",
		} {
			if got := string(b.do("GET "+firm+path, nil).body); !strings.Contains(got, want) {
				t.Errorf("%s lacks %s: %.1500s", path, want, got)
			}
		}
		b.verify("firm")
	})
}

func TestAMistypedLoginKeepsItsMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newFirm(t, time.Date(2027, 3, 16, 9, 0, 0, 0, time.UTC))
		for _, email := range []string{kim, kim + "t"} {
			b.mustDrop(cursorHeadings+"2027-03-01,octocat,On-Demand,opus,80\n", object{"logins": object{"octocat": email}})
		}
		lines := decoded[client.List[client.LedgerLine]](b.do("GET "+firm+"/ledger", nil)).Items
		if len(lines) != 1 || lines[0].Chain[0] != "t0" {
			t.Errorf("the ledger has %+v", lines)
		}
	})
}
