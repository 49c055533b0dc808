package change

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Scope is what a resource does not say of itself. The zero value is ready.
type Scope struct {
	Account    string
	Zone       *time.Location              // of the account; nil: UTC
	Capability string                      // of amounts in a resource that names none, such as a credit grant
	Decimals   func(capability string) int // nil: amounts have none
	NameOf     func(id string) string      // what people call an entity or a key; nil: its id

	// Numbered has the objects of all lists but those of budgets compared by their position, as dry runs print them.
	Numbered bool
}

// Field is one value of a resource.
type Field struct {
	Setting    *Setting
	Of         *Setting // that has it
	Label      string   // such as limit of the daily budget
	Item       string   // the path of the item that has it, such as budgets[usd/day]; may be empty
	Capability string   // of which it is an amount; empty: it is none

	Value     any  // nil: the resource lacks it
	Unlimited bool // it is an amount, and null
	IsDefault bool // it has what leaving it out gives it

	itemWords string
	unset     string
}

// exists reports whether the field differs from one that is left out.
func (f Field) exists() bool {
	hasValue := f.Value != nil && f.Setting.Says(f.Value)
	return hasValue || f.Unlimited
}

// Difference is a field that two resources do not have alike. A side that lacks it has no Value.
type Difference struct {
	Path     string // such as models.block or budgets[usd/month].limit
	From, To Field
}

// OnlyDefault reports whether the difference is between leaving a field out and giving it its default.
func (d Difference) OnlyDefault() bool { return d.From.IsDefault && d.To.IsDefault }

// Diff compares two resources, either of which may be nil. The result is in the order of the paths.
func (c Scope) Diff(s *Setting, before, after Object) []Difference {
	return differences(c.fields(s, before), c.fields(s, after))
}

// HasValues reports whether a resource has anything but what leaving each field out gives it.
func (s *Setting) HasValues(resource Object) bool {
	return slices.ContainsFunc(Scope{}.Diff(s, nil, resource), func(d Difference) bool { return !d.OnlyDefault() })
}

func differences(from, to map[string]Field) (all []Difference) {
	for _, path := range unionOfKeys(from, to) {
		a, b := from[path], to[path]
		same := a.Unlimited == b.Unlimited && reflect.DeepEqual(a.Value, b.Value)
		bothMissing := !a.exists() && !b.exists()
		if same || bothMissing {
			continue
		}
		if a.Setting == nil {
			a = b.missing()
		} else if b.Setting == nil {
			b = a.missing()
		}
		all = append(all, Difference{path, a, b})
	}
	return all
}

func (f Field) missing() Field {
	f.Value, f.Unlimited, f.IsDefault, f.unset = nil, false, true, ""
	return f
}

