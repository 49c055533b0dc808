package fsm

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/verify"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

func TestEveryTableHasARuleForPurging(t *testing.T) {
	file, err := parser.ParseFile(gotoken.NewFileSet(), "schema/keys.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	tables := 0
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || !strings.HasPrefix(spec.Names[0].Name, "Table") {
			continue
		}
		text := spec.Values[0].(*ast.BasicLit).Value
		letter, err := strconv.Unquote(text)
		if n, notNumber := strconv.ParseUint(text, 0, 8); err != nil && notNumber == nil {
			letter = string(rune(n))
		}
		if tables++; !slices.ContainsFunc(coreRules(), func(r PurgeRule) bool { return r.Rows[:1] == letter }) {
			t.Errorf("%s has no rule: add one to coreRules", spec.Names[0].Name)
		}
	}
	if tables < 35 {
		t.Errorf("only %d tables were found in the source", tables)
	}
}

const testGraceMS = 60_000

// schedulePurge deletes an account and lets the grace period pass.
func (d *desk) schedulePurge(account string) {
	d.t.Helper()
	d.must(FreezeAccount{ID: account, Frozen: true})
	d.must(DeleteAccount{ID: account, PurgeAfterMS: testGraceMS})
	d.now += testGraceMS
}

func (d *desk) stageOf(account string) (stage schema.DeletionStage) {
	d.m.View(func(v *View) { stage = v.Deletion(account).Stage })
	return stage
}

func TestADeletionCanBeUndoneUntilThePurgeBegins(t *testing.T) {
	d := newAcme(t)
	defer func() { d.close() }()
	remove := DeleteAccount{ID: "acme", PurgeAfterMS: testGraceMS}
	d.refuse(schema.CodeConflict, remove) // not frozen
	d.refuse(schema.CodeConflict, PurgeAccount{ID: "acme"})
	d.must(FreezeAccount{ID: "acme", Frozen: true})
	d.refuse(schema.CodeInvalid, DeleteAccount{ID: "acme", PurgeAfterMS: 1})
	d.must(remove)
	d.idle(remove)
	d.refuse(schema.CodeConflict, FreezeAccount{ID: "acme"})
	d.refuse(schema.CodeConflict, PurgeAccount{ID: "acme"}) // too early
	d.must(UndeleteAccount{ID: "acme"})
	d.now += testGraceMS
	d.refuse(schema.CodeConflict, PurgeAccount{ID: "acme"}) // a former leader's
	d.must(FreezeAccount{ID: "acme"})

	d.schedulePurge("acme")
	for d.stageOf("acme") != schema.DeletionPurged {
		d.must(PurgeAccount{ID: "acme"})
		d.refuse(schema.CodeNotFound, UndeleteAccount{ID: "acme"})
		d.refuse(schema.CodeNotFound, PutEntities{Account: "acme", Items: []schema.Entity{{ID: "late", Type: "user"}}})
		d.refuse(schema.CodeConflict, PutAccount{ID: "acme", Name: "Another"})
	}
	d.idle(PurgeAccount{ID: "acme"})

	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{{Account: "acme", ID: "late", At: d.now}}}}})
	var scrubs Scrubs
	d.m.View(func(v *View) { scrubs = v.Scrubs() })
	if got := d.seen.Events[0].Outcome; got != schema.Dropped || scrubs.Requested != d.index {
		t.Errorf("a late event at entry %d has outcome %d, and the latest scrub was requested by %d", d.index, got, scrubs.Requested)
	}
}

// fillAccount gives an account a chain of entities with budgets, lines and sealed history. All of it has the text.
func (d *desk) fillAccount(account, text string, entities int) {
	d.t.Helper()
	d.must(PutAccount{ID: account, Name: account})
	put, budgets := PutEntities{Account: account}, PutAssignments{Account: account}
	for i := range entities {
		e := schema.Entity{ID: fmt.Sprintf("u%04d", i), Type: "user"}
		if i%4 > 0 {
			e.Parent = put.Items[i-1].ID
		}
		put.Items = append(put.Items, e)
		budgets.Items = append(budgets.Items, AssignmentPut{Assignment: schema.Assignment{
			ID: "asg_" + account + e.ID, Entity: e.ID, Capability: schema.CapRequests, Limit: 10, Cadence: schema.Cadence{Every: schema.EveryNever},
		}})
	}
	d.must(put)
	d.must(budgets)
	var events []schema.Event
	for i := range 70 {
		events = append(events, schema.Event{
			Account: account, ID: fmt.Sprint(text, i), Entities: []string{"u0000"}, Chain: []string{"u0000", account}, Member: text,
			Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}}, At: d.now, ReceivedAt: d.now, Reservation: fmt.Sprint(text, i),
		})
	}
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: events}}})
}

