package routetest

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// changingTree has customers (c…), teams (t…) and users (u…), and knows where each was at each call.
type changingTree struct {
	*admintest.Plane
	t      *testing.T
	now    int64
	parent map[string]string
	above  map[string]map[string][]string // by event and entity: itself and what was above it
}

var typesByLetter = map[byte]string{'c': "customer", 't': "team", 'u': "user"}

func newChangingTree(t *testing.T) *changingTree {
	x := &changingTree{Plane: admintest.NewPlane(t), t: t, now: api.Now(), parent: map[string]string{}, above: map[string]map[string][]string{}}
	x.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"team"},{"id":"user"}]}`)
	for i := range 2 {
		x.add(fmt.Sprint("c", i), "acme")
	}
	for i := range 4 {
		x.add(fmt.Sprint("t", i), fmt.Sprint("c", i%2))
		x.add(fmt.Sprint("u", i), fmt.Sprint("t", i))
	}
	return x
}

func (x *changingTree) wait(d time.Duration) {
	x.now += d.Milliseconds()
	x.Cluster.NotBefore = x.now
}

func (x *changingTree) add(id, parent string) {
	x.parent[id] = parent
	x.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: id, Type: typesByLetter[id[0]], Parent: parent, Name: "Name of " + id}}})
}

func (x *changingTree) move(id, parent string) {
	x.parent[id] = parent
	x.Apply(fsm.MoveEntity{Account: "acme", ID: id, Parent: parent})
}

func (x *changingTree) path(id string) (ids []string) {
	for ; id != "" && id != "acme"; id = x.parent[id] {
		ids = append(ids, id)
	}
	return append(ids, "acme")
}

// call returns an event with the chain of this moment.
func (x *changingTree) call(tokens int64, names ...string) schema.Event {
	id := fmt.Sprint("e", len(x.above))
	e := schema.Event{Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: names, Model: fmt.Sprint("m", tokens%2), Node: 1}
	e.Usage = []schema.Quantity{{Capability: "tokens", Amount: tokens}}
	x.above[id] = map[string][]string{}
	for _, name := range names {
		for _, entity := range x.path(name) {
			if x.above[id][entity] == nil {
				e.Chain, x.above[id][entity] = append(e.Chain, entity), x.path(entity)
			}
		}
	}
	for _, name := range names {
		if x.parent[name] == "" { // it belongs to the customer that is named beside it
			x.above[id][name] = e.Chain
		}
	}
	return e
}

func (x *changingTree) record(e schema.Event) {
	e.At, e.ReceivedAt = x.now, x.now
	x.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
}

func (x *changingTree) seal() {
	s, err := x.Machine.BuildSegment(x.t.Context(), "acme")
	if err != nil {
		x.t.Fatal(err)
	}
	x.Apply(fsm.SealLines{Segment: *s})
	var evict *fsm.EvictLines
	x.Machine.View(func(v *fsm.View) { evict = v.NextEviction("acme") })
	if evict != nil {
		x.Apply(*evict)
	}
}

// live makes calls, moves and late users at random.
func (x *changingTree) live(r *rand.Rand) {
	pick := func(letter string, n int) string { return fmt.Sprint(letter, r.IntN(n)) }
	users, moves := 4, r.IntN(3) // some trees have only late users
	for step := range 40 {
		x.wait(time.Duration(r.IntN(2)*r.IntN(30*60)) * time.Minute)
		tokens, user, team := 1+r.Int64N(1e6), pick("u", users), pick("t", 4)
		customerOf := func(id string) string { return x.path(id)[len(x.path(id))-2] }
		switch r.IntN(12) {
		case 0, 1:
			if moves > 0 {
				reserved := x.call(tokens, user)
				x.move(user, team)
				x.wait(time.Duration(r.IntN(40)) * time.Hour)
				x.record(reserved)
			}
		case 2:
			if moves > 1 {
				x.move(team, pick("c", 2))
			}
		case 3:
			late := fmt.Sprint("u", users)
			names := [][]string{{late}, {customerOf(team), late}, {late, customerOf(team)}}
			x.record(x.call(tokens, names[r.IntN(3)]...))
			x.wait(time.Duration(r.IntN(2)) * 60 * time.Hour)
			x.add(late, team)
			users++
		case 4:
			x.record(x.call(tokens, team))
		case 5:
			x.record(x.call(tokens, customerOf(user), user))
		case 6:
			x.record(x.call(tokens, x.parent[user], user))
		default:
			x.record(x.call(tokens, user))
		}
		if step == 25 && r.IntN(2) == 0 {
			x.seal()
		}
	}
}

// charged adds up the ledger's lines of a time within root, by the entities of some types, such as "t u". The rest is under "".
func (x *changingTree) charged(lines []client.LedgerLine, root, letters string, from, to time.Time) map[string]int64 {
	sums := map[string]int64{}
	for _, l := range lines {
		if l.At.Before(from) || !l.At.Before(to) || !slices.Contains(l.Chain, root) {
			continue
		}
		var group []string
		within := root
		for letter := range strings.FieldsSeq(letters) {
			i := slices.IndexFunc(l.Chain, func(id string) bool {
				return strings.HasPrefix(id, letter) && slices.Contains(x.above[l.EventID][id], within)
			})
			if i < 0 {
				break
			}
			group, within = append(group, l.Chain[i]), l.Chain[i]
		}
		sums[strings.Join(group, " ")] += l.Usage["tokens"]
	}
	return sums
}

func (x *changingTree) get(path string) []byte {
	return x.Must("GET", "/v1/accounts/acme/"+path, "").Body
}

func (x *changingTree) paged(query string) map[string]int64 {
	sums := map[string]int64{}
	for after := ""; ; {
		page := admintest.Decoded[client.ListUsageSum](x.t, x.get(fmt.Sprintf("usage?limit=%d&%s%s", 1+len(sums)%3, query, after)))
		for _, row := range append(page.Items, page.Remainder...) {
			sums[api.OrEmpty(row.Group["entity"])] += row.Usage["tokens"]
		}
		if page.Next == nil {
			return sums
		}
		after = "&after=" + url.QueryEscape(*page.Next)
	}
}

func (x *changingTree) ranked(query string) (items, series map[string]int64) {
	top := admintest.Decoded[client.Top](x.t, x.get("usage/top?limit=50&bucket=day&capability=tokens&"+query))
	items, series = map[string]int64{}, map[string]int64{}
	for i, item := range top.Items {
		items[*item.ID] = item.Usage["tokens"]
		for _, b := range top.Series {
			series[*item.ID] += b.Amounts[i]
		}
	}
	if top.Remainder != nil {
		items[""], series[""] = top.Remainder.Usage["tokens"], top.Remainder.Usage["tokens"]
	}
	return items, series
}

func (x *changingTree) exported(query string) map[string]int64 {
	rows, err := csv.NewReader(strings.NewReader(string(x.get("usage/export?capability=tokens&" + query)))).ReadAll()
	if err != nil {
		x.t.Fatal(err)
	}
	sums, column := map[string]int64{}, slices.Index(rows[0], "tokens")
	for _, row := range rows[1:] {
		tokens, _ := strconv.ParseInt(row[column], 10, 64)
		sums[strings.TrimSpace(row[0]+" "+strings.Join(row[2:column], ""))] += tokens
		if row[1] == "Counted in two groups" {
			x.t.Errorf("%s has the row %v, and no call named two groups", query, row)
		}
	}
	return sums
}

func TestUsageIsReportedWhereItWasCharged(t *testing.T) {
	t.Parallel()
	for seed := range uint64(suite.Size(8, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			x, r := newChangingTree(t), rand.New(rand.NewPCG(seed, 1))
			first := time.UnixMilli(x.now).UTC().Truncate(24 * time.Hour)
			x.live(r)
			lines := admintest.Decoded[client.List[client.LedgerLine]](t, x.get("ledger?limit=1000")).Items
			for _, root := range []string{"c0", "c1", "t0", "t1", "t2", "acme"} {
				from := first.AddDate(0, 0, r.IntN(2)*r.IntN(10))
				to := from.AddDate(0, 0, 5+r.IntN(30))
				query := fmt.Sprintf("entity=%s&from=%s&to=%s", root, from.Format(time.RFC3339), to.Format(time.RFC3339))
				compare := func(what, letters string, got map[string]int64) {
					t.Helper()
					if diff := cmp.Diff(x.charged(lines, root, letters, from, to), got); diff != "" {
						t.Errorf("%s by %q with %s (-lines +report):\n%s", what, letters, query, diff)
					}
				}
				for _, letter := range []string{"u", "t"} {
					kind := typesByLetter[letter[0]]
					grouped := query + "&group_by=entity&entity_type=" + kind
					compare("pages", letter, x.paged(grouped+"&bucket="+[]string{"hour", "day"}[r.IntN(2)]))
					items, series := x.ranked(grouped)
					compare("the ranking", letter, items)
					compare("its series", letter, series)
					compare("the export", letter, x.exported(query+"&bucket=month&group_by=entity:"+kind))
				}
				compare("the export", "t u", x.exported(query+"&bucket=month&group_by=entity:team,entity:user"))
			}
		})
	}
}

// The totals of both teams agree with their present users, so no comparison of sums would notice.
func TestUsersWhoSwapTeamsAreReportedWhereTheyWere(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.record(x.call(300, "u0", "u3")) // a call that names two users shows a team only its own
	x.record(x.call(300, "u1"))
	x.move("u0", "t1")
	x.move("u1", "t0")
	const byUser = "entity=t0&group_by=entity&entity_type=user"
	exact := "&exact=true&from=" + time.UnixMilli(x.now-1).UTC().Format(time.RFC3339Nano)
	for _, query := range []string{byUser, byUser + exact, byUser + "&bucket=minute"} {
		if diff := cmp.Diff(map[string]int64{"u0": 300}, x.paged(query)); diff != "" {
			t.Errorf("%s: %s", query, diff)
		}
	}
	if own := x.paged("entity=u0"); own[""] != 300 {
		t.Errorf("the user's own usage is %v, want 300", own)
	}
	view := x.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"c0","permissions":["usage:read"]}`).JSON["token"].(string)
	shown := string(x.Call(view, "GET", "/v1/accounts/acme/usage/top?capability=tokens&"+byUser, "").Body)
	if !strings.Contains(shown, `"u0"`) || strings.Contains(shown, "Name of u0") {
		t.Errorf("a view must have the usage of a user who is now another customer's, but not their name: %s", shown)
	}
}

