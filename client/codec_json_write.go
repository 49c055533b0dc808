package client

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"
)

// A gateway writes a check and three events for every call, and encoding/json would take a tenth of its time for
// them. What is written here equals json.Marshal byte for byte; a test fills every field to see that.

// marshalJSON is json.Marshal.
func marshalJSON(v any) ([]byte, error) {
	const usualSize = 512
	w := jsonWriter{b: make([]byte, 0, usualSize)}
	switch v := v.(type) {
	case *Event:
		w.event(v)
	case *CheckRequest:
		w.check(v)
	case *QuoteRequest:
		w.quote(v)
	case *quoteRequests:
		w.b = append(w.b, '{')
		writeList(&w, "items", v.Items, func(q QuoteRequest) { w.quote(&q) })
		w.b = append(w.b, '}')
	default:
		return json.Marshal(v)
	}
	return w.b, w.err
}

// AppendJSON appends what json.Marshal makes of the event, and is several times as fast.
func (e *Event) AppendJSON(b []byte) ([]byte, error) {
	w := jsonWriter{b: b}
	w.event(e)
	return w.b, w.err
}

// jsonWriter appends JSON. Its methods that take a name write a member, and leave an empty one out.
type jsonWriter struct {
	b   []byte
	err error // the first
}

func (w *jsonWriter) event(e *Event) {
	w.b = append(w.b, '{')
	w.key("id").string(e.ID)
	w.text("account", e.Account)
	w.list("entities", e.Entities)
	w.text("key", e.Key)
	w.key("usage").usage(e.Usage)
	w.text("model", e.Model)
	w.text("service_tier", e.ServiceTier)
	w.text("basis", e.Basis)
	w.text("member", e.Member)
	w.pairs("subjects", e.Subjects)
	if !e.At.IsZero() {
		w.key("at").time(e.At)
	}
	w.text("reservation", e.Reservation)
	w.pairs("metadata", e.Metadata)
	w.conditions(&e.Conditions)
	w.text("served_model", e.ServedModel)
	w.parts("parts", e.Parts)
	w.flag("cost_stated", e.CostStated)
	w.list("uncertain", e.Uncertain)
	if len(e.ProviderUsage) > 0 {
		writeMap(w.key("provider_usage"), e.ProviderUsage, w.number)
	}
	if len(e.RawUsage) > 0 {
		w.key("raw_usage").any(e.RawUsage)
	}
	w.b = append(w.b, '}')
}

func (w *jsonWriter) check(c *CheckRequest) {
	w.b = append(w.b, '{')
	w.text("account", c.Account)
	w.list("entities", c.Entities)
	w.text("key", c.Key)
	if len(c.Usage) > 0 {
		w.key("usage").usage(c.Usage)
	}
	w.text("model", c.Model)
	w.text("alias", c.Alias)
	w.text("provider", c.Provider)
	w.text("tool", c.Tool)
	w.text("service_tier", c.ServiceTier)
	w.text("ip", c.IP)
	w.text("member", c.Member)
	w.pairs("subjects", c.Subjects)
	if c.ReserveTTLMS != 0 {
		w.key("reserve_ttl_ms").int(c.ReserveTTLMS)
	}
	if c.WaitMS != nil {
		w.key("wait_ms").int(*c.WaitMS)
	}
	w.flag("explain", c.Explain)
	w.text("request_id", c.RequestID)
	w.flag("quiet", c.Quiet)
	w.flag("repeated", c.Repeated)
	w.text("standing", c.Standing)
	if c.OutputLimit != 0 {
		w.key("output_limit").int(c.OutputLimit)
	}
	if c.OnExpiry != nil {
		w.key("on_expiry")
		w.b = append(w.b, '{')
		w.key("event_id").string(c.OnExpiry.EventID)
		w.text("estimate", c.OnExpiry.Estimate)
		w.b = append(w.b, '}')
	}
	w.conditions(&c.Conditions)
	w.parts("parts", c.Parts)
	w.parts("alternatives", c.Alternatives)
	w.b = append(w.b, '}')
}

func (w *jsonWriter) quote(q *QuoteRequest) {
	w.b = append(w.b, '{')
	w.key("model").string(q.Model)
	w.text("service_tier", q.ServiceTier)
	w.key("usage").usage(q.Usage)
	w.conditions(&q.Conditions)
	w.parts("parts", q.Parts)
	w.parts("alternatives", q.Alternatives)
	w.b = append(w.b, '}')
}

func (w *jsonWriter) conditions(c *Conditions) {
	w.list("price_as", c.PriceAs)
	w.text("speed", c.Speed)
	w.text("region", c.Region)
	w.text("size", c.Size)
	w.text("quality", c.Quality)
	w.text("price_factor", c.PriceFactor)
}

func (w *jsonWriter) parts(name string, parts []Part) {
	if len(parts) > 0 {
		w.key(name).any(parts)
	}
}

func (w *jsonWriter) text(name, s string) {
	if s != "" {
		w.key(name).string(s)
	}
}

func (w *jsonWriter) flag(name string, set bool) {
	if set {
		w.key(name)
		w.b = append(w.b, "true"...)
	}
}

func (w *jsonWriter) list(name string, all []string) { writeList(w, name, all, w.string) }

func writeList[V any](w *jsonWriter, name string, all []V, value func(V)) {
	if len(all) == 0 {
		return
	}
	w.key(name)
	for i, v := range all {
		w.b = append(w.b, "[,"[min(i, 1)])
		value(v)
	}
	w.b = append(w.b, ']')
}

func (w *jsonWriter) pairs(name string, m map[string]string) {
	if len(m) > 0 {
		writeMap(w.key(name), m, w.string)
	}
}

// key begins a member of the open object.
func (w *jsonWriter) key(name string) *jsonWriter {
	if w.b[len(w.b)-1] != '{' {
		w.b = append(w.b, ',')
	}
	w.string(name)
	w.b = append(w.b, ':')
	return w
}

func (w *jsonWriter) usage(u Usage) { writeMap(w, u, w.int) }

func writeMap[V any](w *jsonWriter, m map[string]V, value func(V)) {
	if m == nil {
		w.b = append(w.b, "null"...)
		return
	}
	names := slices.AppendSeq(make([]string, 0, 16), maps.Keys(m))
	slices.Sort(names)
	w.b = append(w.b, '{')
	for _, name := range names {
		w.key(name)
		value(m[name])
	}
	w.b = append(w.b, '}')
}

func (w *jsonWriter) int(n int64) { w.b = strconv.AppendInt(w.b, n, 10) }

func (w *jsonWriter) number(n json.Number) {
	if whole, err := strconv.ParseUint(string(n), 10, 63); err == nil && (n[0] != '0' || len(n) == 1) {
		w.int(int64(whole))
		return
	}
	w.any(n)
}

func (w *jsonWriter) time(t time.Time) {
	if b, err := t.AppendText(append(w.b, '"')); err == nil {
		w.b = append(b, '"')
		return
	}
	w.any(t)
}

func (w *jsonWriter) string(s string) {
	for i := range len(s) {
		if !unescaped[s[i]] {
			w.any(s)
			return
		}
	}
	w.b = append(append(append(w.b, '"'), s...), '"')
}

// unescaped has the bytes that stand for themselves in any string.
var unescaped = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return plain
}()

// any leaves a rare value to encoding/json.
func (w *jsonWriter) any(v any) {
	b, err := json.Marshal(v)
	if w.b = append(w.b, b...); w.err == nil {
		w.err = err
	}
}
