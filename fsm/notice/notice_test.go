package notice

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"
	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// rig applies commands to a state machine with this module.
type rig struct {
	t     *testing.T
	fs    vfs.FS
	m     *fsm.Machine
	index uint64
	now   int64
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, fs: vfs.NewMem(), now: 1_800_000_000_000}
	r.open()
	t.Cleanup(func() { r.m.Close() })
	r.must(fsm.Init{ClusterID: "test", Shares: 5, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	r.must(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}}})
	r.must(fsm.PutAccount{ID: "acme"})
	r.must(fsm.PutEntities{
		Account: "acme", Items: []schema.Entity{{ID: "red", Type: "team"}, {ID: "pink", Type: "team", Parent: "red"}, {ID: "blue", Type: "team"}},
	})
	return r
}

func (r *rig) open() {
	r.t.Helper()
	var err error
	if r.m, err = fsm.Open("state", fsm.Options{FS: r.fs, Logger: slog.New(slog.DiscardHandler), Modules: map[uint8]fsm.Module{ID: New(), people.ID: people.New(), burstID: burst{}}}); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) do(body fsm.Body) error {
	r.t.Helper()
	r.index++
	r.now++
	data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", r.index), At: r.now, Body: body})
	if err != nil {
		r.t.Fatal(err)
	}
	o, err := r.m.Apply([]fsm.Entry{{Index: r.index, Term: 1, Data: data}})
	if err != nil {
		r.t.Fatal(err)
	}
	if o[0].Err != nil {
		return o[0].Err
	}
	return nil
}

func (r *rig) must(body fsm.Body) {
	r.t.Helper()
	if err := r.do(body); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) channel(id string, change func(*Channel)) {
	r.t.Helper()
	c := &Channel{Account: "acme", ID: id, Type: Slack, URL: "https://example.com/", Events: []string{"*"}}
	if change != nil {
		change(c)
	}
	r.must(Body(Command{Put: c}))
}

func (r *rig) alert(entity, target string) {
	r.t.Helper()
	r.must(Body(Command{Report: &Report{Alert: schema.Alert{Event: schema.EventKeyCreated, Account: "acme", Entity: entity, Target: target}}}))
}

// has returns the targets of a channel's deliveries with their states, oldest first.
func (r *rig) has(channel string) (all []string) {
	r.t.Helper()
	for after := ""; ; {
		page, next, err := List(r.m, "acme", channel, after, 2)
		if err != nil {
			r.t.Fatal(err)
		}
		for _, d := range page {
			all = append(all, d.Alert.Target+" "+d.State)
		}
		if after = next; next == "" {
			slices.Reverse(all)
			return all
		}
	}
}

func (r *rig) due() (all []Delivery) {
	r.m.View(func(v *fsm.View) {
		Of(v).Due(r.now, func(_ *Channel, due []*Delivery) {
			for _, d := range due {
				all = append(all, *d)
			}
		})
	})
	return all
}

func (r *rig) end(d *Delivery, o Outcome) {
	r.t.Helper()
	o.Account, o.Channel, o.Delivery = d.Account, d.Channel, d.ID
	r.must(Body(Command{Record: &Record{Outcomes: []Outcome{o}}}))
}

func TestAChannelHearsOfItsPartOfTheAccount(t *testing.T) {
	r := newRig(t)
	r.channel("red", func(c *Channel) { c.Entity = "red" })
	r.channel("statements", func(c *Channel) { c.Events = []string{"statement.*"} })
	r.channel("off", func(c *Channel) { c.Disabled = "tired" })
	for _, entity := range []string{"", "red", "pink", "blue"} {
		r.alert(entity, "of "+entity)
	}
	for channel, want := range map[string][]string{"red": {"of red pending", "of pink pending"}, "statements": nil, "off": nil} {
		if got := r.has(channel); !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", channel, got, want)
		}
	}
}

func TestAnOutcomeCountsOnceAndARestartForgetsNothing(t *testing.T) {
	r := newRig(t)
	r.channel("ops", nil)
	for i := range 4 {
		r.alert("", fmt.Sprint(i))
	}
	due := r.due()
	if len(due) != 4 || !slices.IsSortedFunc(due, func(a, b Delivery) int { return a.ID.Compare(b.ID) }) {
		t.Fatalf("%d are due", len(due))
	}
	r.end(&due[0], Outcome{State: Delivered})
	r.end(&due[0], Outcome{State: Dead}) // of a former leader
	r.end(&due[1], Outcome{State: Pending, NextAt: r.now + 1_000_000})
	r.end(&due[2], Outcome{State: Dead})
	want, left := []string{"0 delivered", "1 pending", "2 dead", "3 pending"}, r.due()
	if got := r.has("ops"); !slices.Equal(got, want) || len(left) != 1 {
		t.Fatalf("%q, and %d are due", got, len(left))
	}
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	r.open()
	if got := r.has("ops"); !slices.Equal(got, want) {
		t.Errorf("after a restart %q, before %q", got, want)
	}
	if diff := cmp.Diff(left, r.due()); diff != "" {
		t.Errorf("what is due differs after a restart:\n%s", diff)
	}
	dead, err := Read(r.m, "acme", "ops", due[2].ID)
	if err != nil {
		t.Fatal(err)
	}
	r.must(Body(Command{Replay: dead}))
	if err := r.do(Body(Command{Replay: dead})); err == nil {
		t.Error("what is pending was replayed")
	}
	if got := len(r.due()); got != 2 {
		t.Errorf("%d are due after a replay, want 2", got)
	}
}

func TestAChannelKeepsItsLatestDeliveries(t *testing.T) {
	r := newRig(t)
	r.channel("ops", nil)
	r.m.View(func(v *fsm.View) { // as if there were more
		l := Of(v).line("acme", "ops")
		for i := range MaxDeliveries + 1 {
			l.file(ulid.ULID{14: byte(i >> 8), 15: byte(i)}, nil)
		}
	})
	r.alert("", "a")
	r.alert("", "b")
	r.m.View(func(v *fsm.View) {
		if l := Of(v).line("acme", "ops"); len(l.ids) != MaxDeliveries+2 || len(l.open) != 2 {
			t.Errorf("%d deliveries, %d pending", len(l.ids), len(l.open))
		}
	})
}

func TestWhatIsReportedByEveryNodeIsToldOnce(t *testing.T) {
	r := newRig(t)
	for range 3 {
		r.alert("", "same")
	}
	r.now += ReportEvery.Milliseconds()
	r.alert("", "same")
	alerts, _, err := r.m.ListAlerts("acme", fsm.AlertFilter{}, 0, 10)
	if err != nil || len(alerts) != 2 {
		t.Errorf("%d alerts, %v; want 2", len(alerts), err)
	}
}
