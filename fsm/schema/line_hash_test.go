package schema

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
)

// fullLine has a value in every field.
func fullLine() Line {
	return Line{
		Seq: 1, Kind: KindAdjust, Index: 2, Settled: 3, Overage: true, Late: true, Corrects: 4, Correction: "c", Reason: "r",
		Event: Event{
			Account: "acme", ID: "evt", Hash: [32]byte{1}, Entities: []string{"alice"}, Chain: []string{"alice", "acme"},
			Key: "key", Member: "member", Model: "model", Tier: price.Batch, Basis: Held,
			Pricing: &Pricing{Version: 5, Model: "priced", Unpriced: true, Terms: []price.Term{
				{Usage: price.InputTokens, Field: 1, Quantity: 6, Decimals: 7, Price: price.Decimal{Coef: 25, Scale: 7}},
			}},
			Usage: []Quantity{{"tokens", 8}}, At: 9, ReceivedAt: 10, Node: 11, Reservation: "rsv", Unattributed: true,
			Metadata: map[string]string{"k": "v"}, Charges: []lease.Charge{{Budget: lease.BudgetKey{Assignment: 12, Start: 13}, Amount: 14, Drawn: 15, On: 16}},
		},
	}
}

// A hash computed by hand from the form that line_hash.go documents; it never changes.
func TestChainHashIsThatOfTheDocumentedForm(t *testing.T) {
	l := fullLine()
	const want = "3bc13c98fa3e3cd97e8d2c6d2007590e2bb763a991183ed880d60bf764f2c319"
	if sum := l.ChainHash([32]byte{}); hex.EncodeToString(sum[:]) != want {
		t.Errorf("hash is %x, want %s", sum, want)
	}
}

func TestChainHashCoversEveryField(t *testing.T) {
	l := fullLine()
	pricing, conditions := *l.Event.Pricing, Conditions{Factor: price.Decimal{Coef: 85, Scale: 2}}
	pricing.Terms = slices.Clone(pricing.Terms)
	l.Event.Billing = &Billing{
		Conditions: conditions, Uncertain: []string{"usage.foo"}, Reported: []ReportedNumber{{"foo", "1"}},
		Parts: []CallPart{{Model: "advisor", Conditions: conditions, Usage: slices.Clone(l.Event.Usage), Pricing: &pricing}},
	}
	l.Event.Subjects = Subjects("end_user:u-17\n")
	// These say where a price was found, and the terms say what it was; a line has none of the others.
	// TimeFlag decides only how long the event's ID stays in the state, and is in no export. No line has a charge's Admitted.
	leftOut := regexp.MustCompile(`^LedgerLine\.(Hash|Event\.TimeFlag)$|\]\.Admitted$|Pricing\.(Revision|Layer|Names|Served|Doubts)$|Conditions\.(PriceAs|Served)$`)
	whole := l.ChainHash([32]byte{})
	if l.ChainHash([32]byte{1}) == whole {
		t.Error("the hash does not depend on the one before")
	}
	var change func(path string, v reflect.Value)
	differs := func(path string) {
		t.Helper()
		if l.ChainHash([32]byte{}) == whole {
			t.Errorf("the hash does not cover %s", path)
		}
	}
	change = func(path string, v reflect.Value) {
		if leftOut.MatchString(path) {
			return
		}
		was := reflect.New(v.Type()).Elem()
		was.Set(v)
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				change(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
			return
		case reflect.Pointer:
			change(path, v.Elem())
			return
		case reflect.Slice:
			for i := range v.Len() {
				change(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
			}
			v.Set(reflect.AppendSlice(v.Slice(0, v.Len()), v.Slice(v.Len()-1, v.Len())))
		case reflect.Array:
			v.Index(31).SetUint(1)
		case reflect.Map:
			v.Set(reflect.ValueOf(map[string]string{"k": "w"}))
			differs(path + " value")
			v.Set(reflect.ValueOf(map[string]string{"l": "v"}))
		case reflect.String:
			v.SetString(v.String() + "x")
		case reflect.Bool:
			v.SetBool(!v.Bool())
		case reflect.Int64:
			v.SetInt(-v.Int())
		case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
			v.SetUint(v.Uint() + 1)
		default:
			t.Fatalf("%s is a %s", path, v.Kind())
		}
		differs(path)
		v.Set(was)
	}
	change("LedgerLine", reflect.ValueOf(&l).Elem())
}

func TestChainHashAllocatesNothing(t *testing.T) {
	var s ChainScratch
	var prev [32]byte
	l := fullLine()
	if n := testing.AllocsPerRun(100, func() { prev = s.Hash(&prev, &l, false) }); n > 0 {
		t.Errorf("%v allocations a line", n)
	}
}

func BenchmarkChainHash(b *testing.B) {
	var s ChainScratch
	var prev [32]byte
	l := fullLine()
	b.ReportAllocs()
	for b.Loop() {
		prev = s.Hash(&prev, &l, false)
	}
}
