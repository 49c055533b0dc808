package rate

import (
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Whatever another node sends, the leader answers each item, and a node takes any answer.
func FuzzReport(f *testing.F) {
	for _, r := range []Report{
		{Node: 2, Process: 1, Term: 1, Seq: 1, Whole: true},
		{Node: 2, Process: 1, Term: 1, Seq: 1, Whole: true, Items: []Item{{Limit: perMinute(60), First: true, Need: 5, Ahead: 3}}},
		{Node: 2, Process: 1, Term: 1, Seq: 1, Whole: true, Items: []Item{{Limit: Limit{Burst: 3, Version: 1}, Got: 2, Need: 1, Life: 500}}},
		{Node: 2, Process: 1, Term: 1, Seq: 1, Copies: []Copy{{Limit: perMinute(60), Level: -4, Age: 70, Out: []Held{{Node: 1, Out: 2, Life: 3}}}}},
	} {
		b, err := msgpack.Marshal(&r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var r Report
		if unpack.Msgpack(data, &r) != nil {
			return
		}
		r.Seq %= 1 << 63 // a number that wraps around is that of an old report, whose items get no answer
		l := NewLeader(1, 0)
		n := NewNode(2, 1)
		pool := n.Pool(Key{}, perMinute(60))
		for now := int64(1); now < 5_000; now += 900 {
			r.Seq++
			a := l.Answer(now, []lease.NodeNum{2}, &r)
			if r.Term == 1 && len(a.Items) != len(r.Items) {
				t.Fatalf("%d items are answered with %d", len(r.Items), len(a.Items))
			}
			n.Keep(now, r.Copies)
			if own := n.Report(now, 3, true); own != nil {
				a.Seq = own.Seq
				n.Answered(now, a)
			}
			claims := []Claim{{Pool: pool, Amount: 1}}
			if i := n.Take(claims, n.Asked(), now); i >= 0 {
				pool.Refused(&claims[i], 0, now)
			}
		}
	})
}
