package refusallog

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// The store has a row for each record, and one for the mark of Sift. A key has no person's name, because Pebble's
// manifest keeps keys. Integers in values are little endian.
//
//	'm'                                   mark u64
//	'r', account, 0, sequence u64 (big)   version, at u64, try u64, spender 3 × u64, size u32, n u8, n × term u32, body
//
// Try, spender and terms are hashes. A row of another version is deleted.
const (
	recordPrefix = 'r'
	version      = 1

	sequenceBytes = 8
	termBytes     = 4
	maxTerms      = 255

	atOffset      = 1
	tryOffset     = atOffset + 8
	spenderOffset = tryOffset + 8
	sizeOffset    = spenderOffset + 8*levels
	countOffset   = sizeOffset + 4
	termsOffset   = countOffset + 1
)

var markKey = []byte{'m'}

func accountPrefix(account string) []byte { return append(append([]byte{recordPrefix}, account...), 0) }

func recordKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(account), seq)
}

func parseKey(key []byte) (account string, seq uint64, ok bool) {
	end := len(key) - sequenceBytes - 1
	if end < 1 {
		return "", 0, false
	}
	return string(key[1:end]), binary.BigEndian.Uint64(key[end+1:]), true
}

// header is a Label as it is stored.
type header struct {
	at      int64
	try     uint64 // 0: none
	spender [levels]uint64
	size    int
}

func headerOf(account string, l Label) header {
	h := header{at: l.At, spender: l.Spender, size: max(minRecordBytes, l.Bytes)}
	if l.Try != "" {
		h.try = Hash(account, l.Try)
	}
	return h
}

// Hash returns the number that stands for some names in Label.Spender.
func Hash(names ...string) uint64 {
	var d xxhash.Digest
	d.Reset()
	for _, name := range names {
		_, _ = d.WriteString(name) // it cannot fail
		_, _ = d.WriteString("\n")
	}
	return d.Sum64()
}

func appendTerms(b []byte, terms []string) []byte {
	for _, term := range terms {
		b = binary.LittleEndian.AppendUint32(b, uint32(xxhash.Sum64String(term)))
	}
	return b
}

func encodeRow(h header, terms []string, body []byte) []byte {
	terms = terms[:min(len(terms), maxTerms)]
	b := make([]byte, 0, termsOffset+termBytes*len(terms)+len(body))
	b = append(b, version)
	b = binary.LittleEndian.AppendUint64(b, uint64(h.at))
	b = binary.LittleEndian.AppendUint64(b, h.try)
	for _, name := range h.spender {
		b = binary.LittleEndian.AppendUint64(b, name)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(h.size))
	b = append(b, byte(len(terms)))
	return append(appendTerms(b, terms), body...)
}

// row is a parsed value. Its slices point into that value.
type row struct {
	header
	terms []byte
	body  []byte
}

func parseRow(b []byte) (r row, ok bool) {
	if len(b) < termsOffset || b[0] != version {
		return r, false
	}
	bodyOffset := termsOffset + termBytes*int(b[countOffset])
	if len(b) < bodyOffset {
		return r, false
	}
	r.at = int64(binary.LittleEndian.Uint64(b[atOffset:]))
	r.try = binary.LittleEndian.Uint64(b[tryOffset:])
	for i := range r.spender {
		r.spender[i] = binary.LittleEndian.Uint64(b[spenderOffset+8*i:])
	}
	r.size = int(binary.LittleEndian.Uint32(b[sizeOffset:]))
	r.terms = b[termsOffset:bodyOffset]
	r.body = b[bodyOffset:]
	return r, r.size >= minRecordBytes
}

// mayHave counts the wanted terms that the row may have. It errs upwards only.
func (r *row) mayHave(wanted []byte) (n int) {
	for ; len(wanted) > 0; wanted = wanted[termBytes:] {
		if bytes.Contains(r.terms, wanted[:termBytes]) {
			n++
		}
	}
	return n
}
