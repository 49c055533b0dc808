package verify

import (
	"hash/maphash"
	"math/bits"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// A verification compares millions of rows by fingerprints, without holding the rows. The
// fingerprint of a set of rows is a linear function of their content. So is that of the lines from
// which the rows follow, and it can be added up line by line, in any order. The coefficients are
// random and new for each verification. Equal sets have equal fingerprints. Different sets have
// equal ones only by chance, once in 2⁶⁰, whatever they contain. Each fingerprint is computed in
// two rings:
//
//	modulo 2⁶¹ − 1     finds every difference that is not a multiple of it
//	modulo 2⁶⁴         finds those
//
// If fingerprints differ, the rows are compared one by one, which names the wrong ones. A row of
// zeros adds nothing to a fingerprint.
type print struct {
	prime uint64 // modulo mersenne61
	wrap  uint64 // modulo 2⁶⁴
}

// mersenne61 is the first modulus.
const mersenne61 = 1<<61 - 1

// add adds another fingerprint.
func (p *print) add(o print) {
	p.prime, p.wrap = reduce61(p.prime+o.prime), p.wrap+o.wrap
}

// times returns the product of a fingerprint and a coefficient.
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

// factor turns an amount into a factor.
func factor(n int64) print {
	if n < 0 {
		return print{reduce61(mersenne61 - reduce61(uint64(-n))), uint64(n)}
	}
	return print{reduce61(uint64(n)), uint64(n)}
}

// wide turns hi·2⁶⁴ + lo, in two's complement, into a factor.
func wide(hi int64, lo uint64) print {
	p := factor(hi).times(print{prime: 8}) // 2⁶⁴ is 8 modulo 2⁶¹ − 1
	p.add(print{prime: reduce61(lo), wrap: lo})
	return p
}

// printer has the random coefficients.
type printer struct{ amount, events maphash.Seed }

func newPrinter() *printer { return &printer{maphash.MakeSeed(), maphash.MakeSeed()} }

// row returns the coefficient of a row with a key.
func (d *printer) row(key []byte) print { return coefficient(maphash.Bytes(d.amount, key)) }

// pair returns the fingerprint of a row that has no numbers: it exists or not.
func (d *printer) pair(key, value []byte) print {
	return coefficient(maphash.Bytes(d.amount, key)).times(coefficient(maphash.Bytes(d.events, value)))
}

func coefficient(h uint64) print { return print{reduce61(h), h} }

// sum returns the fingerprint of one capability's sum, without its row's coefficient.
func (d *printer) sum(capability string, amount print, events int64) print {
	p := coefficient(maphash.String(d.amount, capability)).times(amount)
	p.add(coefficient(maphash.String(d.events, capability)).times(factor(events)))
	return p
}

// rollup returns the fingerprint of a stored row's content.
func (d *printer) rollup(stored []byte) (p print, err error) {
	events := int64(0)
	_, err = schema.EachStoredSum(stored, &events, func(capability []byte, s schema.RollupSum) {
		p.add(d.sum(schema.StringView(capability), wide(s.Hi, s.Lo), s.Events))
	})
	p.add(d.sum("", factor(0), events)) // no capability has an empty name
	return p, err
}

// line returns the fingerprint of what a line adds to each of its rows.
func (d *printer) line(e *schema.Event, events int64) print {
	p := d.sum("", factor(0), events)
	for _, q := range e.Usage {
		p.add(d.sum(q.Capability, factor(q.Amount), events))
	}
	return p
}