// sealAll seals every ledger and every sum.
func (d *desk) sealAll(t *testing.T, accounts ...string) {
	for _, account := range accounts {
		s, err := d.m.BuildSegment(t.Context(), account)
		if err != nil {
			t.Fatal(err)
		}
		d.must(SealLines{*s})
	}
	later := d.now + 40*schema.DayMS
	for _, old := range d.m.OldRows(RowAges{Hours: later, Days: later, Subjects: later}) {
		c, err := d.m.BuildRows(t.Context(), old, 1)
		if err != nil {
			t.Fatal(err)
		}
		if c != nil {
			d.must(*c)
		}
	}
}

// One replica restarts after every entry of the purge. The purged account's ID is a prefix of the other's.
func TestAPurgeIsBoundedSurvivesRestartsAndLeavesOthersAlone(t *testing.T) {
	const entities, marker = 600, "marked@example.com"
	steady, restarting := newAcme(t), newAcme(t)
	var before map[string]string
	for _, d := range []*desk{steady, restarting} {
		d.fillAccount("shops", "other@example.com", 5)
		d.sealAll(t, "shops")
		before = d.dump()
		d.fillAccount("shop", marker, entities)
		d.sealAll(t, "shop")
		d.schedulePurge("shop")
	}
	if found, _ := filesearch.Find(steady.fs, "state/segments", marker); len(found) < 2 {
		t.Fatalf("the marker is only in %q", found)
	}
	for steps := 1; steady.stageOf("shop") != schema.DeletionPurged; steps++ {
		rows := len(steady.dump())
		steady.must(PurgeAccount{ID: "shop"})
		restarting.must(PurgeAccount{ID: "shop"})
		restarting.close()
		restarting.open()
		if deleted := rows - len(steady.dump()); steps > 1 && deleted > 3*purgeWork/purgeRowWork || steps > 20 {
			t.Fatalf("entry %d has deleted %d rows", steps, deleted)
		}
		_, want := steady.m.Checksum()
		if _, got := restarting.m.Checksum(); got != want {
			t.Fatalf("after %d entries the replicas have the checksums %x and %x", steps, got, want)
		}
		if v, err := restarting.m.VerifyLedger(t.Context(), "shops", verify.Options{}); err != nil || !v.Sound() || v.Lines != 70 {
			t.Fatalf("after %d entries the other ledger has %+v, error %v", steps, v, err)
		}
	}
	after := restarting.dump()
	for _, rows := range []map[string]string{before, after} {
		maps.DeleteFunc(rows, func(key, _ string) bool { return strings.Contains("\x01uUTX", key[:1]) }) // meta, audit trail, tombstone, scrub
	}
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the store differs from before the account was made (-before +after):\n%s", diff)
	}
	if _, brokenAt, err := restarting.m.VerifyAudit(); brokenAt != 0 || err != nil {
		t.Errorf("the audit trail breaks at %d: %v", brokenAt, err)
	}
	restarting.fillAccount("next", "next@example.com", 1)
	restarting.sealAll(t, "next") // its files of rows get new numbers

	_, errRows := steady.m.PruneSegments(segment.Rows)
	if err := errors.Join(errRows, steady.m.DeletePurgedSegments(), steady.m.RewriteStore(func() error { return nil })); err != nil {
		t.Fatal(err)
	}
	steady.close()
	restarting.close()
	if found, err := filesearch.Find(steady.fs, "state", marker); len(found) > 0 || err != nil {
		t.Errorf("the marker is still in %q, error %v", found, err)
	}
}

