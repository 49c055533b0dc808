package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// TestTranscripts replays the conversations in testdata/transcripts: what was
// proposed, and the budget that every replica has afterwards. They are meant to
// be read. After a change that is meant, `go test ./fsm -run TestTranscripts
// -rewrite` writes down what happens; read the difference before committing it.
//
// One assignment, one account, three nodes in their first boot, and:
//
//	assign limit=1000 [every=day]         makes the assignment and shows its budget
//	ask node=1 [need=5] [sum=9] [want=40] needMin, needSum and want of one ask
//	settle node=1 id=e1 amount=30 [drawn=30] [on=1] [boot=1] [body=other] [ago=24h] [rsv=a]
//	release node=2 seq=1 amount=100 [final] [gen=1] [boot=1]
//	hold node=1 rsv=a total=50 [own=30]
//	end node=1 seq=1 rsv=a
//	exit node=1 gen=1
//	boot, dead, recover, drain, remove, forfeit   node=1 [boot=2] [keep=10] [charge]
//	limit to=500        advance by=24h        tick        upgrade        show        checksum
//
// leader=2 on any of them has node 2 propose it.
//
// Those in version3 and version4 begin at that cluster version. Their checksums are the ones that the last
// program of that version computed, and must never be rewritten.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		version := schema.LatestVersion
		if strings.Contains(path, "version3") {
			version = schema.Version3
		}
		if strings.Contains(path, "version4") {
			version = schema.Version4
		}
		s := &transcript{rig: newRigAt(t, version)}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.t = t
			s.leader = lease.NodeNum(s.number(d, "leader", 1))
			return s.run(d)
		})
	})
}

// transcript is a rig that is told what to do by a file.
type transcript struct {
	*rig
	leader     lease.NodeNum
	assignment *schema.Assignment
	shown      lease.BudgetKey // the period that show and the answers are about
}

func (s *transcript) run(d *datadriven.TestData) string {
	node := lease.NodeNum(s.number(d, "node", 1))
	boot := uint64(s.number(d, "boot", 1))
	part := schema.Part{Node: node, Boot: boot}
	name := fmt.Sprintf("n%d", node)
	switch d.Cmd {
	case "assign":
		s.assignment = s.assign(s.number(d, "limit", 0), per(schema.Every(s.word(d, "every", "month"))))
		s.shown = s.period(s.assignment)
		return s.show("")
	case "limit":
		a := *s.assignment
		a.Limit = s.number(d, "to", 0)
		return s.propose(PutAssignments{Account: a.Account, Items: []AssignmentPut{{Assignment: a}}})
	case "advance":
		s.now += s.length(d, "by").Milliseconds()
		s.shown = s.period(s.assignment)
		return s.show("")
	case "show":
		return s.show("")
	case "checksum":
		_, sum := s.m.Checksum()
		return fmt.Sprintf("%x\n", sum)
	case "tick":
		return s.propose(Tick{})
	case "upgrade":
		return s.propose(Upgrade{To: schema.Version4})
	case "hold":
		part.Holds = []schema.Hold{s.hold(s.word(d, "rsv", ""), schema.HoldAmount{Budget: s.shown, Total: s.number(d, "total", 0), Own: s.number(d, "own", 0)})}
	case "end":
		part.Releases = []schema.Release{{Seq: uint64(s.number(d, "seq", 1)), Ends: s.word(d, "rsv", ""), Account: "acme"}}
	case "ask":
		part.Asks = []schema.Ask{{
			Budget: s.shown, NeedMin: s.number(d, "need", 0), NeedSum: s.number(d, "sum", s.number(d, "need", 0)), Want: s.number(d, "want", 0),
		}}
	case "release":
		part.Releases = []schema.Release{{
			Seq: uint64(s.number(d, "seq", 1)), Budget: s.shown, Amount: s.number(d, "amount", 0), Final: d.HasArg("final"), Gen: uint32(s.number(d, "gen", 0)),
		}}
	case "exit":
		part.Exits = []schema.Exit{{Budget: s.shown, Gen: uint32(s.number(d, "gen", 0))}}
	case "settle":
		part.Events = []schema.Event{s.spending(d, node)}
	case "boot":
		return s.propose(BootNode{Node: node, Boot: boot})
	case "dead":
		return s.propose(DeadNode{Node: node})
	case "recover":
		return s.propose(RecoverNode{Node: node, Boot: boot})
	case "drain":
		return s.propose(DrainNode{Node: node, Boot: boot, Keep: []schema.Keep{{Budget: s.shown, Amount: s.number(d, "keep", 0)}}})
	case "remove":
		return s.propose(RemoveNode{Name: name})
	case "forfeit":
		return s.propose(Forfeit{Name: name, Charge: d.HasArg("charge")})
	default:
		d.Fatalf(s.t, "no such command")
	}
	return s.propose(Reconcile{Parts: []schema.Part{part}})
}

