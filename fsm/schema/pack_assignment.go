package schema

import (
	"encoding/binary"
	"errors"
	"math"
)

// FastDecoder decodes stored entities and assignments, which a node reads by the million when it starts. It parses
// their msgpack without reflection, and shares the strings that many values repeat.
type FastDecoder struct {
	msgpackScanner
	// Words holds the strings that the decoded values share. It must not be nil.
	Words InternedWords
	// kept allocates the strings that live as long as a decoded entity, such as the entity's ID and name.
	kept texts
	// passed allocates the IDs of entities' parents. Most are garbage soon after loading, so they get separate memory.
	passed texts

	// strange is set if the value has a field that FastDecoder does not know, so that DecodeValue must decode the value.
	strange bool
}

// ErrDamagedValue is the error for a stored entity or assignment that is damaged.
var ErrDamagedValue = errors.New("the value is damaged")

// DecodeFast decodes a stored entity or assignment with read, which is a method of FastDecoder. It falls back to
// DecodeValue if the value has an unknown field or encoding. A decoded assignment's ID and Entity may share memory with
// the input.
func DecodeFast[T any](r *FastDecoder, value []byte, v *T, read func(*FastDecoder, *T)) error {
	*v = *new(T)
	if len(value) == 0 || value[0] != valueVersion {
		return DecodeValue(value, v)
	}
	r.msgpackScanner, r.strange = msgpackScanner{rest: value[1:]}, false
	if read(r, v); r.strange {
		*v = *new(T)
		return DecodeValue(value, v)
	}
	if r.bad || len(r.rest) > 0 {
		return ErrDamagedValue
	}
	return nil
}

// word reads a string that many values repeat, and returns the interned copy of the string.
func (r *FastDecoder) word() string {
	b := r.text()
	if w, ok := r.Words[string(b)]; ok {
		return w
	}
	w := string(b)
	if len(r.Words) < maxWords {
		r.Words[w] = w
	}
	return w
}

// list reads the header of a msgpack array, and calls f once to read each element.
func (r *FastDecoder) list(f func()) {
	for n := r.length(0x90, 0xdc); n > 0 && !r.bad && !r.strange; n-- {
		f()
	}
}

// Entity decodes the fields of a stored entity. Pass this method to DecodeFast.
func (r *FastDecoder) Entity(e *Entity) {
	for n := r.length(0x80, 0xde); n > 0 && !r.bad; n-- {
		switch string(r.text()) {
		case "account":
			e.Account = r.word()
		case "id":
			e.ID = r.kept.copy(r.text())
		case "type":
			e.Type = r.word()
		case "parent":
			e.Parent = r.passed.copy(r.text())
		case "name":
			e.Name = r.kept.copy(r.text())
		case "metadata":
			e.Metadata = map[string]string{}
			for n := r.length(0x80, 0xde); n > 0 && !r.bad; n-- {
				k := r.word()
				e.Metadata[k] = r.kept.copy(r.text())
			}
		case "archived":
			e.Archived = r.flag()
		case "archived_by":
			e.ArchivedBy = r.word()
		case "created_at":
			e.CreatedAt = r.number()
		case "updated_at":
			e.UpdatedAt = r.number()
		case "switched_at":
			e.SwitchedAt = r.number()
		case "observe":
			e.Observe = Switch(r.number())
		case "was_observed":
			e.WasObserved = r.flag()
		default:
			r.strange = true
			return
		}
	}
}

// Assignment decodes the fields of a stored assignment. Pass this method to DecodeFast.
func (r *FastDecoder) Assignment(a *Assignment) {
	for n := r.length(0x80, 0xde); n > 0 && !r.bad; n-- {
		switch string(r.text()) {
		case "id":
			a.ID = StringView(r.text())
		case "num":
			a.Num = uint64(r.number())
		case "account":
			a.Account = r.word()
		case "entity":
			a.Entity = StringView(r.text())
		case "capability":
			a.Capability = r.word()
		case "scope":
			r.list(func() { a.Scope = append(a.Scope, string(r.text())) })
		case "cadence":
			r.cadence(&a.Cadence)
		case "limit":
			a.Limit = r.number()
		case "unlimited":
			a.Unlimited = r.flag()
		case "enforcement":
			a.Enforcement = Enforcement(r.word())
		case "mode":
			a.Mode = Mode(r.word())
		case "thresholds":
			r.list(func() { a.Thresholds = append(a.Thresholds, int(r.number())) })
		case "backfill":
			a.Backfill = r.flag()
		case "backfill_within":
			a.BackfillWithin = r.word()
		case "count":
			a.Count = BackfillState(r.number())
		case "counts_from":
			a.CountsFrom = r.number()
		case "policy":
			a.Policy = r.word()
		case "models":
			r.list(func() { a.Models = append(a.Models, r.word()) })
		case "subject":
			a.Subject = string(r.text())
		case "default":
			a.Default = r.word()
		case "guarantee":
			a.Guarantee = r.flag()
		case "no_guarantee":
			a.NoGuarantee = r.flag()
		case "shares_credits":
			a.SharesCredits = r.flag()
		case "rest_of":
			a.RestOf = uint64(r.number())
		case "low_balance":
			a.LowBalance = r.number()
		case "of_view":
			a.OfView = r.flag()
		case "of_operator":
			a.OfOperator = r.flag()
		case "birth_from":
			a.BirthFrom = r.number()
		case "created_at":
			a.CreatedAt = r.number()
		case "updated_at":
			a.UpdatedAt = r.number()
		default:
			r.strange = true
			return
		}
	}
}

