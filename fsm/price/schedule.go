package price

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// fieldSchedule is LiteLLM's key for announced changes (litellm_core_utils/model_cost_table.py in its package). A change
// names only the prices that differ from then on, and null removes one:
//
//	[{"effective_at": "2027-01-01T00:00:00Z", "input_cost_per_token": 1.5e-06}]
const (
	fieldSchedule    = "scheduled_pricing"
	fieldEffectiveAt = "effective_at"
)

// maxChanges bounds the schedule of one model.
const maxChanges = 32

// Change is an announced change of a model's prices.
type Change struct {
	At      int64   `msgpack:"t"`           // Unix milliseconds of the first call that it prices
	Prices  []Price `msgpack:"p,omitempty"` // ascending by field
	Removed []Field `msgpack:"r,omitempty"` // ascending
}

func (c Change) equal(o Change) bool {
	return c.At == o.At && slices.Equal(c.Prices, o.Prices) && slices.Equal(c.Removed, o.Removed)
}

func (c Change) isEmpty() bool { return len(c.Prices)+len(c.Removed) == 0 }

func (c Change) timestamp() string { return time.UnixMilli(c.At).UTC().Format(time.RFC3339Nano) }

// applyTo returns the prices that count after the change.
func (c Change) applyTo(before []Price) []Price {
	after := slices.Clone(c.Prices)
	for _, p := range before {
		if !hasField(c.Prices, p.Field) && !slices.Contains(c.Removed, p.Field) {
			after = append(after, p)
		}
	}
	slices.SortFunc(after, byField)
	return after
}

// extendedTo returns the change with whatever else it takes to turn the prices before it into the prices after it.
func (c Change) extendedTo(before, after []Price) Change {
	reached := c.applyTo(before)
	var missing Change
	for _, p := range after {
		if !slices.Contains(reached, p) {
			missing.Prices = append(missing.Prices, p)
		}
	}
	c.Prices = missing.applyTo(c.Prices)
	c.Removed = slices.DeleteFunc(slices.Clone(c.Removed), func(f Field) bool { return hasField(after, f) })
	for _, p := range reached {
		if !hasField(after, p.Field) {
			c.Removed = append(c.Removed, p.Field)
		}
	}
	slices.Sort(c.Removed)
	return c
}

// At returns the entry with the prices of a time, and with the changes that are still to come then.
func (e *Entry) At(at int64) *Entry {
	then := *e
	for len(then.Schedule) > 0 && then.Schedule[0].At <= at {
		then.Prices = then.Schedule[0].applyTo(then.Prices)
		then.Schedule = then.Schedule[1:]
	}
	return &then
}

// lastChange returns the time of an entry's last change, or 0.
func (e *Entry) lastChange() int64 {
	if len(e.Schedule) == 0 {
		return 0
	}
	return e.Schedule[len(e.Schedule)-1].At
}

func (e *Entry) checkSchedule(f *Faults) {
	if len(e.Schedule) > maxChanges {
		f.add(e.Name, fieldSchedule, "The schedule has %d price changes, and the limit is %d. Remove the oldest.", len(e.Schedule), maxChanges)
		return
	}
	var previous int64
	for _, c := range e.Schedule {
		if c.At <= previous {
			f.add(e.Name, fieldSchedule, "The price change at %s is listed twice or out of order. List each time once, the earliest first.", c.timestamp())
		}
		previous = c.At
		e.At(c.At).checkPrices(f)
	}
}

// parseChangeTime reads the time of a change. As in LiteLLM, one without a zone is in UTC.
func parseChangeTime(text string) (at int64, ok bool) {
	text = strings.Replace(text, " ", "T", 1)
	for _, clock := range []string{"15:04:05", "15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", ""} {
			if t, err := time.Parse("2006-01-02T"+clock+zone, text); err == nil {
				return t.UnixMilli(), t.UnixMilli() > 0 && t.UTC().Year() <= 9999
			}
		}
	}
	return 0, false
}

