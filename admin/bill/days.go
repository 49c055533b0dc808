package bill

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// Calendar knows the days of a bill.
type Calendar struct {
	// Day returns the day that contains a moment, [start, end) in Unix milliseconds. Each day
	// begins where the one before ends.
	Day func(at int64) (start, end int64)
	// Zone is the time zone whose days these are.
	Zone *time.Location
}

// Label writes the date of the day that begins at start.
func (c *Calendar) Label(start int64) string {
	_, end := c.Day(start)
	return time.UnixMilli(start + (end-start)/2).In(c.Zone).Format(time.DateOnly)
}

// Date returns the day that has the date of t.
func (c *Calendar) Date(t time.Time) (start int64) {
	y, m, d := t.Date()
	start, _ = c.Day(time.Date(y, m, d, 12, 0, 0, 0, c.Zone).UnixMilli())
	return start
}

// The years in which dates may lie. In a bill with another year, the columns are mixed up.
const firstYear, lastYear = 2000, 2200

var (
	// dated splits a moment into its date and its time of day.
	dated = regexp.MustCompile(`^(.+?)(?:(?:T|,? +)(\d{1,2}:\d\d.*))?$`)
	// yearLast matches 11/3/2026, whose order may be either.
	yearLast = regexp.MustCompile(`^(\d{1,2})([-/.]) ?(\d{1,2})[-/.] ?(\d{4}|\d\d)\b`)

	dateLayouts = []string{"2006-1-2", "2006/1/2", "2006.1.2", "20060102", "2006年1月2日", "2.1.2006", "2. 1. 2006",
		"2 Jan 2006", "2 January 2006", "2-Jan-2006", "2-Jan-06", "Jan 2, 2006", "January 2, 2006", "Jan 2 2006", "Mon, 2 Jan 2006", "Monday, January 2, 2006"}
	clockLayouts = []string{"15:04:05Z07:00", "15:04:05", "15:04Z07:00", "15:04", "15:04:05Z0700", "15:04:05Z07", "15:04:05 Z07:00", "15:04:05 Z0700", "3:04:05 PM", "3:04 PM"}
	utcByName    = strings.NewReplacer(" UTC", "Z", " GMT", "Z", "\u202f", " ")

	errDate = message.New("A date is needed here, such as 2026-01-31. If the file writes dates another way, set the date format, such as DD.MM.YYYY.")
)

// when reads a date or a moment. A date is the start of its day. A moment without a zone is in the
// provider's zone. If layout is not empty, dates must have that form.
func (c *Calendar) when(s, layout string) (at int64, err error) {
	t, moment, err := c.parse(s, layout)
	switch y := t.Year(); {
	case err != nil:
		return 0, err
	case y < firstYear || y > lastYear:
		return 0, message.New("This date was read as being in the year %d, which cannot be right. Check the date column and the date format.", y)
	case moment:
		return t.UnixMilli(), nil
	}
	return c.Date(t), nil
}

func (c *Calendar) parse(s, layout string) (t time.Time, moment bool, err error) {
	if layout == "" && isISO(s) { // most dates, and without a regular expression
		if len(s) == len(time.DateOnly) {
			if t, err = time.Parse(time.DateOnly, s); err == nil {
				return t, false, nil
			}
		} else if t, err = time.ParseInLocation(time.RFC3339, s, c.Zone); err == nil {
			return t, true, nil
		}
	}
	if n, err := strconv.ParseInt(strings.TrimSuffix(s, ".0"), 10, 64); err == nil && layout == "" && n >= 1e8 {
		if n < 1e11 {
			return time.Unix(n, 0), true, nil
		}
		return time.UnixMilli(n), true, nil
	}
	parts := dated.FindStringSubmatch(s)
	if parts == nil {
		return t, false, errDate
	}
	layouts, wrong := dateLayouts, errDate
	if layout != "" {
		layouts, wrong = []string{layout}, message.New("This date is not in the expected format. Write all dates in the file the same way, and check that any date format you set matches them.")
	}
	if t, err = c.first(layouts, "", parts[1]); err == nil && parts[2] != "" {
		t, err = c.first(clockLayouts, time.DateOnly+" ", t.Format(time.DateOnly)+" "+utcByName.Replace(strings.ToUpper(parts[2])))
	}
	if err != nil {
		return t, false, wrong
	}
	return t, parts[2] != "", nil
}

// isISO reports whether s begins as 2026-01-31 does.
func isISO(s string) bool { return len(s) >= len(time.DateOnly) && s[4] == '-' && s[7] == '-' }

// first parses s with the first layout that fits. A date alone is read in UTC, where every day has
// a midnight.
func (c *Calendar) first(layouts []string, prefix, s string) (t time.Time, err error) {
	zone := c.Zone
	if prefix == "" {
		zone = time.UTC
	}
	for _, l := range layouts {
		if t, err = time.ParseInLocation(prefix+l, s, zone); err == nil {
			break
		}
	}
	return t, err
}

// dateOrder is whether a file writes 3 November as 11/3/2026 or as 3/11/2026.
type dateOrder int

