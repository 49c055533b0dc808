package schema

import "errors"

// HotReader decodes entities and assignments, which a node reads by the million when it opens. It
// reads what EncodeValue writes, many times faster than msgpack's reflection, and shares texts that
// many of them repeat. If a value has a field that it does not know, DecodeValue reads the value.
type HotReader struct {
	msgpackScanner
	Words  InternedWords
	kept   texts // live as long as the entity
	passed texts // most of them are replaced soon

	strange bool // the value has a field that this reader does not know
}

// InternedWords are texts that many values repeat: accounts, types, capabilities, time zones.
type InternedWords map[string]string

// maxWords bounds the shared words. Beyond it, every value has its own.
const maxWords = 1 << 16

// texts copies texts into pieces of memory that many share. A piece lives as long as any of its
// texts.
type texts struct{ room []byte }

// textsPiece is the size of a piece, in bytes.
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

var ErrHot = errors.New("the value is damaged")

// DecodeHot decodes a stored value into v. The ID and Entity of an assignment may refer to the
// value.
func DecodeHot[T any](r *HotReader, value []byte, v *T, read func(*HotReader, *T)) error {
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
		return ErrHot
	}
	return nil
}

// word reads a text that many values have.
func (r *HotReader) word() string {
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

// list calls f for each item of a list.
func (r *HotReader) list(f func()) {
	for n := r.length(0x90, 0xdc); n > 0 && !r.bad && !r.strange; n-- {
		f()
	}
}

func (r *HotReader) Entity(e *Entity) {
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

func (r *HotReader) Assignment(a *Assignment) {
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

func (r *HotReader) cadence(c *Cadence) {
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