// spending is an event of alice. What is not said to be drawn is an overdraft.
func (s *transcript) spending(d *datadriven.TestData, node lease.NodeNum) schema.Event {
	amount, budget := s.number(d, "amount", 0), s.shown
	at := s.now
	if d.HasArg("ago") {
		at -= s.length(d, "ago").Milliseconds()
		budget.Start, _ = period.Newest().Period(s.assignment.Cadence, at)
	}
	e := s.event(s.word(d, "id", ""), budget, amount, s.number(d, "drawn", 0), lease.NodeNum(s.number(d, "on", int64(node))))
	e.At, e.Node, e.Reservation = at, node, s.word(d, "rsv", "")
	copy(e.Hash[:], s.word(d, "body", e.ID))
	return e
}

// propose applies one entry and says what came of it.
func (s *transcript) propose(body Body) string {
	data, err := Encode(&Command{At: s.now, Leader: s.leader, Actor: schema.Actor{Type: "token", ID: "tok_test"}, Body: body})
	if err != nil {
		s.t.Fatal(err)
	}
	s.index++
	entry := Entry{Index: s.index, Term: s.term, Data: data}
	s.log = append(s.log, entry)
	out, err := s.m.Apply([]Entry{entry})
	if err != nil {
		s.t.Fatal(err)
	}
	if e := out[0].Err; e != nil {
		return s.show(fmt.Sprintf("%s: %s", e.Code, e.Message))
	}
	var said []string
	for _, grants := range out[0].Grants {
		for _, g := range grants {
			if len(body.(Reconcile).Parts[0].Holds) > 0 {
				said = append(said, [...]string{HoldVoid: "void", HoldDone: "done", HoldShort: "short", HoldOver: "over"}[g.Hold])
				continue
			}
			said = append(said, fmt.Sprintf("granted %d", g.Amount))
			if g.Short {
				said = append(said, "short")
			}
		}
	}
	for _, e := range s.last().Events {
		said = append(said, [...]string{
			schema.Settled: "settled", schema.Duplicate: "duplicate", schema.IDConflict: "id conflict", schema.Dropped: "dropped",
		}[e.Outcome])
	}
	return s.show(strings.Join(said, ", "))
}

// show writes the budget, and before it what was said, if anything.
func (s *transcript) show(said string) string {
	b := s.budget(s.shown)
	if said != "" {
		said += "\n"
	}
	line := fmt.Sprintf("%slimit %d  used %d  leases [%s]  free %d", said, b.Limit, b.Used, leases(b), b.Free())
	if s.checkHeld(s.shown); b.Held != 0 {
		line += fmt.Sprintf("  held %d", b.Held)
	}
	if b.TightAt != 0 {
		line += "  tight"
	}
	if b.Holder != 0 {
		line += fmt.Sprintf("  holder %d gen %d acks %d", b.Holder, b.Gen, b.Acks)
	}
	return line + "\n"
}

// number, word and length read an argument of a command.
func (s *transcript) number(d *datadriven.TestData, key string, otherwise int64) int64 {
	d.MaybeScanArgs(s.t, key, &otherwise)
	return otherwise
}

func (s *transcript) word(d *datadriven.TestData, key, otherwise string) string {
	d.MaybeScanArgs(s.t, key, &otherwise)
	return otherwise
}

func (s *transcript) length(d *datadriven.TestData, key string) time.Duration {
	v, err := time.ParseDuration(s.word(d, key, ""))
	if err != nil {
		d.Fatalf(s.t, "%s: %v", key, err)
	}
	return v
}