// Entries write before and behind the copy's cursor. The machine crashes during the copy, and after it.
func TestARewriteOfTheStoreLosesNothing(t *testing.T) {
	fs := vfs.NewCrashableMem()
	d := &desk{t: t, fs: fs, now: testNow}
	d.open()
	d.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: schema.LatestVersion})
	d.must(AdmitNode{Name: "n1", Addr: "n1:1"})
	d.must(PutEntityTypes{Items: []schema.EntityType{{ID: "user"}}})
	d.fillAccount("big", "big@example.com", 1000)
	survives := func(when string) {
		t.Helper()
		crashed := &desk{t: t, fs: fs.CrashClone(vfs.CrashCloneCfg{})}
		crashed.open()
		defer crashed.close()
		if diff := cmp.Diff(d.dump(), crashed.dump()); diff != "" {
			t.Errorf("a crash %s changes the store (-want +got):\n%s", when, diff)
		}
		if old, err := crashed.m.HasOldStore(); old || err != nil {
			t.Errorf("a crash %s leaves two stores: %v", when, err)
		}
	}
	chunks := 0
	var want map[string]string
	err := d.m.RewriteStore(func() error {
		chunks++
		d.fillAccount(fmt.Sprint("during", chunks), "during@example.com", 2)
		d.must(DeleteAssignment{Account: "big", ID: fmt.Sprintf("asg_bigu%04d", chunks)})
		d.must(DeleteAssignment{Account: "big", ID: fmt.Sprintf("asg_bigu%04d", 1000-chunks)})
		want = d.dump()
		err := d.m.Flush() // raft may now truncate its log
		if chunks == 1 {
			survives("during the copy")
		}
		return err
	})
	if err != nil || chunks < 2 {
		t.Fatalf("%d chunks, error %v", chunks, err)
	}
	if diff := cmp.Diff(want, d.dump()); diff != "" {
		t.Errorf("the copy differs (-want +got):\n%s", diff)
	}
	survives("after the switch")

	stop := errors.New("the node stops")
	if err := d.m.RewriteStore(func() error { return stop }); !errors.Is(err, stop) {
		t.Errorf("a rewrite that was cut off returns %v", err)
	}
	d.must(PutAccount{ID: "later", Name: "Later"})
	d.close()
}

// A recorded cluster keeps its whole log, which a scrub would drop, so the golden directories have none of these forms.
// They must never change.
func TestTheStoredFormsOfDeletionsAndScrubs(t *testing.T) {
	stored := func(v any) []byte {
		t.Helper()
		b, err := schema.EncodeValue(v)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, c := range map[string]struct {
		got  []byte
		want string // without a command's header
	}{
		"a deletion":        {encoded(t, DeleteAccount{"acme", 5}), "\x82\xa2id\xa4acme\xa1p\x05"},
		"a step":            {encoded(t, PurgeAccount{"acme"}), "\x81\xa2id\xa4acme"},
		"a restore's guard": {encoded(t, GuardRestore{"c", 7, true, true}), "\x84\xa1f\xa1c\xa1i\x07\xa1d\xc3\xa1s\xc3"},
		"a report":          {encoded(t, NodeScrub{Node: 2, Through: 7}), "\x82\xa1n\x02\xa1i\x07"},
		"the scrubs":        {stored(&Scrubs{7, 8, []NodeScrub{{2, 7, 9}}}), "\x01\x83\xa1i\x07\xa1t\x08\xa1n\x91\x83\xa1n\x02\xa1i\x07\xa1t\x09"},
		"a tombstone": {stored(&schema.Deletion{
			Account: "acme", Stage: schema.DeletionPurged, DeletedAt: 1, PurgeAt: 2, PurgedAt: 3, Rule: "j", After: []byte("k"), Scrub: 4, Archived: true,
			ArchiveCleared: true, SealedRows: 5, GraceMS: 0,
		}),
			"\x01\x8b\xa1a\xa4acme\xa1s\xa6purged\xa1d\x01\xa1p\x02\xa1e\x03\xa1r\xa1j\xa1k\xc4\x01k\xa1x\x04\xa1h\xc3\xa1c\xc3\xa1n\x05"},
	} {
		if !strings.HasSuffix(string(c.got), c.want) {
			t.Errorf("%s is stored as %+q, want %+q", name, c.got, c.want)
		}
	}
}

func TestCreditsThatRenewDuringAPurgeDoNotComeBack(t *testing.T) {
	d := newAcme(t)
	defer func() { d.close() }()
	d.fillAccount("shop", "x", 300)
	for _, id := range []string{"asg_shopu0000", "asg_shopu0299"} {
		d.must(GrantCredits{
			Account: "shop", Assignment: id, Terms: credit.CreditTerms{ID: "daily", Amount: 5, Renews: &schema.Cadence{Every: schema.EveryDay}},
		})
	}
	d.schedulePurge("shop")
	for d.stageOf("shop") != schema.DeletionPurged {
		d.must(PurgeAccount{ID: "shop"})
		d.now += schema.DayMS
		d.must(Tick{})
		d.close()
		d.open()
	}
	for key := range d.dump() {
		if key[0] == schema.TableCredits || key[0] == schema.TableCreditHistory || key[0] == schema.TableBudget {
			t.Errorf("row %q is left", key)
		}
	}
}
