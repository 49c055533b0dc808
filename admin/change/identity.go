package change

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Budget is the identity of a budget: whose it is, what it counts, and over which periods.
type Budget struct {
	Entity, Subject, Capability string
	Cadence                     client.Cadence
	Models, Scope               []string
}

// BudgetOf returns the identity of a budget in any of the API's forms, spelled as the server stores it.
func BudgetOf(o Object) Budget {
	b := Budget{
		Entity: Text(o["entity"]), Subject: schema.FoldedSubject(Text(o["subject"])), Capability: Text(o["capability"]),
		Models: schema.NewModels(Texts(o["models"])), Scope: slices.Compact(sorting.Collect(slices.Values(Texts(o["scope"])))),
	}
	_ = json.Unmarshal(Encode(o["cadence"]), &b.Cadence) // the write refuses a wrong one
	return b
}

// Name spells the identity as commands do: usd/month@claude-* (Europe/Berlin) of web. Equal names are one budget.
func (b Budget) Name() string {
	name := b.Capability + "/" + b.Cadence.Period()
	if len(b.Models) > 0 {
		name += "@" + strings.Join(b.Models, ",")
	}
	if zone := b.zone(); zone != "UTC" {
		name += " (" + zone + ")"
	}
	if anchor := b.Cadence.Anchor; anchor != nil {
		name += " from " + anchor.In(Location(b.zone())).Format(time.RFC3339)
	}
	if b.Entity != "" {
		name += " of " + b.Entity
	}
	if b.Subject != "" {
		name += " for " + b.Subject
	}
	if len(b.Scope) > 0 {
		name += " with " + strings.Join(b.Scope, ",")
	}
	return name
}

var zoneInName = regexp.MustCompile(` \([^)]*\)`)

// withoutZone takes the time zone out of a path that has a budget's Name.
func withoutZone(path string) string { return zoneInName.ReplaceAllString(path, "") }

// Kind is Name without the time zone and the anchor, which a write may leave out.
func (b Budget) Kind() string {
	b.Cadence.Timezone, b.Cadence.Anchor = "", nil
	return b.Name()
}

func (b Budget) zone() string {
	if b.Cadence.Every == string(schema.EveryNever) { // a write ignores its zone
		return "UTC"
	}
	return cmp.Or(b.Cadence.Timezone, "UTC")
}

// Location returns a time zone by its name. For a wrong one it is UTC, and the write says what is wrong.
func Location(name string) *time.Location {
	if zone, err := period.Location(cmp.Or(name, "UTC")); err == nil {
		return zone
	}
	return time.UTC
}

// MeantCadence returns the index of the stored cadence that a write means, or -1. All are of budgets of one Kind.
//
// A budget in another time zone, or with another anchor, is another budget, and the first still
// applies. So what a write leaves out is taken from the budget that it changes. The budget that the write would create
// in UTC comes first, because releases up to 0.5.0 created that one for the same words. But
// where an account aligns its budgets to a zone, the same words create one in that zone. aligned is empty otherwise.
//
// anchorIn returns the write's anchor if it is a date, which begins at another time in each zone. It may be nil.
func MeantCadence(want client.Cadence, stored []client.Cadence, aligned string, anchorIn func(zone string) *time.Time) int {
	if want.Timezone == "" && aligned != "" {
		inZone := want
		inZone.Timezone = aligned
		if i := MeantCadence(inZone, stored, "", anchorIn); i >= 0 {
			return i
		}
	}
	if anchorIn == nil {
		anchorIn = func(string) *time.Time { return want.Anchor }
	}
	sameZone := func(c client.Cadence) bool { return cmp.Or(c.Timezone, "UTC") == cmp.Or(want.Timezone, "UTC") }
	if i := slices.IndexFunc(stored, func(c client.Cadence) bool { return sameZone(c) && sameTime(c.Anchor, want.Anchor) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(stored, func(c client.Cadence) bool {
		zoneFits := want.Timezone == "" || sameZone(c)
		anchorFits := want.Anchor == nil || sameTime(c.Anchor, anchorIn(c.Timezone))
		return zoneFits && anchorFits
	})
}

func sameTime(a, b *time.Time) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.UnixMilli() == b.UnixMilli()
}

// IsBudget reports whether the setting is a budget, or a list of them.
func (s *Setting) IsBudget() bool {
	cadence := s.Field("cadence")
	return cadence != nil && cadence.Identifies
}

// NameOf returns the identity of an object of the setting: usd/month, requests/minute per member, or an id. It is empty
// if the object lacks the first part of it.
func (s *Setting) NameOf(o Object) (name string) {
	if s.IsBudget() && Text(o["capability"]) != "" {
		return BudgetOf(o).Name()
	}
	for _, f := range s.Fields {
		before, unnamed, _ := strings.Cut(f.Tag("identity"), "|")
		switch value := Text(o[f.Name]); {
		case !f.Identifies:
		case value == "" && name == "":
			return ""
		case value != "" && value != unnamed:
			name += before + value
		}
	}
	return name
}

// isInName reports whether the name of the object that has the setting says all of its value.
func (s *Setting) isInName() bool { return s.Identifies && !strings.Contains(s.Tag("identity"), "|") }

// Meant returns the index of the stored object that a write's object changes, or -1.
func (s *Setting) Meant(stored []Object, given Object) int {
	name := s.NameOf(given)
	if !s.IsBudget() {
		return slices.IndexFunc(stored, func(o Object) bool { return s.NameOf(o) == name })
	}
	var indexes []int
	var cadences []client.Cadence
	want := BudgetOf(given)
	want.Cadence = want.comparableCadence()
	for i, o := range stored {
		if b := BudgetOf(o); b.Kind() == want.Kind() {
			indexes, cadences = append(indexes, i), append(cadences, b.comparableCadence())
		}
	}
	if i := MeantCadence(want.Cadence, cadences, "", nil); i >= 0 {
		return indexes[i]
	}
	return -1
}

// comparableCadence returns the cadence without a zone that a write ignores.
func (b Budget) comparableCadence() client.Cadence {
	if b.Cadence.Every == string(schema.EveryNever) {
		b.Cadence.Timezone = ""
	}
	return b.Cadence
}