const (
	unknownOrder dateOrder = iota
	monthFirst
	dayFirst
)

// learn takes the order from the first date with a day after the 12th.
func (o *dateOrder) learn(date string) {
	if *o != unknownOrder || isISO(date) {
		return
	}
	parts := yearLast.FindStringSubmatch(date)
	switch {
	case parts == nil:
	case len(parts[1]) == 2 && parts[1] > "12":
		*o = dayFirst
	case len(parts[3]) == 2 && parts[3] > "12":
		*o = monthFirst
	}
}

// usualOrder decides whether a provider's own order, month first, may settle dates that could be read either way. The provider
// writes slashes. Other separators, or dates that lie closer together when read day first, show that a spreadsheet has rewritten them.
type usualOrder struct {
	monthFirst, dayFirst dateSpan
	applied              string // the first date that it has settled
}

// dateSpan has the earliest and the latest of some dates, in days of years whose months all have 31.
type dateSpan struct{ first, last int }

func (s *dateSpan) add(year, month, day int) {
	n := (year*12+month)*31 + day
	s.first, s.last = min(cmp.Or(s.first, n), n), max(s.last, n)
}

func (u *usualOrder) learn(date string) {
	if isISO(date) {
		return
	}
	if parts := yearLast.FindStringSubmatch(date); parts != nil {
		number := func(i int) int { n, _ := strconv.Atoi(parts[i]); return n } // they are a few digits
		u.monthFirst.add(number(4), number(1), number(3))
		u.dayFirst.add(number(4), number(3), number(1))
	}
}

func (u *usualOrder) settles(separator string) bool {
	looksDayFirst := u.dayFirst.last-u.dayFirst.first < u.monthFirst.last-u.monthFirst.first
	return separator == "/" && !looksDayFirst
}

// lastDate remembers a date, since the next row mostly has it, too.
type lastDate struct {
	text string
	at   int64
}

// when reads a date or moment of the file.
func (r *reader) when(s string) (at int64, err error) {
	if s == r.last.text && s != "" {
		return r.last.at, nil
	}
	text, layout := s, r.o.Layout
	if serial, ok := r.serial(s); ok {
		text, layout = serial, ""
	} else if parts := yearLast.FindStringSubmatch(s); layout == "" && parts != nil {
		switch sep := parts[2]; {
		case len(parts[4]) == 2 && r.short.layout != "":
			layout = r.short.layout
		case len(parts[4]) == 2:
			return 0, message.New("This date's year has two digits, so it is unclear which part is the day, the month or the year. Set the date format, such as MM/DD/YY or DD.MM.YY.")
		case r.order == monthFirst:
			layout = "1" + sep + "2" + sep + "2006"
		case sep == ".": // the day is first wherever dates have points
		case r.order == dayFirst:
			layout = "2" + sep + "1" + sep + "2006"
		case r.m.monthFirst && r.usual.settles(sep):
			layout, r.usual.applied = "1/2/2006", cmp.Or(r.usual.applied, parts[0])
		default:
			return 0, message.New("It is unclear whether the month or the day comes first. Set the date format to MM%[1]sDD%[1]sYYYY or DD%[1]sMM%[1]sYYYY.", sep)
		}
	}
	if at, err = r.o.Days.when(text, layout); err == nil {
		r.last = lastDate{s, at}
	}
	return at, err
}

// serial spells out a workbook's date, which is a number of days.
func (r *reader) serial(s string) (string, bool) {
	if r.epoch == 0 {
		return "", false
	}
	days, err := strconv.ParseFloat(s, 64)
	if err != nil || !(days > 0 && days < 200_000) {
		return "", false
	}
	zero := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC) // 1900 is counted as a leap year
	if r.epoch == 1904 {
		zero = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	t := time.UnixMilli(zero.UnixMilli() + int64(math.Round(days*86_400_000))).UTC()
	if days == math.Trunc(days) {
		return t.Format(time.DateOnly), true
	}
	return t.Format(time.DateTime), true
}

var dateForm = regexp.MustCompile(`^(YYYY|YY|MM?|DD?)([-./ ]*)(YYYY|YY|MM?|DD?)([-./ ]*)(YYYY|YY|MM?|DD?)([-./ ]*)$`)

// DateLayout converts "DD.MM.YYYY" to a layout of package time. Between separators, days and months
// may lack their leading zero.
func DateLayout(form string) (string, error) {
	upper := strings.ToUpper(form)
	parts := dateForm.FindStringSubmatch(upper)
	if parts == nil || !strings.Contains(upper, "Y") || !strings.Contains(upper, "M") || !strings.Contains(upper, "D") {
		return "", message.New("%q is not a date format. Write YYYY, MM and DD once each, separated by dots, slashes or hyphens, such as DD.MM.YYYY.", form)
	}
	month, day := "1", "2"
	if parts[2] == "" || parts[4] == "" {
		month, day = "01", "02"
	}
	return strings.NewReplacer("YYYY", "2006", "YY", "06", "MM", month, "M", month, "DD", day, "D", day).Replace(upper), nil
}
