package verify

import (
	"hash/maphash"
	"math/bits"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// print is a fingerprint of a set of rows. Fingerprints let a verification compare millions of rows without holding the
// rows in memory.
//
// A fingerprint is a linear function of the rows' content, so the expected fingerprint can be summed from the ledger
// lines in any order. The coefficients are random, and new for each verification. Equal sets of rows have equal
// fingerprints. Different sets have equal fingerprints with a probability of 1 in 2⁶⁰, whatever the sets contain. A row
// of zeros adds nothing to a fingerprint.
type print struct {
	// prime is the fingerprint modulo 2⁶¹ − 1. It reveals every difference that is not a multiple of that prime.
	prime uint64
	// wrap is the fingerprint modulo 2⁶⁴. It reveals the differences that are multiples of 2⁶¹ − 1.
	wrap uint64
}

// mersenne61 is the prime 2⁶¹ − 1, one of the two moduli in which fingerprints are computed.
const mersenne61 = 1<<61 - 1

// add adds another fingerprint to the receiver, which then stands for the rows of both fingerprints.
func (p *print) add(o print) {
	p.prime, p.wrap = reduce61(p.prime+o.prime), p.wrap+o.wrap
}

// times multiplies two fingerprints, separately modulo 2⁶¹ − 1 and modulo 2⁶⁴.
func (p print) times(by print) print {
	hi, lo := bits.Mul64(p.prime, by.prime)
	return print{reduce61(lo&mersenne61 + (lo>>61 | hi<<3)), p.wrap * by.wrap}
}

// reduce61 returns n modulo mersenne61.
func reduce61(n uint64) uint64 {
	n = n&mersenne61 + n>>61
	if n >= mersenne61 {
		n -= mersenne61
	}
	return n
}

// factor returns a signed amount modulo 2⁶¹ − 1 and modulo 2⁶⁴, so that a fingerprint can be multiplied by the amount.
func factor(n int64) print {
	if n < 0 {
		return print{reduce61(mersenne61 - reduce61(uint64(-n))), uint64(n)}
	}
	return print{reduce61(uint64(n)), uint64(n)}
}

// wide returns the signed 128-bit amount hi·2⁶⁴ + lo as a fingerprint's two numbers: modulo 2⁶¹ − 1 and modulo 2⁶⁴.
func wide(hi int64, lo uint64) print {
	// The high word is multiplied by 2⁶⁴, which is 8 modulo 2⁶¹ − 1 and 0 modulo 2⁶⁴.
	p := factor(hi).times(print{prime: 8})
	p.add(print{prime: reduce61(lo), wrap: lo})
	return p
}

func coefficient(h uint64) print { return print{reduce61(h), h} }

// printer computes fingerprints of rows. It holds the random seeds, which make each verification's fingerprints differ.
type printer struct{ amount, events maphash.Seed }

func newPrinter() *printer { return &printer{maphash.MakeSeed(), maphash.MakeSeed()} }

// row returns a random factor derived from a row's key. The row's content is multiplied by it in a fingerprint.
func (pr *printer) row(key []byte) print { return coefficient(maphash.Bytes(pr.amount, key)) }

// pair returns the fingerprint of a key and value that hold no amounts to add up, such as a row of the ledger's index.
func (pr *printer) pair(key, value []byte) print {
	return coefficient(maphash.Bytes(pr.amount, key)).times(coefficient(maphash.Bytes(pr.events, value)))
}

// sum returns the fingerprint of one capability's amount and event count. It does not depend on which row holds them,
// so the caller multiplies it by a random factor derived from the row's key.
func (pr *printer) sum(capability string, amount print, events int64) print {
	p := coefficient(maphash.String(pr.amount, capability)).times(amount)
	p.add(coefficient(maphash.String(pr.events, capability)).times(factor(events)))
	return p
}

// rollup returns the fingerprint of the amounts and event counts in one stored row of usage sums.
func (pr *printer) rollup(stored []byte) (p print, err error) {
	events := int64(0)
	_, err = schema.EachStoredSum(stored, &events, func(capability []byte, s schema.RollupSum) {
		p.add(pr.sum(schema.StringView(capability), wide(s.Hi, s.Lo), s.Events))
	})
	// The row's total event count uses the empty capability name, which no real capability has.
	p.add(pr.sum("", factor(0), events))
	return p, err
}

// line returns the fingerprint of the amounts and the event count that one ledger line adds to each of its usage sums.
func (pr *printer) line(e *schema.Event, events int64) print {
	p := pr.sum("", factor(0), events)
	for _, q := range e.Usage {
		p.add(pr.sum(q.Capability, factor(q.Amount), events))
	}
	return p
}
