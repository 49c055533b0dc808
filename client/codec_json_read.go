package client

import (
	"strconv"
	"strings"
	"time"
)

// readPlain is json.Unmarshal for the usual responses of a node: allowed calls and a complete quote, without spaces
// and escapes. For anything else it reports false and leaves v as it is.
func readPlain(data []byte, v any) bool {
	switch v := v.(type) {
	case *CheckResponse:
		d, r := *v, jsonReader{rest: string(data)}
		if d.Remaining != nil || !r.object(func(name string) { r.decision(name, &d) }) || r.rest != "" {
			return false
		}
		*v = d
	case *independentDecisions:
		var list independentDecisions
		r := jsonReader{rest: string(data)}
		if v.Items != nil || !r.decisions(&list) || r.rest != "" {
			return false
		}
		*v = list
	case *Quote:
		q, r := *v, jsonReader{rest: string(data)}
		if !r.object(func(name string) { r.quote(name, &q) }) || r.rest != "" {
			return false
		}
		*v = q
	default:
		return false
	}
	return true
}

// jsonReader reads values from the front of rest.
type jsonReader struct {
	rest  string
	other bool // something was not as expected
}

func (r *jsonReader) decision(name string, d *CheckResponse) {
	switch name {
	case "allowed":
		d.Allowed = r.expect("true")
	case "priced":
		d.Priced = r.expect("true")
	case "headroom":
		d.Headroom = r.natural()
	case "output_limit_reserved":
		d.OutputLimitReserved = r.expect("true")
	case "ample":
		d.Ample = r.expect("true")
	case "costly_reasoning":
		d.CostlyReasoning = r.expect("true")
	case "code":
		d.Code = Code(r.string())
	case "reservation":
		d.Reservation = r.string()
	case "expires_at":
		d.ExpiresAt = new(time.Time)
		r.other = d.ExpiresAt.UnmarshalText([]byte(r.string())) != nil || r.other
	case "remaining":
		if d.Remaining == nil {
			d.Remaining = Usage{}
		}
		r.object(func(capability string) { d.Remaining[capability] = r.natural() })
	case "warnings":
		r.expect("[]")
		d.Warnings = []Warning{}
	case "index":
		d.Index = uint64(r.natural())
	default:
		r.other = true
	}
}

// decisions reads a list that is not empty. It reports whether all has been as expected.
func (r *jsonReader) decisions(list *independentDecisions) bool {
	r.expect(`{"items":[`)
	for more := !r.other; more; more = !r.other && r.skip(",") {
		var d *CheckResponse
		if !r.skip("null") {
			d = new(CheckResponse)
			r.object(func(name string) { r.decision(name, d) })
		}
		list.Items = append(list.Items, d)
	}
	return r.expect("]}")
}

func (r *jsonReader) quote(name string, q *Quote) {
	switch name {
	case "usd":
		q.USD = r.natural()
	case "priced":
		q.Priced = r.expect("true")
	case "costly_reasoning":
		q.CostlyReasoning = r.expect("true")
	case "price_version":
		q.PriceVersion = uint64(r.natural())
	case "price_model":
		q.PriceModel = r.string()
	default:
		r.other = true
	}
}

// object calls value to read that of each member. It reports whether all has been as expected so far.
func (r *jsonReader) object(value func(name string)) bool {
	r.expect("{")
	for first := true; !r.other && !r.skip("}"); first = false {
		if !first {
			r.expect(",")
		}
		if name := r.string(); r.expect(":") {
			value(name)
		}
	}
	return !r.other
}

func (r *jsonReader) skip(text string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, text)
	return found
}

func (r *jsonReader) expect(text string) bool {
	r.other = !r.skip(text) || r.other
	return !r.other
}

func (r *jsonReader) string() string {
	r.expect(`"`)
	s := r.while(func(c byte) bool { return unescaped[c] })
	r.expect(`"`)
	return s
}

func (r *jsonReader) natural() int64 {
	digits := r.while(func(c byte) bool { return c-'0' < 10 })
	n, err := strconv.ParseInt(digits, 10, 64)
	r.other = r.other || err != nil || len(digits) > 1 && digits[0] == '0'
	return n
}

func (r *jsonReader) while(holds func(byte) bool) (s string) {
	n := 0
	for n < len(r.rest) && holds(r.rest[n]) {
		n++
	}
	s, r.rest = r.rest[:n], r.rest[n:]
	return s
}
