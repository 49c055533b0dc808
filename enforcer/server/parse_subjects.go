package server

import (
	"bytes"
	"encoding/hex"
	"slices"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const fieldSubjects = "subjects"

// readSubjects reads an object of values by name into p.subject. It notes only the first error.
func (p *requestParser) readSubjects(f value) (ok bool) {
	p.subject = p.subject[:0]
	if f.kind() != kindObject {
		p.problem(fieldSubjects, `The field %s must be an object of strings, such as {"end_user":"u-17"}.`)
		return false
	}
	ok = true
	f.fields(func(name []byte, v value) {
		if !ok || v.kind() == kindNull {
			return
		}
		var err error
		if v.kind() != kindString {
			p.problem(fieldSubjects+"."+printable(name), "The value of %s must be a string.")
			ok = false
		} else if p.subject, err = p.subject.With(name, v.bytes()); err != nil {
			p.problem(fieldSubjects+"."+printable(name), "The field %s is invalid. %v", err)
			ok = false
		}
	})
	return ok
}

// keepSubjects returns a copy of p.subject that lasts as long as the request.
func (p *requestParser) keepSubjects() schema.Subjects {
	if len(p.subject) == 0 {
		return nil
	}
	start := len(p.subjects)
	p.subjects = append(p.subjects, p.subject...)
	return slices.Clip(p.subjects[start:])
}

func (p *requestParser) callSubjects(f value) schema.Subjects {
	if !p.readSubjects(f) {
		return nil
	}
	return p.keepSubjects()
}

func (p *requestParser) eventSubjects(it *enforcer.IngestItem, f value) {
	p.rejecting(it, enforcer.RejectSubjects, func() {
		if p.readSubjects(f) && len(p.subject) > 0 {
			it.Event.Subjects = slices.Clone(p.subject)
		}
	})
}

// plainSubjects reads the subjects of a plain check.
func (p *requestParser) plainSubjects(s *plainScanner) (schema.Subjects, bool) {
	p.subject = p.subject[:0]
	for more := s.take('{'); more; more = s.take(',') {
		name := s.text(schema.MaxSubjectNameBytes)
		if !s.take(':') {
			return nil, false
		}
		var err error
		if p.subject, err = p.subject.With(name, s.text(schema.MaxSubjectValueBytes)); err != nil {
			return nil, false
		}
	}
	return p.keepSubjects(), len(p.subject) > 0 && s.take('}')
}

// subjectsHeader reads subjects as a proxy writes them: end_user=u-17,task=42, with percent-encoded
// values. A subject without a value is left out, because that is how a proxy writes an unset variable.
func (p *requestParser) subjectsHeader(text []byte) schema.Subjects {
	p.subject = p.subject[:0]
	for len(text) > 0 {
		var item []byte
		item, text, _ = bytes.Cut(text, []byte(","))
		if item = bytes.Trim(item, " \t"); len(item) == 0 {
			continue
		}
		name, encoded, named := bytes.Cut(item, []byte("="))
		var decoded bool
		if p.number, decoded = appendUnescaped(p.number[:0], encoded); !named || !decoded {
			p.problem(headerSubjects, "The header %s must be a list of name=value pairs, such as end_user=u-17,task=42. Percent-encode any special characters in the values.")
			return nil
		}
		if len(encoded) == 0 {
			continue
		}
		var err error
		if p.subject, err = p.subject.With(name, p.number); err != nil {
			p.problem(headerSubjects, "The header %s has an invalid tag %q. %v", printable(name), err)
			return nil
		}
	}
	return p.keepSubjects()
}

// appendUnescaped undoes percent-encoding. A plus stays a plus.
func appendUnescaped(b, text []byte) (_ []byte, ok bool) {
	for {
		plain, rest, escaped := bytes.Cut(text, []byte("%"))
		if b = append(b, plain...); !escaped {
			return b, true
		}
		if len(rest) < 2 {
			return b, false
		}
		var err error
		if b, err = hex.AppendDecode(b, rest[:2]); err != nil {
			return b, false
		}
		text = rest[2:]
	}
}