func TestAReportSaysThatRetentionHasDroppedWhatAMoveNeeds(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.now -= 70 * api.DayMS
	month := time.UnixMilli(x.now).UTC().Format("2006-01")
	for range 32 {
		x.record(x.call(300, "u0"))
		x.record(x.call(7, "u1"))
	}
	x.now = api.Now()
	x.move("u0", "t2")
	x.seal()
	x.Apply(fsm.SetRetention{Account: "acme", Retention: schema.Retention{Days: 90}})
	x.Must("POST", statementsPath, `{"month":"`+month+`"}`)
	x.wait(91 * 24 * time.Hour)
	x.Apply(fsm.DropLines{Account: "acme", Through: 64})
	for root, warns := range map[string]bool{"t0": true, "t2": true, "c0": false, "t1": false} {
		query := "capability=tokens&group_by=entity&entity_type=user&entity=" + root
		for _, route := range []string{"usage?", "usage/top?"} {
			if body := string(x.get(route + query)); strings.Contains(body, "retention has removed the ledger lines") != warns {
				t.Errorf("%s%s: %s, want a warning: %v", route, query, body, warns)
			}
		}
	}
	if text := string(x.get("usage/export?capability=tokens&group_by=entity:user&entity=t0")); !strings.Contains(text, "ledger lines that would tell") {
		t.Errorf("the export is %s", text)
	}
}