func unionOfKeys[T any](a, b map[string]T) []string {
	return slices.Compact(sorting.Collect(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
}

// fields returns a resource's fields by their paths.
func (c Scope) fields(s *Setting, resource Object) map[string]Field {
	w := walker{c, map[string]Field{}}
	if resource != nil {
		w.object("", s, resource, Field{Capability: c.Capability})
	}
	return w.all
}

type walker struct {
	Scope
	all map[string]Field
}

// object adds the fields of an object. around has what they take from it.
func (w walker) object(path string, s *Setting, o Object, around Field) {
	if s.Field("capability") != nil || len(s.Fields) == 0 {
		around.Capability = cmp.Or(Text(o["capability"]), around.Capability)
	}
	names := slices.Collect(maps.Keys(o))
	for _, f := range s.Fields {
		if _, given := o[f.Name]; !given && f.Tag("unset") != "" { // so that its default can be named
			names = append(names, f.Name)
		}
	}
	for _, name := range names {
		declared := s.fieldOf(name, o[name])
		byPosition := w.Numbered && s.Shape == Items && !s.IsBudget()
		isInPath := declared.isInName() && !byPosition
		isStored := declared.Tag("stored") != "no"
		if declared.Secret || isInPath || !isStored {
			continue
		}
		f := around
		f.Setting, f.Of, f.Label = declared, s, declared.label(around.Label)
		f.Value, f.Unlimited, f.unset = o[name], declared.IsUnlimited(o), declared.unset(o, w.Account)
		w.value(strings.TrimPrefix(path+"."+name, "."), f)
	}
}

func (w walker) value(path string, f Field) {
	s := f.Setting
	inner, isObject := f.Value.(Object)
	items := Objects(f.Value)
	switch {
	case isObject && s.Shape == Map && s.Type.Elem().Kind() != reflect.Interface:
		for key, value := range inner {
			entry := f
			entry.Value, entry.Label = value, f.Label+" "+key
			w.add(path+"."+key, entry, key)
		}
	case isObject:
		w.object(path, s, inner, f)
	case len(items) > 0 && w.Numbered && !s.IsBudget():
		for i, item := range items {
			w.object(fmt.Sprintf("%s[%d]", path, i), s, item, f)
		}
	case len(items) > 0 && s.Shape == Items:
		named := map[string]bool{}
		for _, item := range items {
			name := s.NameOf(item)
			for named[name] { // stored twins that a write cannot tell apart
				name += "'"
			}
			named[name] = true
			f.Item, f.Label, f.itemWords = path+"["+name+"]", "", w.itemWords(s, item)
			w.object(f.Item, s, item, f)
		}
	default:
		w.add(path, f, "")
	}
}

// add adds a field that has no others in it. key is its key, if it is an entry of a map.
func (w walker) add(path string, f Field, key string) {
	f.Capability = f.Setting.CapabilityOf(f.Capability, key)
	if isEmpty(f.Value) {
		f.Value = nil
	}
	hasDefaultValue := f.unset != "" && plain(f.Value) == f.unset
	f.IsDefault = hasDefaultValue || !f.exists()
	if f.itemWords != "" {
		f.Label += " of the " + f.itemWords
	}
	w.all[path] = f
}

// LossKind says what a Loss is of.
type LossKind int

// The kinds of losses.
const (
	LostValue   LossKind = iota // a value that the write has left out
	LostEntry                   // an entry of a map
	LostMembers                 // some of what a list had
	LostItem                    // a whole budget or rate limit; the Difference is that of its limit
)

// Loss is something that a resource had, and that a write takes away.
type Loss struct {
	Difference
	Kind    LossKind
	Members []any // of LostMembers
	Omitted bool  // the write gives the field no value
}

// Losses returns what a write with the body given takes from a resource. A value that it replaces by name is no loss.
func (c Scope) Losses(s *Setting, before, after, given Object) (all []Loss) {
	was, is, sent := c.fields(s, before), c.fields(s, after), c.fields(s, given)
	stays := map[string]bool{"": true}
	for _, f := range is {
		stays[f.Item] = true
	}
	rezoned := map[string]bool{} // the paths, without their zones, of what is new
	for path, f := range is {
		if _, existed := was[path]; !existed && f.Item != "" && !f.IsDefault {
			rezoned[withoutZone(path)] = true
		}
	}
	isSent := map[string]bool{} // without zones, because a budget that names none gets the account's
	for path, f := range sent {
		isSent[withoutZone(path)] = isSent[withoutZone(path)] || f.exists()
	}
	for _, d := range differences(was, is) {
		loss := Loss{Difference: d, Omitted: !isSent[withoutZone(d.Path)]}
		switch setting := d.From.Setting; {
		case d.From.IsDefault, isLostWithObject(d, all, after):
			continue
		case !stays[d.From.Item] && rezoned[withoutZone(d.From.Item)+".limit"]: // the budget stays, in another zone
			if rezoned[withoutZone(d.Path)] {
				continue
			}
		case !stays[d.From.Item]:
			if loss.Kind = LostItem; d.Path != d.From.Item+".limit" {
				continue
			}
		case setting.Shape == List:
			if loss.Kind, loss.Members = LostMembers, without(d.From.Value, d.To.Value); len(loss.Members) == 0 {
				continue
			}
		case setting.Shape == Map && !d.To.exists():
			loss.Kind = LostEntry
		case !loss.Omitted, setting.Tag("empty") == "meant":
			continue
		}
		all = append(all, loss)
	}
	return all
}

// isLostWithObject reports whether a field went with an object that edits replace whole, and the latest loss is already
// of that object. The object's first field then speaks for the others.
func isLostWithObject(d Difference, earlier []Loss, after Object) bool {
	object := d.From.Of
	if len(earlier) == 0 || object.Tag("merge") != "whole" {
		return false
	}
	return earlier[len(earlier)-1].From.Of == object && after[object.Name] == nil
}