// schedule reads the value of fieldSchedule. What it cannot apply stays a gap, so that the model's calls are marked, and
// one odd entry does not hold up a whole map.
func (r *reader) schedule(e *Entry, v value) {
	var list []json.RawMessage
	isWhole := json.Unmarshal(v.text, &list) == nil
	for _, text := range list {
		change, understood := parseChange(e, text)
		isWhole = isWhole && understood
		if !change.isEmpty() {
			e.Schedule = append(e.Schedule, change)
		}
	}
	slices.SortStableFunc(e.Schedule, func(a, b Change) int { return cmp.Compare(a.At, b.At) })
	e.Schedule = joinSimultaneous(e.Schedule)
	if len(e.Schedule) > maxChanges {
		e.Schedule = nil
		isWhole = false
	}
	if !isWhole {
		r.gap(e, fieldSchedule)
	}
}

// parseChange reads one item of a schedule, and gives the entry its gaps.
func parseChange(e *Entry, text []byte) (c Change, understood bool) {
	hasTime := false
	item := value{text: text}
	item.members(func(name string, v value) {
		var written string
		if name == fieldEffectiveAt && json.Unmarshal(v.text, &written) == nil {
			c.At, hasTime = parseChangeTime(written)
		}
		if field, isPrice := ParseField(name); isPrice && v.null() {
			c.Removed = append(c.Removed, field)
		}
	})
	inner := reader{data: text, ignored: map[string]int{}, inSchedule: true}
	changed := inner.entry(e.Name, item)
	changed.checkPrices(&inner.faults)
	if !hasTime || len(inner.faults) > 0 {
		return Change{}, false
	}
	slices.Sort(c.Removed)
	c.Prices = changed.Prices
	e.Gaps = append(e.Gaps, changed.Gaps...)
	return c, changed.OffPeak == nil && changed.AliasOf == ""
}

// joinSimultaneous makes one change of those with the same time. The later in the list wins.
func joinSimultaneous(changes []Change) (joined []Change) {
	for _, c := range changes {
		if len(joined) == 0 || joined[len(joined)-1].At != c.At {
			joined = append(joined, c)
			continue
		}
		last := &joined[len(joined)-1]
		last.Prices = c.applyTo(last.Prices)
		removed := slices.Sorted(slices.Values(append(last.Removed, c.Removed...)))
		last.Removed = slices.DeleteFunc(slices.Compact(removed), func(f Field) bool { return hasField(last.Prices, f) })
	}
	return joined
}

// appendSchedule appends the value of fieldSchedule.
func appendSchedule(b []byte, schedule []Change) []byte {
	b = append(b, '[')
	for i, c := range schedule {
		if i > 0 {
			b = append(b, ',')
		}
		b = fmt.Appendf(b, "{%q:%q", fieldEffectiveAt, c.timestamp())
		if len(c.Prices) > 0 {
			object := (&Entry{Prices: c.Prices}).AppendJSON(nil)
			b = fmt.Appendf(b, ",%s", object[1:len(object)-1])
		}
		for _, field := range c.Removed {
			b = fmt.Appendf(b, ",%q:null", field)
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

// changeWord begins a change in the compact form: from:2027-01-01T00:00:00Z;in=1.5;out=7.5;-in>200
const changeWord = "from:"

func (c Change) compactWord() string {
	var word strings.Builder
	word.WriteString(changeWord + c.timestamp())
	for _, p := range c.Prices {
		word.WriteString(";" + p.compactWord())
	}
	for _, field := range c.Removed {
		word.WriteString(";-" + before(Price{Field: field}.compactWord(), '='))
	}
	return word.String()
}

// parseChangeWord reads what follows changeWord.
func parseChangeWord(word string) (c Change, ok bool) {
	written, prices, _ := strings.Cut(word, ";")
	if c.At, ok = parseChangeTime(written); !ok {
		return c, false
	}
	for text := range strings.SplitSeq(prices, ";") {
		name, isRemoved := strings.CutPrefix(text, "-")
		if isRemoved {
			text = name + "=0"
		}
		switch p, isPrice := parseWord(text); {
		case !isPrice:
			return c, false
		case isRemoved:
			c.Removed = append(c.Removed, p.Field)
		default:
			c.Prices = append(c.Prices, p)
		}
	}
	return c, true
}
