package price

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// fieldOffPeak is LiteLLM's key for prices by the hour: https://docs.litellm.ai/docs/proxy/off_peak_pricing
//
//	{"input_cost_per_token": 1.5e-07, "windows": [{"hours_utc": ["10:00-00:00"], "weekdays": [1, 2, 3, 4, 5]}]}
//
// An object that says anything else stays a gap.
const fieldOffPeak = "off_peak_pricing"

const (
	dayMinutes  = 24 * 60
	weekMinutes = 7 * dayMinutes
	maxSpans    = 64
)

// OffPeak has the prices that replace a model's own during some hours of each week.
type OffPeak struct {
	Spans  []Span  `msgpack:"s"` // ascending; none touches another
	Prices []Price `msgpack:"p"` // ascending by field
}

// Span is the minutes [From, To) of a week that begins on Monday at 00:00 UTC.
type Span struct {
	From uint16 `msgpack:"f"`
	To   uint16 `msgpack:"t"`
}

// has reports whether a time in Unix milliseconds is off-peak. No time, 0, is not.
func (o *OffPeak) has(at int64) bool {
	const thursday = 3 * dayMinutes // 1 January 1970
	minute := uint16((at/60_000 + thursday) % weekMinutes)
	return at > 0 && slices.ContainsFunc(o.Spans, func(s Span) bool { return s.From <= minute && minute < s.To })
}

func (o *OffPeak) equal(p *OffPeak) bool {
	return o == p || o != nil && p != nil && slices.Equal(o.Spans, p.Spans) && slices.Equal(o.Prices, p.Prices)
}

func (o *OffPeak) valid() bool {
	for i, s := range o.Spans {
		if s.From >= s.To || s.To > weekMinutes || i > 0 && o.Spans[i-1].To >= s.From {
			return false
		}
	}
	for i, p := range o.Prices {
		if !p.Field.valid() || !p.Value.valid() || p.Field.base().multiplier() || i > 0 && o.Prices[i-1].Field >= p.Field {
			return false
		}
	}
	return len(o.Spans) > 0 && len(o.Spans) <= maxSpans && len(o.Prices) > 0 && len(o.Prices) <= maxPrices
}

// atOffPeak returns the entry as it is during its off-peak hours.
func (e *Entry) atOffPeak() *Entry {
	then := *e
	then.OffPeak = nil
	then.Schedule = nil
	then.Prices = Change{Prices: e.OffPeak.Prices}.applyTo(e.Prices)
	return &then
}

func byField(a, b Price) int { return cmp.Compare(a.Field, b.Field) }

func hasField(prices []Price, f Field) bool {
	return slices.ContainsFunc(prices, func(p Price) bool { return p.Field == f })
}

// fixedZones has the minutes east of UTC of the zones in which weekdays may be counted. They have no daylight saving
// time, so every week is the same.
var fixedZones = map[string]int{
	"": 0, "UTC": 0, "Asia/Kolkata": 330, "Asia/Shanghai": 480, "Asia/Hong_Kong": 480, "Asia/Singapore": 480, "Asia/Seoul": 540, "Asia/Tokyo": 540,
}

// window is some hours of some weekdays, as a price map writes them.
type window struct {
	Hours    json.RawMessage `json:"hours_utc"` // "16:30-00:30", or a list of such; equal ends mean the whole day
	Weekdays []int           `json:"weekdays"`  // 1 is Monday; none: all
}

// parseOffPeak reads the value of fieldOffPeak, or returns nil.
func parseOffPeak(text []byte) *OffPeak {
	var object map[string]json.RawMessage
	if json.Unmarshal(text, &object) != nil {
		return nil
	}
	var windows []window
	var zone string
	o := new(OffPeak)
	for _, key := range sorting.Keys(object) {
		var err error
		switch text := object[key]; key {
		case "hours_utc":
			windows = append(windows, window{Hours: text})
		case "weekday_timezone":
			err = json.Unmarshal(text, &zone)
		case "windows":
			var more []window
			d := json.NewDecoder(strings.NewReader(string(text)))
			d.DisallowUnknownFields()
			err = d.Decode(&more)
			windows = append(windows, more...)
		default:
			var p Price
			p.Field, _ = ParseField(key) // an unknown one is not valid
			p.Value, err = ParseDecimal(string(text))
			o.Prices = append(o.Prices, p)
		}
		if err != nil {
			return nil
		}
	}
	east, fixed := fixedZones[zone]
	var week [weekMinutes]bool
	if !fixed || len(windows) > maxSpans || slices.ContainsFunc(windows, func(w window) bool { return !w.mark(&week, east) }) {
		return nil
	}
	for minute := range uint16(weekMinutes) {
		switch {
		case !week[minute]:
		case minute > 0 && week[minute-1]:
			o.Spans[len(o.Spans)-1].To++
		default:
			o.Spans = append(o.Spans, Span{minute, minute + 1})
		}
	}
	if slices.SortFunc(o.Prices, byField); !o.valid() {
		return nil
	}
	return o
}

