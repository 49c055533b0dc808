package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// jsonSchema is the part of a JSON Schema that says which values are valid.
type jsonSchema struct {
	Ref                                         string `json:"$ref"`
	Type                                        any
	Format                                      string
	Enum                                        []any
	ReadOnly                                    bool
	Required                                    []string
	Properties                                  map[string]*jsonSchema
	AdditionalProperties                        json.RawMessage
	Items                                       *jsonSchema
	OneOf, AnyOf, AllOf                         []*jsonSchema
	Minimum                                     float64
	Maximum, MaxLength, MaxItems, MaxProperties float64
}

// route is an operation. Its request is one object, of "path", "query" and "body".
type route struct {
	plane        plane
	method, path string
	request      *jsonSchema
	accepts      []string
	schemas      map[string]*jsonSchema
}

func (r *route) String() string {
	return r.method + " " + strings.Replace(r.path, "/v1/accounts/{account}", "~", 1)
}

func routesOf(p plane, document []byte) (all []*route) {
	type content struct {
		Content map[string]struct{ Schema *jsonSchema }
	}
	var doc struct {
		Components struct{ Schemas map[string]*jsonSchema }
		Paths      map[string]map[string]struct {
			RequestBody content
			Responses   map[string]content
			Parameters  []struct {
				Name, In string
				Required bool
				Schema   *jsonSchema
			}
		}
	}
	must(0, json.Unmarshal(document, &doc))
	newObject := func() *jsonSchema { return &jsonSchema{Type: "object", Properties: map[string]*jsonSchema{}} }
	for path, operations := range doc.Paths {
		for method, op := range operations {
			r := &route{plane: p, method: strings.ToUpper(method), path: path, request: newObject(), schemas: doc.Components.Schemas}
			r.accepts = slices.Sorted(maps.Keys(op.Responses["200"].Content))
			query := newObject()
			for _, param := range op.Parameters {
				if param.In == "query" {
					if query.Properties[param.Name] = param.Schema; param.Required {
						query.Required = append(query.Required, param.Name)
					}
				}
			}
			r.request.Properties["query"], r.request.Required = query, []string{"query"}
			if body := op.RequestBody.Content["application/json"].Schema; body != nil {
				r.request.Properties["body"], r.request.Required = body, []string{"query", "body"}
			}
			if r.method == "PUT" && strings.HasSuffix(path, "}") { // the caller chooses that id
				r.request.Properties["path"] = &jsonSchema{Type: "string"}
			}
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b *route) int { return cmp.Compare(a.String(), b.String()) })
	return all
}

// resolve follows references, and takes the richest of several forms. It also returns the type.
func (r *route) resolve(s *jsonSchema) (*jsonSchema, string) {
	if s == nil {
		return &jsonSchema{}, ""
	}
	if s.Ref != "" {
		return r.resolve(r.schemas[strings.TrimPrefix(s.Ref, "#/components/schemas/")])
	}
	if types, ok := s.Type.([]any); ok {
		return s, types[0].(string)
	}
	if kind, ok := s.Type.(string); ok {
		return s, kind
	}
	for _, form := range slices.Backward(slices.Concat(s.AllOf, s.OneOf, s.AnyOf)) {
		if form, kind := r.resolve(form); kind != "null" {
			return form, kind
		}
	}
	return s, ""
}

// usual returns an everyday value, with the required fields.
func (r *route) usual(name string, s *jsonSchema) any {
	s, kind := r.resolve(s)
	known, isKnown := usualValues[name]
	switch {
	case len(s.Enum) > 0 && !slices.Contains(s.Enum, known):
		return s.Enum[0]
	case kind == "array":
		return []any{r.usual(name, s.Items)}
	case kind == "object" && s.Properties != nil:
		o := object{}
		for _, field := range s.Required {
			if !s.Properties[field].ReadOnly {
				o[field] = r.usual(field, s.Properties[field])
			}
		}
		return o
	case kind == "integer", kind == "number":
		return max(100, int64(s.Minimum))
	case kind == "boolean":
		return false
	case s.Format == "date-time":
		return time.Now().Add(oneDay).Format(time.RFC3339)
	case isKnown:
		return known
	}
	return "x"
}

// with returns a copy of a value in which a field is set. What lies above the field is added. Of a list, it takes the first item.
func (r *route) with(value any, name string, s *jsonSchema, field []string, to any) any {
	if len(field) == 0 {
		return to
	}
	if value == nil {
		value = r.usual(name, s)
	}
	s, _ = r.resolve(s)
	if list, ok := value.([]any); ok {
		list = append(slices.Clone(list), make([]any, max(0, 1-len(list)))...)
		list[0] = r.with(list[0], name, s.Items, field[1:], to)
		return list
	}
	o := object{}
	if given, ok := value.(object); ok {
		maps.Copy(o, given)
	}
	o[field[0]] = r.with(o[field[0]], field[0], s.Properties[field[0]], field[1:], to)
	return o
}

