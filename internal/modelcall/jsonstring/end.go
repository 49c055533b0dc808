package jsonstring

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// The lowest and the highest bit of each byte of a word.
const ones, tops = 0x0101010101010101, 0x8080808080808080

// End returns the index after the string that begins at i, or -1.
func End(b []byte, i int) int {
	if i >= len(b) || b[i] != '"' {
		return -1
	}
	for i++; ; {
		if n := quoteAmong16(b[i:]); n >= 0 {
			i += n + 1
		} else if n = bytes.IndexByte(b[i:], '"'); n >= 0 {
			i += n + 1
		} else {
			return -1
		}
		escapes := 0
		for k := i - 2; b[k] == '\\'; k-- { // ends at the opening quote at the latest
			escapes++
		}
		if escapes%2 == 0 {
			return i
		}
	}
}

// quoteAmong16 returns the index of the first quote if it is among the first 16 of at least as many bytes, or else -1.
// Names and the pieces of a stream are mostly that short, and a call of bytes.IndexByte takes longer.
func quoteAmong16(b []byte) int {
	if len(b) >= 16 {
		for at := 0; at < 16; at += 8 {
			w := binary.LittleEndian.Uint64(b[at:]) ^ '"'*ones
			if found := (w - ones) &^ w & tops; found != 0 {
				return at + bits.TrailingZeros64(found)>>3
			}
		}
	}
	return -1
}