// mark sets the window's minutes, and reports whether it is well formed. A minute counts under the weekday that it has in the zone.
func (w window) mark(week *[weekMinutes]bool, east int) bool {
	hours := make([]string, 1)
	if json.Unmarshal(w.Hours, &hours[0]) != nil && json.Unmarshal(w.Hours, &hours) != nil || len(hours) > maxSpans {
		return false
	}
	for _, text := range hours {
		begins, ends, _ := strings.Cut(text, "-")
		from, to := minuteOfDay(begins), minuteOfDay(ends)
		if from < 0 || to < 0 {
			return false
		}
		length := cmp.Or((to-from+dayMinutes)%dayMinutes, dayMinutes)
		for day := range 7 {
			for i := range length {
				minute := day*dayMinutes + (from+i)%dayMinutes
				if len(w.Weekdays) == 0 || slices.Contains(w.Weekdays, (minute+east)/dayMinutes%7+1) {
					week[minute] = true
				}
			}
		}
	}
	return !slices.ContainsFunc(w.Weekdays, func(day int) bool { return day < 1 || day > 7 })
}

// minuteOfDay reads "16:30". It returns -1 for anything else.
func minuteOfDay(text string) int {
	h, m, _ := strings.Cut(strings.TrimSpace(text), ":")
	hour, err1 := strconv.ParseUint(h, 10, 8)
	minute, err2 := strconv.ParseUint(m, 10, 8)
	if err1 != nil || err2 != nil || minute > 59 || hour*60+minute > dayMinutes {
		return -1
	}
	return int(hour*60+minute) % dayMinutes
}

// appendJSON appends the value of fieldOffPeak, with the weekdays of UTC.
func (o *OffPeak) appendJSON(b []byte) []byte {
	var windows []window
	for day := range 7 {
		var hours []string
		for _, s := range o.Spans {
			if from, to := max(int(s.From)-day*dayMinutes, 0), min(int(s.To)-day*dayMinutes, dayMinutes); from < to {
				hours = append(hours, fmt.Sprintf("%02d:%02d-%02d:%02d", from/60, from%60, to/60%24, to%60))
			}
		}
		text := appendValue(nil, hours)
		if i := slices.IndexFunc(windows, func(w window) bool { return equal(w.Hours, text) }); i >= 0 {
			windows[i].Weekdays = append(windows[i].Weekdays, day+1)
		} else if hours != nil {
			windows = append(windows, window{text, []int{day + 1}})
		}
	}
	b = append(b, '{')
	for _, p := range o.Prices {
		b = append(p.Value.Append(append(appendValue(b, p.Field.String()), ':')), ',')
	}
	return append(appendValue(append(b, `"windows":`...), windows), '}')
}

// offPeakWord begins the word of the compact form: off-peak:0-60,240-360;in=0.15;out=0.6
const offPeakWord = "off-peak:"

func (o *OffPeak) compactWord() string {
	var spans []string
	for _, s := range o.Spans {
		spans = append(spans, fmt.Sprintf("%d-%d", s.From, s.To))
	}
	var word strings.Builder
	word.WriteString(offPeakWord + strings.Join(spans, ","))
	for _, p := range o.Prices {
		word.WriteString(";" + p.compactWord())
	}
	return word.String()
}

// parseOffPeakWord reads what follows offPeakWord, or returns nil.
func parseOffPeakWord(word string) *OffPeak {
	o := new(OffPeak)
	spans, prices, _ := strings.Cut(word, ";")
	for text := range strings.SplitSeq(spans, ",") {
		var s Span
		if _, err := fmt.Sscanf(text, "%d-%d", &s.From, &s.To); err != nil {
			return nil
		}
		o.Spans = append(o.Spans, s)
	}
	for text := range strings.SplitSeq(prices, ";") {
		p, ok := parseWord(text)
		if !ok {
			return nil
		}
		o.Prices = append(o.Prices, p)
	}
	if !o.valid() {
		return nil
	}
	return o
}