// extreme is a boundary value of one field. With a size, it stands for the largest that is accepted up to that.
type extreme struct {
	field  []string
	size   int64
	value  func(size int64) any
	always bool // a short run has it, too
}

var (
	farTimes   = []any{"9999-12-31T23:59:59-05:00", "2028-12-31T12:00:00Z"}
	otherTimes = []any{
		"9999-12-31T23:59:59.999999999Z", "9998-12-30T23:59:59Z", "0000-01-01T00:00:00+14:00", "0002-01-01T00:00:00Z", "1969-12-31T23:59:59Z",
		"1970-01-01T00:00:00Z", "2028-02-29T23:59:59+05:45", "2100-02-28T23:59:59Z", "2262-04-12T00:00:00Z",
	}
	oddZones = []any{"Australia/Lord_Howe", "Pacific/Kiritimati", "Pacific/Apia", "Asia/Kathmandu", "America/Santiago", "Africa/Casablanca", "Etc/GMT+12"}
)

// extremes returns those of a field and of all below it.
func (r *route) extremes(name string, s *jsonSchema, field []string) (all []extreme) {
	s, kind := r.resolve(s)
	each := func(always bool, values ...any) {
		for _, v := range values {
			all = append(all, extreme{field: field, value: func(int64) any { return v }, always: always})
		}
	}
	largest := func(declared float64, otherwise int64, value func(int64) any) {
		all = append(all, extreme{field: field, size: cmp.Or(int64(min(declared, 1<<62)), otherwise), value: value})
	}
	below := func(name string) []string { return append(slices.Clip(field), name) }
	text, _ := r.usual(name, s).(string)
	switch _, notDecimal := strconv.ParseFloat(text, 64); {
	case len(field) > 8:
	case len(s.Enum) > 0:
		each(false, s.Enum...)
	case s.Format == "date-time":
		each(true, farTimes...)
		each(false, otherTimes...)
	case name == "timezone":
		each(true, "Europe/Berlin")
		each(false, oddZones...)
	case name == "month":
		each(false, "0001-01", "0002-01", "1969-12", "2028-12", "9998-12", "9999-12")
	case kind == "boolean":
		each(false, true)
	case kind == "integer", kind == "number":
		each(false, int64(s.Minimum), 1, math.MinInt64)
		largest(s.Maximum, math.MaxInt64, func(n int64) any { return n })
	case kind == "string" && notDecimal == nil:
		largest(0, math.MaxInt64, func(n int64) any { return fmt.Sprint(n) })
		largest(0, 30, func(n int64) any { return "0." + strings.Repeat("0", int(n)-1) + "1" })
	case kind == "string":
		each(false, "", text+"<=\"'%s\u202e\U0001f600")
		largest(s.MaxLength, 1<<16, func(n int64) any { return text + strings.Repeat("w", max(0, int(n)-len(text))) })
	case kind == "array":
		each(false, []any{})
		largest(s.MaxItems, 10_000, func(n int64) any { return distinct(r.usual(name, s.Items), int(n)) })
		all = append(all, r.extremes(name, s.Items, below("0"))...)
	case strings.HasPrefix(string(s.AdditionalProperties), "{"):
		var item *jsonSchema
		must(0, json.Unmarshal(s.AdditionalProperties, &item))
		largest(s.MaxProperties, 10_000, func(n int64) any {
			o := object{}
			for i := range n {
				o[fmt.Sprint("k", i)] = r.usual("", item)
			}
			return o
		})
		for _, key := range []string{"usd", "input_tokens"} {
			all = append(all, r.extremes("", item, below(key))...)
		}
	default:
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			if !s.Properties[name].ReadOnly {
				all = append(all, r.extremes(name, s.Properties[name], below(name))...)
			}
		}
	}
	return all
}

// distinct returns n items like one, which a list can hold together.
func distinct(item any, n int) (items []any) {
	for i := range n {
		switch item := item.(type) {
		case string:
			items = append(items, fmt.Sprint(item, i))
		case object:
			o := maps.Clone(item)
			for _, identity := range []string{"id", "email", "group", "from", "model"} {
				if o[identity] != nil {
					o[identity] = fmt.Sprint("i", i, o[identity])
				}
			}
			if o["cadence"] != nil {
				o["cadence"] = object{"every": "hour", "count": i + 1}
			}
			items = append(items, o)
		default:
			items = append(items, i+1)
		}
	}
	return items
}

var numberInText = regexp.MustCompile(`\b\d[\d,]*\b`)

// smaller returns the size to try after a refusal: the limit that it names, or else much less.
func smaller(size int64, refusal string) int64 {
	var limit int64
	for _, digits := range numberInText.FindAllString(refusal, -1) {
		if n, _ := strconv.ParseInt(strings.ReplaceAll(digits, ",", ""), 10, 64); n > 1 && n < size {
			limit = max(limit, n)
		}
	}
	return cmp.Or(limit, int64(math.Pow(float64(size), 0.7))-1)
}