func (r *FastDecoder) cadence(c *Cadence) {
	for n := r.length(0x80, 0xde); n > 0 && !r.bad; n-- {
		switch string(r.text()) {
		case "e":
			c.Every = Every(r.word())
		case "z":
			c.Timezone = r.word()
		case "n":
			c.Anchor = r.number()
		case "h":
			c.Anchored = r.flag()
		case "k":
			c.Count = int32(r.number())
		default:
			r.strange = true
			return
		}
	}
}

// InternedWords holds one shared copy of each string that many stored values repeat, such as accounts and time zones.
type InternedWords map[string]string

// maxWords bounds the number of interned strings. Once the bound is reached, each new string is allocated separately.
const maxWords = 1 << 16

// texts is an arena that copies small strings into shared chunks of memory. A chunk stays allocated as long as any of
// its strings is in use.
type texts struct{ room []byte }

// textsPiece is the size in bytes of one chunk of the string arena.
const textsPiece = 8 << 10

func (t *texts) copy(b []byte) string {
	if len(b) > cap(t.room)-len(t.room) {
		if len(b) > textsPiece/8 {
			return string(b)
		}
		t.room = make([]byte, 0, textsPiece)
	}
	from := len(t.room)
	t.room = append(t.room, b...)
	return StringView(t.room[from:])
}

// msgpackScanner reads a msgpack value from front to back. The format is specified at
// https://github.com/msgpack/msgpack/blob/master/spec.md.
type msgpackScanner struct {
	// rest is the part of the input that has not been read yet.
	rest []byte
	// bad is set once the input has ended too soon, or has contained an unexpected type.
	bad bool
}

// take returns the next n bytes. If fewer bytes remain, it marks the input as damaged and returns nil.
func (s *msgpackScanner) take(n uint64) []byte {
	if n > uint64(len(s.rest)) {
		s.bad, s.rest = true, nil
		return nil
	}
	b := s.rest[:n]
	s.rest = s.rest[n:]
	return b
}

// code reads the msgpack type byte of the next value. At the end of the input, it returns the type byte of nil.
func (s *msgpackScanner) code() byte {
	if b := s.take(1); b != nil {
		return b[0]
	}
	return 0xc0
}

// unsigned reads a big-endian unsigned number of 1, 2, 4 or 8 bytes.
func (s *msgpackScanner) unsigned(size uint64) uint64 {
	var full [8]byte
	copy(full[8-size:], s.take(size))
	return binary.BigEndian.Uint64(full[:])
}

// length reads the header of a msgpack map or array, and returns the number of elements. A nil counts as empty. fix is
// the type byte of the empty short form. wide is the type byte of the form with a 16-bit length, and wide+1 that of the
// form with a 32-bit length.
func (s *msgpackScanner) length(fix, wide byte) uint64 {
	switch c := s.code(); {
	case c&0xf0 == fix:
		return uint64(c & 0x0f)
	case c == wide:
		return s.unsigned(2)
	case c == wide+1:
		return s.unsigned(4)
	case c != 0xc0:
		s.bad = true
	}
	return 0
}

func (s *msgpackScanner) text() []byte {
	switch c := s.code(); {
	case c&0xe0 == 0xa0:
		return s.take(uint64(c & 0x1f))
	case c >= 0xd9 && c <= 0xdb:
		return s.take(s.unsigned(1 << (c - 0xd9)))
	}
	s.bad = true
	return nil
}

func (s *msgpackScanner) flag() bool {
	c := s.code()
	s.bad = s.bad || c != 0xc2 && c != 0xc3
	return c == 0xc3
}

func (s *msgpackScanner) number() int64 {
	switch c := s.code(); {
	case c < 0x80, c >= 0xe0:
		return int64(int8(c))
	case c >= 0xcc && c <= 0xcf:
		if n := s.unsigned(1 << (c - 0xcc)); n <= math.MaxInt64 {
			return int64(n)
		}
	case c >= 0xd0 && c <= 0xd3:
		size := uint64(1) << (c - 0xd0)
		shift := 64 - 8*size
		return int64(s.unsigned(size)<<shift) >> shift
	}
	s.bad = true
	return 0
}
