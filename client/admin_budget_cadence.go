package client

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// Cadence says when a budget starts anew. On the wire it is an object, or a plain string for a
// cadence without a time zone.
type Cadence struct {
	Every    string     `json:"every" enum:"minute,hour,day,week,month,quarter,year,never"`
	Count    int        `json:"count,omitempty" minimum:"1" maximum:"1000" doc:"a period is so many of every, such as 5 hours; default 1"`
	Timezone string     `json:"timezone,omitempty" doc:"IANA name. A budget's default is the zone of the budget that it changes, or else the account's"`
	Anchor   *time.Time `json:"anchor,omitempty" doc:"a moment at which a period starts; default: calendar boundaries"`
}

// UnmarshalJSON accepts the object and the bare string.
func (c *Cadence) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '"' {
		*c = Cadence{}
		return json.Unmarshal(data, &c.Every)
	}
	type object Cadence
	return json.Unmarshal(data, (*object)(c))
}

// periodSuffixes are the units of periods as they follow a count.
var periodSuffixes = map[string]string{"minute": "m", "hour": "h", "day": "d", "week": "w", "month": "mo", "quarter": "q", "year": "y"}

// ParseCadence reads a period as commands take it: a word such as month, or a count with a unit such as 15m, 5h, 3d, 2w,
// 6mo, 2q or 2y. Any other text becomes Every, which the API refuses with the reason.
func ParseCadence(text string) Cadence {
	suffix := strings.TrimLeft(text, "0123456789")
	count, err := strconv.Atoi(strings.TrimSuffix(text, suffix))
	for every, known := range periodSuffixes {
		switch {
		case known != suffix || err != nil || count == 0:
		case count == 1:
			return Cadence{Every: every}
		default:
			return Cadence{Every: every, Count: count}
		}
	}
	return Cadence{Every: text}
}

// Period returns the length of the cadence's periods as ParseCadence reads it, such as month or 5h.
func (c Cadence) Period() string {
	if suffix := periodSuffixes[c.Every]; c.Count > 1 && suffix != "" {
		return strconv.Itoa(c.Count) + suffix
	}
	return c.Every
}
