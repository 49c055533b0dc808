package preview

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
)

// object is a JSON object whose numbers keep their digits.
type object = map[string]any

// decodeObject returns an empty object for anything else.
func decodeObject(data []byte) (o object) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&o) != nil || o == nil {
		return object{}
	}
	return o
}

func encode(value any) json.RawMessage {
	data, _ := json.Marshal(value) // it was JSON
	return data
}

func text(value any) string {
	s, _ := value.(string)
	return s
}

func listOf[T any](value any) (all []T) {
	list, _ := value.([]any)
	for _, item := range list {
		if x, ok := item.(T); ok {
			all = append(all, x)
		}
	}
	return all
}

func objects(value any) []object { return listOf[object](value) }
func texts(value any) []string   { return listOf[string](value) }

// isEmpty reports whether a value is what a client sends for a field that it does not set.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case object:
		return len(value) == 0
	}
	return value == nil || value == "" || value == false || value == json.Number("0")
}

// at returns the value at a path such as models.block, or nil.
func at(o object, path string) any {
	name, rest, nested := strings.Cut(path, ".")
	if inner, _ := o[name].(object); nested {
		return at(inner, rest)
	}
	return o[name]
}

// measureOf returns the identity of a budget, in whichever of the API's forms it is.
func measureOf(o object) *fsm.Assignment {
	var cadence client.Cadence
	_ = json.Unmarshal(encode(o["cadence"]), &cadence) // the write refuses a wrong one
	if cadence.Every == string(fsm.EveryNever) {
		cadence.Timezone = "" // a write ignores it
	}
	return &fsm.Assignment{
		Entity: text(o["entity"]), Subject: fsm.NormalSubject(text(o["subject"])), Capability: text(o["capability"]), Cadence: api.DomainCadence(cadence),
		Models: fsm.NewModels(texts(o["models"])), Scope: slices.Compact(slices.Sorted(slices.Values(texts(o["scope"])))),
	}
}

// measureName names what a budget counts, without its time zone and anchor: usd/month@claude-*.
func measureName(a *fsm.Assignment) string {
	name := a.Capability + "/" + wire.Cadence(a.Cadence).Period()
	if len(a.Models) > 0 {
		name += "@" + strings.Join(a.Models, ",")
	}
	return name
}

// budgetName names a budget by all that identifies it: usd/month (Europe/Berlin) of web.
func budgetName(a *fsm.Assignment) string {
	name := measureName(a)
	if zone := wire.Cadence(a.Cadence).Timezone; zone != "UTC" {
		name += " (" + zone + ")"
	}
	if a.Cadence.Anchored {
		name += " from " + api.Moment(a.Cadence.Anchor).In(location(a.Cadence.Timezone)).Format(time.RFC3339)
	}
	if a.Entity != "" {
		name += " of " + a.Entity
	}
	if a.Subject != "" {
		name += " for " + a.Subject
	}
	if len(a.Scope) > 0 {
		name += " with " + strings.Join(a.Scope, ",")
	}
	return name
}

// itemName names a budget or a rate limit in a list. Other items have no identity, so their list is one field.
func itemName(item object) string {
	switch {
	case text(item["capability"]) == "":
		return ""
	case item["cadence"] != nil:
		return budgetName(measureOf(item))
	}
	name := text(item["capability"]) + "/" + text(item["every"])
	if per := text(item["per"]); per != "" && per != "key" {
		name += " per " + per
	}
	return name
}

// field is one value of a resource.
type field struct {
	value      any
	capability string // of which it is an amount; empty: it is none
}

// amountFields are the fields of budgets, rate limits and grants that hold amounts.
var amountFields = []string{"limit", "max", "burst", "low_balance", "amount"}

// identifying are the fields of a budget or a rate limit that its name has already said.
var identifying = []string{"capability", "cadence", "models", "entity", "subject", "scope", "every"}

// flatten returns a resource's values by their paths.
func flatten(resource object) map[string]field {
	fields := map[string]field{}
	flattenInto(fields, "", resource, "")
	return fields
}

func flattenInto(fields map[string]field, path string, o object, capability string) {
	_, limits := o["limit"]
	if limits = limits && !strings.Contains(path, "metadata") && !strings.Contains(path, "params") && text(o["capability"]) != ""; limits {
		capability = text(o["capability"])
	}
	for name, value := range o {
		key := api.JoinPath(path, name)
		inner, isObject := value.(object)
		items := objects(value)
		switch {
		case limits && slices.Contains(identifying, name):
		case isObject:
			flattenInto(fields, key, inner, capability)
		case len(items) > 0 && itemName(items[0]) != "":
			for _, item := range items {
				flattenInto(fields, key+"["+itemName(item)+"]", item, "")
			}
		case path == "prices": // of tools
			fields[key] = field{value, fsm.CapUSD}
		case path == "approval_limits":
			fields[key] = field{value, name}
		case slices.Contains(amountFields, name):
			fields[key] = field{value, capability}
		default:
			fields[key] = field{value: value}
		}
	}
}

// difference is a field that a write changes. A side that lacks the field has the zero field.
type difference struct {
	name     string
	from, to field
}

// differences compares two resources, either of which may be nil. A missing field equals an empty one, but an amount of
// zero is a value, and so is a limit of null.
func differences(before, after object) (all []difference) {
	from, to := flatten(before), flatten(after)
	names := slices.AppendSeq(slices.Collect(maps.Keys(from)), maps.Keys(to))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		a, b := from[name], to[name]
		_, wasList := a.value.([]any)
		_, isList := b.value.([]any)
		// Where a field is missing while it has its default, false and 0 are values: a setting that is off, or a free price.
		unset := func(f field) bool {
			isZero := f.value == false || f.value == json.Number("0")
			return f.capability == "" && isEmpty(f.value) && (!isZero || before == nil || after == nil)
		}
		if unset(a) && unset(b) || reflect.DeepEqual(a, b) {
			continue
		}
		if wasList && b.value == nil {
			b.value = []any{}
		} else if isList && a.value == nil {
			a.value = []any{}
		}
		all = append(all, difference{name, a, b})
	}
	return all
}

// maxShownItems bounds the items of a list that a text names.
const maxShownItems = 10

// some names the first items of a list, and counts the rest.
func some(items []string) string {
	if more := len(items) - maxShownItems; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:maxShownItems], ", "), more)
	}
	return strings.Join(items, ", ")
}

// decimal writes an amount with a number of decimals, without zeros past the second.
func decimal(digits string, decimals int) string {
	if decimals == 0 {
		return digits
	}
	digits = strings.Repeat("0", max(0, decimals+1-len(digits))) + digits
	whole, fraction := digits[:len(digits)-decimals], digits[len(digits)-decimals:]
	return whole + "." + fraction[:max(len(strings.TrimRight(fraction, "0")), min(2, decimals))]
}

// show writes a field for people. It is empty if the field is.
func (p *run) show(f field) string {
	switch value := f.value.(type) {
	case nil:
		if f.capability != "" {
			return "unlimited"
		}
		return ""
	case json.Number:
		return decimal(string(value), p.decimals(f.capability))
	case string:
		if t, err := time.Parse(time.RFC3339, value); err == nil {
			return t.In(p.zone).Format(time.RFC3339)
		}
		return api.Shown(value)
	case []any:
		if len(value) == 0 {
			return ""
		}
		items := make([]string, len(value))
		for i, item := range value {
			items[i] = p.show(field{value: item})
		}
		return "[" + some(items) + "]"
	}
	return api.Shown(string(encode(f.value)))
}
