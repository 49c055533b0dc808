package provider

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

const maxValidDepth = jsonbound.MaxDepth

// The lowest and the highest bit of each of eight bytes.
const ones, tops = 0x0101010101010101, 0x8080808080808080

// valid is json.Valid. Most of a prompt is strings, which it reads eight bytes at a time.
func valid(b []byte) bool { return new(layout).read(b) }

// read reports whether b is valid JSON, and notes its layout.
func (l *layout) read(b []byte) bool {
	l.size = cap(b)
	var member topMember        // the latest
	open := make([]byte, 0, 64) // the closing brackets that are due, the innermost last
	for i := 0; ; {
		if len(open) > 0 && open[len(open)-1] == '}' {
			name, value := validName(b, i)
			if i = value; i < 0 {
				return false
			}
			if len(open) == 1 {
				member = topMember{name: name, value: span{start: space(b, i)}}
			}
		}
		if i = space(b, i); i == len(b) {
			return false
		}
		if c := b[i]; c == '{' || c == '[' {
			closing := c + 2 // in ASCII, of both
			if open = append(open, closing); len(open) > maxValidDepth {
				return false
			}
			known := 0
			if c == '[' && len(open) == 2 {
				known = l.resumption.begin(b, member.name, i+1)
			}
			if known > 0 {
				i += 1 + known
			} else if i = space(b, i+1); i == len(b) || b[i] != closing {
				continue
			}
		} else if i = l.validScalar(b, i); i < 0 {
			return false
		}
		for ; ; i, open = i+1, open[:len(open)-1] { // a value has ended, and perhaps those around it
			if len(open) == 1 && !member.name.empty() && len(l.members) <= maxNames {
				member.value.end = i
				l.members = append(l.members, member)
			}
			if i = space(b, i); len(open) == 0 || i == len(b) || b[i] != open[len(open)-1] {
				break
			}
		}
		if len(open) == 0 {
			return i == len(b)
		}
		if i == len(b) || b[i] != ',' {
			return false
		}
		i++
	}
}

// The functions below return the index after what begins at i, or -1 if that is not valid.

// validName reads a member's name and its colon.
func validName(b []byte, i int) (name span, next int) {
	if i = space(b, i); i == len(b) || b[i] != '"' {
		return name, -1
	}
	if name = (span{i, validString(b, i)}); name.end < 0 {
		return name, -1
	}
	if i = space(b, name.end); i == len(b) || b[i] != ':' {
		return name, -1
	}
	return name, i + 1
}

func (l *layout) validScalar(b []byte, i int) int {
	var word string
	switch b[i] {
	case '"':
		return l.validText(b, i)
	case 't':
		word = "true"
	case 'f':
		word = "false"
	case 'n':
		word = "null"
	default:
		return validNumber(b, i)
	}
	if !bytes.HasPrefix(b[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

func validString(b []byte, i int) int {
	for i++; ; {
		if i = plainEnd(b, i); i == len(b) || b[i] < ' ' {
			return -1
		}
		if b[i] == '"' {
			return i + 1
		}
		if i++; i == len(b) {
			return -1
		}
		switch b[i] {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
			i++
		case 'u':
			if len(b)-i < 5 || !isHex(b[i+1]) || !isHex(b[i+2]) || !isHex(b[i+3]) || !isHex(b[i+4]) {
				return -1
			}
			i += 5
		default:
			return -1
		}
	}
}

// plainEnd returns the index of the first quote, backslash or control character from i on, or len(b).
func plainEnd(b []byte, i int) int {
	for ; len(b)-i >= 8; i += 8 {
		// A difference has its top bit set in a byte that was too small. The borrow spoils only later bytes.
		w := binary.LittleEndian.Uint64(b[i:])
		if found := (((w ^ '"'*ones) - ones) | ((w ^ '\\'*ones) - ones) | (w - ' '*ones)) &^ w & tops; found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(b) && b[i] >= ' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

func isHex(c byte) bool { return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' }

func validNumber(b []byte, i int) int {
	if b[i] == '-' {
		i++
	}
	if i < len(b) && b[i] == '0' {
		i++
	} else if i = validDigits(b, i); i < 0 {
		return -1
	}
	if i < len(b) && b[i] == '.' {
		if i = validDigits(b, i+1); i < 0 {
			return -1
		}
	}
	if i == len(b) || b[i] != 'e' && b[i] != 'E' {
		return i
	}
	if i++; i < len(b) && (b[i] == '+' || b[i] == '-') {
		i++
	}
	return validDigits(b, i)
}

func validDigits(b []byte, i int) int {
	start := i
	for i < len(b) && isDigit(b[i]) {
		i++
	}
	if i == start {
		return -1
	}
	return i
}
