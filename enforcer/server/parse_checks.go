package server

import (
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/checkid"
)

// The fields of a list of checks.
const (
	checksList fieldSet = 1 << iota
	checksIndependent
	checksIDs
)

func checksField(name []byte) fieldSet {
	switch string(name) {
	case "checks":
		return checksList
	case "independent":
		return checksIndependent
	case "ids":
		return checksIDs
	}
	return 0
}

// checks reads the body of POST /v1/checks. It also sets p.independent and p.checkIDs.
func (p *requestParser) checks(body []byte, msgpack bool) ([]enforcer.Call, error) {
	if !msgpack && p.plainChecks(body) {
		return p.calls, nil
	}
	p.forgetCalls()
	return p.anyChecks(body, msgpack)
}

// checkID returns the id that the list gives its check at an index, or nil.
func (p *requestParser) checkID(i int) []byte {
	if i >= len(p.checkIDs) {
		return nil
	}
	return p.checkIDs[i]
}

// anyChecks reads a list of checks in any valid form.
func (p *requestParser) anyChecks(body []byte, msgpack bool) ([]enforcer.Call, error) {
	v, err := p.parseList(body, msgpack, checkList)
	if err != nil {
		return nil, err
	}
	var seen fieldSet
	var list, ids *value
	v.fields(func(name []byte, f value) {
		switch bit := checksField(name); {
		case bit == 0:
			p.unknown(name)
		case !p.once(&seen, bit, name) || f.kind() == kindNull:
		case bit == checksList:
			list = &f
		case bit == checksIDs:
			ids = &f
		default:
			p.independent = p.flag("independent", f)
		}
	})
	p.listItems(list, checkList, func(item value) {
		p.calls = append(p.calls, enforcer.Call{})
		p.call(item, &p.calls[len(p.calls)-1])
	})
	if ids != nil && len(p.calls) > 0 {
		p.readCheckIDs(*ids)
	}
	return p.calls, nil
}

func (p *requestParser) readCheckIDs(f value) {
	if f.kind() != kindArray || f.len() != len(p.calls) {
		p.problem("ids", "The field %s must be a list with an ID or null for each of the %d checks.", len(p.calls))
		return
	}
	f.items(func(i int, item value) {
		var id []byte
		switch {
		case item.kind() == kindNull:
		case item.kind() == kindString && checkid.IsValid(item.bytes()):
			id = item.bytes()
		default:
			p.problem(indexed("ids", i), "The value of %s must be null, or %s.", checkIDShape)
		}
		p.checkIDs = append(p.checkIDs, id)
	})
}

// plainChecks is plainCheck for a list. FuzzChecksJSON checks that it agrees with anyChecks.
func (p *requestParser) plainChecks(body []byte) bool {
	s := plainScanner{rest: body}
	if !s.take('{') {
		return false
	}
	var seen fieldSet
	for more := true; more; more = s.take(',') {
		bit := checksField(s.text(maxFieldBytes))
		if bit == 0 || seen&bit != 0 || !s.take(':') || !p.plainChecksField(&s, bit) {
			return false
		}
		seen |= bit
	}
	idsFit := seen&checksIDs == 0 || len(p.checkIDs) == len(p.calls)
	return s.take('}') && s.isAtEnd() && seen&checksList != 0 && idsFit
}

func (p *requestParser) plainChecksField(s *plainScanner, bit fieldSet) bool {
	if bit == checksIndependent {
		p.independent = s.word("true")
		return p.independent || s.word("false")
	}
	if !s.take('[') {
		return false
	}
	for range maxChecks {
		var isPlain bool
		if bit == checksIDs {
			isPlain = p.plainCheckID(s)
		} else {
			p.calls = append(p.calls, enforcer.Call{})
			isPlain = p.plainCall(s, &p.calls[len(p.calls)-1])
		}
		if !isPlain {
			return false
		}
		if !s.take(',') {
			return s.take(']')
		}
	}
	return false
}

func (p *requestParser) plainCheckID(s *plainScanner) bool {
	if s.word("null") {
		p.checkIDs = append(p.checkIDs, nil)
		return true
	}
	id := s.text(checkid.MaxBytes)
	p.checkIDs = append(p.checkIDs, id)
	return checkid.IsValid(id)
}
