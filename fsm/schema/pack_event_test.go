package schema

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
)

// What lines drew is said in one way: of all at once where that can be.
func TestDrawsHaveOneForm(t *testing.T) {
	e := Event{ID: "e", Node: 3, Charges: []lease.Charge{{Amount: 5, Drawn: 4, On: 2}}}
	b := AppendEvents(nil, []*Event{&e})
	if _, err := DecodeEvents(b); err != nil {
		t.Fatal(err)
	}
	for _, drawnOn := range [][2]byte{{10, 3}, {0, 0}} { // all of it on the event's node, and nothing
		bad := append(bytes.Clone(b[:len(b)-2]), drawnOn[0], drawnOn[1])
		if events, err := DecodeEvents(bad); err == nil {
			t.Errorf("each line says what there is a shorter form for: %+v", events[0].Charges)
		}
	}
}

// randomEvents are events as those of one account are: much of them repeats.
func randomEvents(r *rand.Rand, n int) (events []Event) {
	text := func() string { return []string{"", "a", "acme", "alice", "gpt-4o", "é\x00"}[r.IntN(6)] }
	number := func() int64 { return []int64{0, 1, -1, 1795341600000, math.MaxInt64, math.MinInt64}[r.IntN(6)] }
	for range n {
		e := Event{
			Account: text(), ID: text(), Hash: [32]byte{byte(r.Uint32())}, Key: text(), Member: text(), Model: text(), Tier: price.Tier(r.IntN(3)), Basis: Basis(r.IntN(3)),
			At: number(), ReceivedAt: number(), Node: lease.NodeNum(r.IntN(3)), Reservation: text(), Unattributed: r.IntN(2) == 0,
		}
		for range r.IntN(4) {
			e.Entities, e.Chain = append(e.Entities, text()), append(e.Chain, text(), text())
			e.Usage = append(e.Usage, Quantity{Capability: text(), Amount: number()})
		}
		for range r.IntN(3) {
			l := lease.Charge{Budget: lease.BudgetKey{Assignment: uint64(r.IntN(3)), Start: number()}, Amount: number()}
			if r.IntN(3) > 0 {
				l.Drawn, l.On = l.Amount, e.Node
			}
			e.Charges = append(e.Charges, l)
		}
		if r.IntN(3) == 0 {
			e.Metadata = map[string]string{text(): text(), "trace": text()}
		}
		if r.IntN(3) == 0 {
			e.Pricing = &Pricing{Version: uint64(r.IntN(3)), Model: text(), Unpriced: r.IntN(2) == 0}
			for range r.IntN(3) {
				e.Pricing.Terms = append(e.Pricing.Terms, price.Term{Usage: 1, Field: price.Field(r.Uint32()), Quantity: number(), Price: price.Decimal{Coef: r.Uint64(), Scale: 3}})
			}
		}
		events = append(events, e)
	}
	return events
}

func TestHeadOfAPartSaysWhatIsInIt(t *testing.T) {
	event := Event{ID: "e"}
	for _, c := range []struct {
		p             Part
		events, empty bool
	}{
		{Part{Node: 3, Boot: 1 << 40, ReleaseFloor: 1 << 50}, false, true},
		{Part{Node: 3, Events: []Event{event}}, true, false},
		{Part{Node: 3, Events: []Event{event}, Fenced: true}, true, false},
		{Part{Node: 3, Releases: []Release{{}}}, false, false},
		{Part{Node: 3, Asks: []Ask{{}}}, false, false},
		{Part{Node: 3, Exits: []Exit{{}}}, false, false},
		{Part{Node: 3, Holds: []Hold{{}}}, false, false},
	} {
		node, events, empty, err := c.p.Pack().Head()
		if node != 3 || events != c.events || empty != c.empty || c.p.Empty() != c.empty || err != nil {
			t.Errorf("%+v: node %d, events %v, empty %v, %v", c.p, node, events, empty, err)
		}
	}
	for _, b := range []PackedPart{nil, {3}, {3, 0, 0, 0, 0, 0}, {0x80}} {
		if _, _, _, err := b.Head(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%x: %v", b, err)
		}
	}
}

// FuzzPackedLineReader compares the reader of filters and backfills with the decoder of packed lines.
func FuzzPackedLineReader(f *testing.F) {
	r := rand.New(rand.NewPCG(11, 12))
	for _, e := range randomEvents(r, 20) {
		f.Add(AppendLedgerLine(nil, &EventPacker{}, &Line{Seq: 1, Kind: KindUsage, Index: 2, Settled: 3, Event: e}))
	}
	var reader LineReader
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) == 0 || b[0] != PackedVersion {
			return
		}
		var l Line
		err, readErr := DecodeValue(b, &l), reader.Read(b)
		if (err == nil) != (readErr == nil) {
			t.Fatalf("%x: decoded with %v, read with %v", b, err, readErr)
		}
		if err != nil {
			return
		}
		reader.mustEqual(t, &l)
		e := &l.Event
		if reader.Model != e.Model || reader.Key != e.Key || reader.Member != e.Member || reader.Unattributed != e.Unattributed ||
			reader.Unpriced != (e.Pricing != nil && e.Pricing.Unpriced) || !slices.Equal(reader.Chain, e.Chain) {
			t.Fatalf("read %+v of %+v", reader.packed.line, e)
		}
	})
}
