package provider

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

const stateMask = 31 << 8

var steps = func() (t stepTable) {
	for i := range states << 8 {
		next, quarters := step(i>>8, byte(i))
		t[i] = uint16(next<<8 | quarters)
	}
	return t
}()

// run returns the quarters of s, which follows the entry at.
func (t *stepTable) run(at uint, s []byte) (quarters int) {
	for _, c := range s {
		at = uint(t[at&stateMask|uint(c)])
		quarters += int(byte(at))
	}
	return quarters
}

// runLanes is run from the start, over four parts of s at once: each step has to wait for the one before it.
func (t *stepTable) runLanes(s []byte) int {
	i := cutFrom(s, len(s)/4)
	j := cutFrom(s, max(i, len(s)/2))
	k := cutFrom(s, max(j, len(s)/4*3))
	n := min(i, j-i, k-j, len(s)-k)
	quarters, w, x, y, z := t.abreast(s[:n], s[i:], s[j:], s[k:])
	return quarters + t.run(w, s[n:i]) + t.run(x, s[i+n:j]) + t.run(y, s[j+n:k]) + t.run(z, s[k+n:])
}

// abreast runs over a and as much of the others, and returns their last entries, too. By itself it has enough registers.
func (t *stepTable) abreast(a, b, c, d []byte) (quarters int, w, x, y, z uint) {
	b, c, d = b[:len(a)], c[:len(a)], d[:len(a)]
	for m := range a {
		w = uint(t[w&stateMask|uint(a[m])])
		x = uint(t[x&stateMask|uint(b[m])])
		y = uint(t[y&stateMask|uint(c[m])])
		z = uint(t[z&stateMask|uint(d[m])])
		quarters += int(byte(w + x + y + z))
	}
	return quarters, w, x, y, z
}

// cutFrom returns the first index from i on where the text before makes no difference, or len(s). i is not 0.
func cutFrom(s []byte, i int) int {
	for i < len(s) && (isLetter(s[i]) || isDigit(s[i]) || s[i] == ' ' && s[i-1] == ' ') {
		i++
	}
	return i
}
