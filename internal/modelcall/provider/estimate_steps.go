package provider

import "strings"

// Estimate reads every byte of every prompt, and branches on text are mispredicted all the time. So its rules are
// compiled into a table, which takes a state and a byte to the next state and the byte's cost.

// A state is the kind of run that the text is in, plus how far it is into the run's latest token.
const (
	wordBytes, numberBytes = 8, 3 // of one token

	inNothing  = 0
	inBlank    = 1 // one blank belongs to the word after it
	inBlanks   = 2
	inNumber   = 3
	inCapitals = inNumber + numberBytes
	inSmall    = inCapitals + wordBytes
	states     = inSmall + wordBytes
)

// step returns the state after c, and how many quarters of a token c adds. Common words are one token, whatever their
// length; a capital after a small letter begins a new one, as in camelCase.
func step(state int, c byte) (next, quarters int) {
	// onward continues a run if the state is in [from, to), and else begins one.
	onward := func(kind, size, from, to int) (next, quarters int) {
		if n := (state - from + 1) % size; state >= from && state < to && n > 0 {
			return kind + n, 0
		}
		return kind, 4
	}
	switch {
	case c >= 'A' && c <= 'Z':
		return onward(inCapitals, wordBytes, inCapitals, inSmall)
	case c >= 'a' && c <= 'z':
		return onward(inSmall, wordBytes, inCapitals, states)
	case isDigit(c):
		return onward(inNumber, numberBytes, inNumber, inCapitals)
	case c == ' ' && state == inBlank:
		return inBlanks, 4
	case c == ' ' && state == inBlanks:
		return inBlanks, 0
	case c == ' ':
		return inBlank, 0
	case c >= 0xF0:
		return inNothing, 8
	case c >= 0xE0:
		return inNothing, 4
	case c >= 0x80 && c < 0xC0: // the rest of a character
		return inNothing, 0
	}
	return inNothing, 3
}

// stepTable has next<<8 | quarters at the index state<<8 | c. Its size spares the checks of bounds.
type stepTable [stateMask + 256]uint16

const stateMask = 63 << 8

var steps = func() (t stepTable) {
	for i := range states << 8 {
		next, quarters := step(i>>8, byte(i))
		t[i] = uint16(next<<8 | quarters)
	}
	return t
}()

// Where a JSON string is within an escape. From inUnicode on, it counts the digits of \u, too.
const (
	outsideEscape = iota
	afterBackslash
	inUnicode
	malformed = inUnicode + 4
)

// escapeStep returns where a JSON string is after c.
func escapeStep(escape int, c byte) int {
	switch {
	case escape == outsideEscape && c == '\\':
		return afterBackslash
	case escape == outsideEscape && c >= ' ' && c != '"', escape == afterBackslash && strings.IndexByte(`"\/bfnrt`, c) >= 0:
		return outsideEscape
	case escape == afterBackslash && c == 'u':
		return inUnicode
	case escape >= inUnicode && escape < malformed && isHex(c):
		return (escape + 1) % malformed // after the fourth digit, outsideEscape
	}
	return malformed
}

// jsonSteps is steps for the inside of a JSON string, which it validates, too. Its states are pairs of one of steps and
// a place in an escape. The string is valid if it ends in one of the first states, which are those of steps.
var jsonSteps = func() (t stepTable) {
	type pair struct{ state, escape int }
	var pairs []pair
	var numbers [states][malformed + 1]int // of the pairs, from 1
	number := func(p pair) int {
		if numbers[p.state][p.escape] == 0 {
			pairs = append(pairs, p)
			numbers[p.state][p.escape] = len(pairs)
		}
		return numbers[p.state][p.escape] - 1
	}
	for state := range states {
		number(pair{state, outsideEscape})
	}
	for i := 0; i < len(pairs)<<8; i++ {
		from, to := pairs[i>>8], pair{}
		entry := int(steps[from.state<<8|i&0xff])
		if to.escape = escapeStep(from.escape, byte(i)); to.escape != malformed {
			to.state = entry >> 8
		}
		t[i] = uint16(number(to)<<8 | entry&0xff)
	}
	return t
}()

// run returns the quarters of s, which follows the entry at, and its last entry.
func (t *stepTable) run(at uint, s []byte) (quarters int, last uint) {
	for _, c := range s {
		at = uint(t[at&stateMask|uint(c)])
		quarters += int(byte(at))
	}
	return quarters, at
}
