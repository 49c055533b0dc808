package server

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// plainCheck reads the JSON body of a check in one pass, if it is written as clients usually write
// it: known fields, each once and not null; ASCII texts without escapes; amounts of at most 18
// digits; an account with entities, or a key. It returns false for any other body, right or wrong.
// The general reader then reads that body from the start and says what is wrong. FuzzCheckJSON
// checks that both read a plain body alike.
func (p *requestParser) plainCheck(body []byte, c *enforcer.Call) bool {
	s := plainScanner{rest: body}
	return p.plainCall(&s, c) && s.isAtEnd()
}

// plainCall reads the object of one check.
func (p *requestParser) plainCall(s *plainScanner, c *enforcer.Call) bool {
	if !s.take('{') {
		return false
	}
	var seen fieldSet
	for {
		name := s.text(maxFieldBytes)
		bit := checkField(name)
		if bit == 0 || seen&bit != 0 || !s.take(':') || !p.plainField(s, c, bit) {
			return false
		}
		seen |= bit
		if !s.take(',') {
			break
		}
	}
	c.DefaultUsage()
	if c.Quiet && c.ReserveTTL != 0 {
		return false
	}
	p.implyAccount(c)
	namesEntities := len(c.Account) > 0 && seen&checkEntities != 0
	namesCaller := namesEntities || seen&checkKey != 0
	return s.take('}') && namesCaller
}

// maxFieldBytes is longer than any field name.
const maxFieldBytes = 16

func (p *requestParser) plainField(s *plainScanner, c *enforcer.Call, bit fieldSet) (ok bool) {
	switch bit {
	case checkAccount:
		c.Account = s.text(schema.MaxIDBytes)
		return c.Account != nil
	case checkEntities:
		c.Entities, ok = p.plainEntities(s)
		return ok
	case checkKey:
		c.Key = s.text(maxCredentialBytes)
		return c.Key != nil && !isTooLong(c.Key)
	case checkUsage:
		c.Usage, ok = p.plainUsage(s)
		return ok
	case checkModel:
		c.Model = s.text(maxModelBytes)
		return c.Model != nil
	case checkAlias:
		c.Alias = s.text(maxModelBytes)
		return c.Alias != nil
	case checkProvider:
		c.Provider = s.text(schema.MaxIDBytes)
		return c.Provider != nil
	case checkTool:
		c.Tool = s.text(maxModelBytes)
		return c.Tool != nil
	case checkMember:
		c.Member = s.text(maxMemberBytes)
		return c.Member != nil
	case checkSubjects:
		c.Subjects, ok = p.plainSubjects(s)
		return ok
	case checkIP:
		text := s.text(maxIPListBytes)
		c.IP, c.Forwarded, ok = parseIPList(text)
		return text != nil && ok
	case checkTier:
		text := s.text(maxTierBytes)
		c.Tier, ok = price.TierOf(text)
		return ok && text != nil
	case checkReserve:
		c.ReserveTTL, ok = s.number()
		return ok && (c.ReserveTTL == 0 || c.ReserveTTL >= schema.MinReserveTTL.Milliseconds() && c.ReserveTTL <= schema.MaxReserveTTL.Milliseconds())
	case checkWait:
		ms, whole := s.number()
		c.Wait, ok = waitOf(ms)
		return ok && whole
	case checkRequestID:
		c.RequestID = s.text(schema.MaxIDBytes)
		return c.RequestID != nil
	case checkQuiet:
		c.Quiet = s.word("true")
		return c.Quiet || s.word("false")
	case checkRepeated:
		c.Repeated = s.word("true")
		return c.Repeated || s.word("false")
	case checkExplain:
		c.Explain = s.word("true")
		return c.Explain || s.word("false")
	}
	return false
}

// plainEntities reads the list of 1 to schema.MaxCallEntities ids.
func (p *requestParser) plainEntities(s *plainScanner) ([][]byte, bool) {
	if !s.take('[') {
		return nil, false
	}
	start := len(p.ids)
	for {
		id := s.text(schema.MaxIDBytes)
		if _, secret := access.Digest(id); secret || id == nil || len(p.ids)-start == schema.MaxCallEntities {
			return nil, false
		}
		p.ids = append(p.ids, id)
		if !s.take(',') {
			break
		}
	}
	return p.ids[start:len(p.ids):len(p.ids)], s.take(']')
}

// plainUsage reads an object of amounts by capability, and sorts them.
func (p *requestParser) plainUsage(s *plainScanner) ([]enforcer.Usage, bool) {
	if !s.take('{') {
		return nil, false
	}
	start := len(p.amounts)
	for {
		u := enforcer.Usage{Capability: s.text(schema.MaxIDBytes)}
		if u.Capability == nil || len(p.amounts)-start == schema.MaxCallUsage || !s.take(':') {
			return nil, false
		}
		var ok bool
		if u.Amount, ok = s.number(); !ok {
			return nil, false
		}
		at, repeated := slices.BinarySearchFunc(p.amounts[start:], u, enforcer.CompareUsage)
		if repeated {
			return nil, false
		}
		p.amounts = slices.Insert(p.amounts, start+at, u)
		if !s.take(',') {
			break
		}
	}
	return p.amounts[start:len(p.amounts):len(p.amounts)], s.take('}')
}

// plainScanner reads plain JSON from front to back.
type plainScanner struct{ rest []byte }

// next skips blanks and returns the next byte; 0: there is none.
func (s *plainScanner) next() byte {
	for i, c := range s.rest {
		if c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			s.rest = s.rest[i:]
			return c
		}
	}
	s.rest = nil
	return 0
}

// isAtEnd reports whether only blanks are left.
func (s *plainScanner) isAtEnd() bool { return s.next() == 0 && len(s.rest) == 0 }

// take skips blanks and takes the byte c, if it comes next.
func (s *plainScanner) take(c byte) bool {
	if len(s.rest) > 0 && s.rest[0] == c || s.next() == c {
		s.rest = s.rest[1:]
		return true
	}
	return false
}

// text takes a string of 1 to limit bytes. It returns nil if there is none, or if it is not plain.
func (s *plainScanner) text(limit int) []byte {
	if !s.take('"') {
		return nil
	}
	for i, c := range s.rest {
		switch {
		case c == '"':
			if i == 0 || i > limit {
				return nil
			}
			text := s.rest[:i:i]
			s.rest = s.rest[i+1:]
			return text
		case c < 0x20 || c >= 0x7f || c == '\\':
			return nil
		}
	}
	return nil
}

// number takes an integer of 1 to 18 digits. Every such integer is a valid amount.
func (s *plainScanner) number() (n int64, ok bool) {
	s.next()
	i := 0
	for i < len(s.rest) && s.rest[i]-'0' < 10 {
		n = n*10 + int64(s.rest[i]-'0')
		if i++; i > 18 {
			return 0, false
		}
	}
	ok = i == 1 || i > 1 && s.rest[0] != '0'
	s.rest = s.rest[i:]
	return n, ok // the caller that takes the next byte sees what follows
}

// word takes a literal.
func (s *plainScanner) word(w string) bool {
	s.next()
	if len(s.rest) < len(w) || string(s.rest[:len(w)]) != w {
		return false
	}
	s.rest = s.rest[len(w):]
	return true
}
