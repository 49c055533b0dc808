package cluster

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

const twoDays = 48 * time.Hour

// settableClocks gives every node a clock that a test can move.
func (r *rig) settableClocks() map[string]*atomic.Int64 {
	ahead := map[string]*atomic.Int64{}
	for name, p := range r.peers {
		by := new(atomic.Int64)
		ahead[name] = by
		p.config.Wall = func(t time.Time) int64 { return t.Add(time.Duration(by.Load())).UnixMilli() }
	}
	return ahead
}

func (p *machine) wantRightTime() {
	p.r.t.Helper()
	p.machine.View(func(v *fsm.View) {
		if ahead := time.Until(time.UnixMilli(v.Now())); ahead > 0 {
			p.r.t.Errorf("the log's time at %s is %v ahead", p.name, ahead)
		}
	})
}

func TestWhoseClockIsTrusted(t *testing.T) {
	const old, silent = -1, -2 // an older program; no answer
	now := time.Now()
	for _, c := range []struct {
		name   string
		others []time.Duration // ahead of the own clock
		want   error
	}{
		{"alone", nil, nil},
		{"all agree", []time.Duration{5 * time.Second, -5 * time.Second}, nil},
		{"another is wrong", []time.Duration{0, twoDays}, nil},
		{"behind both", []time.Duration{6 * time.Second, 6 * time.Second}, ErrClockWrong},
		{"ahead by centuries", []time.Duration{-50 * 365 * 24 * time.Hour, silent}, ErrClockWrong},
		{"one against one", []time.Duration{twoDays, silent}, ErrClockWrong},
		{"two against three", []time.Duration{0, twoDays, twoDays, twoDays}, ErrClockWrong},
		{"nobody has answered", []time.Duration{silent, silent}, ErrClockUnknown},
		{"the first to be upgraded", []time.Duration{old, old}, nil},
		{"an older program breaks no tie", []time.Duration{old, twoDays}, ErrClockWrong},
	} {
		var known clocks
		var names []string
		for i, ahead := range c.others {
			name := string(rune('a' + i))
			names = append(names, name)
			if ahead == old {
				syncmap.Of(&known.m).Store(name, reading{at: now})
			} else if ahead != silent {
				syncmap.Of(&known.m).Store(name, reading{at: now, wall: now.Add(ahead).UnixMilli()})
			}
		}
		if err := known.judge(names, (len(names)+1)/2+1, now, now.UnixMilli()); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

func TestALeaderWhoseClockJumpsStampsNothingAndHandsOver(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		ahead := r.settableClocks()
		r.startAll()
		wrong := r.leader()
		ahead[wrong.name].Store(int64(twoDays))
		wrong.mustPut("acme", "Acme") // in the same instant
		wrong.wantRightTime()
		time.Sleep(3 * time.Second)
		if r.leader() == wrong {
			t.Fatal("it still leads")
		}
		if err := wrong.node.CheckClock(time.Now()); !errors.Is(err, ErrClockWrong) || !strings.Contains(err.Error(), "48h0m0s ahead of") {
			t.Errorf("its clock: %v", err)
		}
		if err := r.leader().node.TransferLeadership(r.within(5*time.Second), wrong.name); !errors.Is(err, schema.ErrConflict) {
			t.Errorf("a transfer to it: %v, want a conflict", err)
		}
		ahead[wrong.name].Store(0)
		time.Sleep(3 * time.Second)
		if err := r.leader().node.TransferLeadership(r.within(5*time.Second), wrong.name); err != nil {
			t.Errorf("a transfer once its clock is right: %v", err)
		}
	})
}

func TestTwoNodesThatDisagreeGoByTheOneThatDiedOrStop(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		ahead := r.settableClocks()
		r.startAll()
		wrong, right, dead := r.leader(), r.followers()[0], r.followers()[1]
		time.Sleep(2 * time.Second)
		dead.close()
		time.Sleep(time.Minute)
		ahead[wrong.name].Store(int64(twoDays))
		right.mustPut("acme", "Acme")
		right.wantRightTime()

		right.close() // it forgets the third clock
		right.start()
		if _, err := right.put(r.within(20*time.Second), "acme", "Other"); err == nil {
			t.Error("a write was taken, though nobody can tell whose clock is right")
		}
		wrong.wantRightTime()
		ahead[wrong.name].Store(0)
		right.mustPut("acme", "Again")
	})
}

func TestANodeAloneFindsTheLogAheadAndResetsIt(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		ahead := r.settableClocks()["n1"]
		r.startAll()
		p := r.leader()
		ahead.Store(int64(twoDays))
		p.mustPut("acme", "Acme")
		ahead.Store(0)
		if got := p.node.TimeAhead(); got < twoDays-time.Minute {
			t.Fatalf("the log is %v ahead, want two days", got)
		}
		if _, err := p.node.Propose(r.within(5*time.Second), tester, fsm.ResetTime{}); err != nil {
			t.Fatal(err)
		}
		p.wantRightTime()
	})
}

func TestWithoutAQuorumStatusSaysWhoDoesNotAnswer(t *testing.T) {
	inBubble(t, 5, func(r *rig) {
		r.startAll()
		time.Sleep(2 * time.Second)
		for _, name := range []string{"n3", "n4", "n5"} {
			r.isolate(r.peers[name])
		}
		time.Sleep(10 * time.Second)
		for _, x := range r.peers["n1"].node.Status().Nodes {
			if want := x.Name > "n2"; x.Silent != want {
				t.Errorf("%s: silent is %v, want %v", x.Name, x.Silent, want)
			}
		}
	})
}

func TestAJoiningNodeWithAWrongClockGetsNoVoteAndStopsNobody(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		late := r.add("n2", 0, []string{"n1:7000"})
		late.config.Wall = func(t time.Time) int64 { return t.Add(twoDays).UnixMilli() }
		late.start()
		time.Sleep(10 * time.Second)
		if voters, _ := r.peers["n1"].node.others(); len(voters) > 0 {
			t.Errorf("%v has a vote", voters)
		}
		if err := late.node.CheckClock(time.Now()); !errors.Is(err, ErrClockWrong) {
			t.Errorf("its clock: %v", err)
		}
		r.peers["n1"].mustPut("acme", "Acme")
	})
}
