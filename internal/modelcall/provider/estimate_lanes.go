package provider

import "sync"

// Each step of a table has to wait for the one before it. So a long text is read in four parts at once, and two bytes a step.

// laneTable is a stepTable prepared for long texts. Pairs of bytes that have the same effect in every state form a class.
type laneTable struct {
	pairs   stepTable      // has a class in the place of a byte
	classOf [1 << 16]uint8 // of a pair, whose first byte is the low one
	bytes   *stepTable
}

// The tables are built when they are first needed, because every program that imports the client has them.
var (
	textLanes = sync.OnceValue(func() *laneTable { return newLaneTable(&steps) })
	jsonLanes = sync.OnceValue(func() *laneTable { return newLaneTable(&jsonSteps) })
)

// effect has the entry of some bytes in each state: the state after them, and their quarters.
type effect [stateMask>>8 + 1]uint16

func (t *stepTable) effectOf(s ...byte) (e effect) {
	for state := range e {
		quarters, last := t.run(uint(state<<8), s)
		e[state] = uint16(last&stateMask | uint(quarters))
	}
	return e
}

// effectClasses numbers the effects in the order in which they are met.
type effectClasses map[effect]uint8

func (c effectClasses) number(e effect) uint8 {
	if _, known := c[e]; !known {
		c[e] = uint8(len(c)) // a test shows that 256 are enough
	}
	return c[e]
}

func newLaneTable(bytes *stepTable) *laneTable {
	t := &laneTable{bytes: bytes}
	byteClasses, pairClasses := effectClasses{}, effectClasses{}
	var members [256][]byte // of each class of bytes
	for c := range 256 {
		class := byteClasses.number(bytes.effectOf(byte(c)))
		members[class] = append(members[class], byte(c))
	}
	for _, firsts := range members[:len(byteClasses)] {
		for _, seconds := range members[:len(byteClasses)] {
			t.addPairs(firsts, seconds, pairClasses)
		}
	}
	return t
}

// addPairs enters each pair of a first and a second byte. They all have the same effect.
func (t *laneTable) addPairs(firsts, seconds []byte, classes effectClasses) {
	e := t.bytes.effectOf(firsts[0], seconds[0])
	class := classes.number(e)
	for state, entry := range e {
		t.pairs[state<<8|int(class)] = entry
	}
	for _, second := range seconds {
		for _, first := range firsts {
			t.classOf[uint16(first)|uint16(second)<<8] = class
		}
	}
}

// run is stepTable.run from the start. last is the highest of the parts' last entries.
func (t *laneTable) run(s []byte) (quarters int, last uint) {
	i := cutFrom(s, len(s)/4)
	j := cutFrom(s, max(i, len(s)/2))
	k := cutFrom(s, max(j, len(s)/4*3))
	n := min(i, j-i, k-j, len(s)-k) &^ 1
	quarters, w, x, y, z := t.abreast(s[:n], s[i:], s[j:], s[k:])
	for _, lane := range [...]struct {
		at   uint
		rest []byte
	}{{w, s[n:i]}, {x, s[i+n : j]}, {y, s[j+n : k]}, {z, s[k+n:]}} {
		more, end := t.bytes.run(lane.at, lane.rest)
		quarters, last = quarters+more, max(last, end)
	}
	return quarters, last
}

// abreast runs over a, whose length is even, and as much of the others. It returns their last entries, too. By itself it has
// enough registers.
func (t *laneTable) abreast(a, b, c, d []byte) (quarters int, w, x, y, z uint) {
	b, c, d = b[:len(a)], c[:len(a)], d[:len(a)]
	for m := 0; m < len(a)-1; m += 2 {
		w = uint(t.pairs[w&stateMask|uint(t.classOf[uint16(a[m])|uint16(a[m+1])<<8])])
		x = uint(t.pairs[x&stateMask|uint(t.classOf[uint16(b[m])|uint16(b[m+1])<<8])])
		y = uint(t.pairs[y&stateMask|uint(t.classOf[uint16(c[m])|uint16(c[m+1])<<8])])
		z = uint(t.pairs[z&stateMask|uint(t.classOf[uint16(d[m])|uint16(d[m+1])<<8])])
		quarters += int(byte(w + x + y + z))
	}
	return quarters, w, x, y, z
}

// cutFrom returns the first index from i on where the text before makes no difference, or len(s). i is not 0.
func cutFrom(s []byte, i int) int {
	for i < len(s) && (isLetter(s[i]) || isDigit(s[i]) || s[i] == ' ' && s[i-1] == ' ' || s[i-1] == '\\') {
		i++
	}
	return i
}
