package segment

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// The index of a segment has four sections, which are read separately. It begins with the length and the
// CRC-32 of each, as big-endian u32. The footer has it in base64 under indexKey.
const (
	sectionGroups    = iota // for each row group: last line, earliest time, latest time, as u64
	sectionTerms            // for each row group: length u32, and a Filter of its terms
	sectionEvents           // the same for its event IDs
	sectionSubtotals        // the caller's, compressed with gzip
	sections

	indexHeaderBytes = 8 * sections
	groupBytes       = 24
	maxSectionBytes  = 64 << 20
	indexKey         = "bursar.index.1"
	indexSuffix      = ".index"
)

var errIndex = errors.New("its index is damaged")

// Group describes one row group, which is the unit of reading.
type Group struct {
	From, Through   uint64
	FirstAt, LastAt int64 // the earliest and the latest time of its events, in Unix milliseconds
}

// Filter is a Bloom filter of texts.
type Filter []byte

// The sizes of filters. A search for an ID may look at millions of groups, so its filters must rarely be wrong.
const (
	termFilterBytes  = 2 // for each key: wrong about one absent text in 1,000
	eventFilterBytes = 5 // about one in 5 million
	filterProbes     = 16
	minFilterBytes   = 32
)

// Key returns what a Filter keeps of a text.
func Key(text []byte) uint64 { return xxhash.Sum64(text) }

func newFilter(keys []uint64, bytesPerKey int) Filter {
	slices.Sort(keys)
	keys = slices.Compact(keys)
	f := make(Filter, max(minFilterBytes, bytesPerKey*len(keys)))
	for _, key := range keys {
		for i := range uint32(filterProbes) {
			at, bit := f.probe(key, i)
			f[at] |= bit
		}
	}
	return f
}

func (f Filter) probe(key uint64, i uint32) (at uint64, bit byte) {
	const odd = 0x9e3779b97f4a7c15 // mixes, so that keys which share some probes do not share the others
	mixed := (key + uint64(i)*odd) * odd
	n := (mixed ^ mixed>>32) * odd >> 32 * uint64(8*len(f)) >> 32
	return n / 8, 1 << (n % 8)
}

// MayHave reports false if one of the keys was certainly not added.
func (f Filter) MayHave(keys ...uint64) bool {
	for _, key := range keys {
		for i := range uint32(filterProbes) {
			if at, bit := f.probe(key, i); f[at]&bit == 0 {
				return false
			}
		}
	}
	return true
}

func appendGroup(b []byte, g Group) []byte {
	for _, n := range []uint64{g.Through, uint64(g.FirstAt), uint64(g.LastAt)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func decodeGroups(f *File, b []byte) (groups []Group, err error) {
	last := f.From - 1
	for ; len(b) >= groupBytes; b = b[groupBytes:] {
		g := Group{last + 1, binary.BigEndian.Uint64(b), int64(binary.BigEndian.Uint64(b[8:])), int64(binary.BigEndian.Uint64(b[16:]))}
		if g.Through < g.From {
			return nil, errIndex
		}
		groups, last = append(groups, g), g.Through
	}
	if len(b) != 0 || last != f.Through {
		return nil, errIndex
	}
	return groups, nil
}

func appendFilter(b []byte, f Filter) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(f))), f...)
}

func decodeFilters(b []byte, groups int) (filters []Filter, err error) {
	for len(b) >= 4 {
		n := int(binary.BigEndian.Uint32(b))
		if b = b[4:]; n < minFilterBytes || n > len(b) {
			return nil, errIndex
		}
		filters, b = append(filters, b[:n]), b[n:]
	}
	if len(b) != 0 || len(filters) != groups {
		return nil, errIndex
	}
	return filters, nil
}

// checksum covers the range too, so that the index of another segment is not taken for this one's.
func checksum(f *File, section []byte) uint32 {
	return crc32.Update(uint32(f.From)^uint32(f.Through)<<13, crc32.IEEETable, section)
}

func encodeIndex(f *File, parts [sections][]byte) (b []byte) {
	for _, part := range parts {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(len(part))), checksum(f, part))
	}
	return append(b, slices.Concat(parts[:]...)...)
}

func readSection(f *File, index io.ReaderAt, section int) ([]byte, error) {
	var header [indexHeaderBytes]byte
	if _, err := index.ReadAt(header[:], 0); err != nil {
		return nil, err
	}
	offset := int64(indexHeaderBytes)
	for before := range section {
		offset += int64(binary.BigEndian.Uint32(header[8*before:]))
	}
	size := binary.BigEndian.Uint32(header[8*section:])
	if size > maxSectionBytes {
		return nil, errIndex
	}
	b := make([]byte, size)
	if n, _ := index.ReadAt(b, offset); n != len(b) || checksum(f, b) != binary.BigEndian.Uint32(header[8*section+4:]) {
		return nil, errIndex
	}
	return b, nil
}
