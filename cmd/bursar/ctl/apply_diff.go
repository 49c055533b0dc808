package ctl

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
)

// fieldChange is a field that a file would change. An empty value is the field's default.
type fieldChange struct {
	Field string `json:"field"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// differences compares two flattened objects. A field below one of stays may be missing in after.
func differences(before, after map[string]string, stays []string) []fieldChange {
	changes := []fieldChange{}
	names := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if _, given := after[name]; !given && isLeftAlone(name, after, stays) {
			continue
		}
		if before[name] != after[name] {
			changes = append(changes, fieldChange{name, before[name], after[name]})
		}
	}
	return changes
}

// isLeftAlone reports whether a write keeps a field that it omits. Of a list of budgets, it keeps those that it
// does not name at all.
func isLeftAlone(field string, after map[string]string, stays []string) bool {
	whole, _, _ := strings.Cut(field, ".")
	if end := strings.LastIndexByte(field, ']'); end >= 0 {
		whole = field[:end+1]
	}
	for name := range after {
		if strings.HasPrefix(name, whole+".") {
			return false
		}
	}
	top, _, _ := strings.Cut(whole, "[")
	return slices.Contains(stays, "*") || slices.Contains(stays, top)
}

// nameOf returns what identifies an object among those of its kind, or "" if only its path does.
func nameOf(object any) string {
	switch x := object.(type) {
	case *client.EntityType:
		return x.ID
	case *client.Capability:
		return x.ID
	case *client.Entity:
		return x.ID
	case *client.Key:
		return x.Name + " of " + x.Entity
	case *client.Assignment:
		name := budgetName(x.Capability, x.Cadence, x.Models) + " of " + x.Entity
		if x.Subject != "" {
			name += " for " + x.Subject
		}
		if len(x.Scope) > 0 {
			name += " with " + strings.Join(slices.Sorted(slices.Values(x.Scope)), ",")
		}
		return name
	}
	return ""
}

func budgetName(capability string, c client.Cadence, models []string) string {
	name := capability + "/" + c.Period()
	if len(models) > 0 {
		name += "@" + strings.ToLower(strings.Join(slices.Sorted(slices.Values(models)), ","))
	}
	if c.Timezone != "" && c.Timezone != "UTC" && c.Every != "never" {
		name += " (" + c.Timezone + ")"
	}
	if c.Anchor != nil {
		name += " from " + at(c.Anchor)
	}
	return name
}

// flattener writes an object of the API as texts by the path of each field. It leaves out what cannot be
// written or read, and what has its default, so that a file and the cluster say the same in the same way.
type flattener struct {
	account   string
	amounts   func(capability string, n int64) string
	fields    map[string]string
	hasSecret bool
}

// fieldDefaults are the values that the cluster gives a field which a write omits.
var fieldDefaults = map[string][]string{"enforcement": {"hard"}, "mode": {"cap", "enforce"}, "timezone": {"UTC"}}

// pathDefaults is fieldDefaults for the fields of invoice settings, whose names mean something else elsewhere.
var pathDefaults = map[string]string{"capability": "usd", "currency": "USD", "close_lag_hours": "24", "layout.depth": "1"}

// publicCostAPIs are the defaults of a cost report's base_url.
var publicCostAPIs = []string{"https://api.openai.com/v1", "https://api.anthropic.com"}

// identifying are the fields that nameOf and budgetName have already said.
var identifying = []string{"id", "capability", "cadence", "models", "entity", "subject", "scope"}

func (f *flattener) flatten(object any) map[string]string {
	f.fields = map[string]string{}
	f.value("", reflect.ValueOf(object), "")
	return f.fields
}

// value adds a value. capability is that of the budget which it belongs to.
func (f *flattener) value(path string, v reflect.Value, capability string) {
	name := path[strings.LastIndexByte(path, '.')+1:]
	given := v.Kind() == reflect.Pointer && !v.IsNil() // so its zero means something
	for (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) && !v.IsNil() {
		v = v.Elem()
	}
	switch {
	case capability != "" && (name == "limit" || name == "max" || (name == "burst" || name == "low_balance") && !v.IsZero()):
		if f.fields[path] = unlimited; v.CanInt() {
			f.fields[path] = f.amounts(capability, v.Int())
		}
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface:
	case v.Type() == reflect.TypeFor[time.Time]():
		f.fields[path] = at(new(v.Interface().(time.Time)))
	case v.Kind() == reflect.Struct:
		f.object(path, v, capability)
	case path == "prices": // of tools, where 0 is a price
		for tool, price := range v.Interface().(map[string]int64) {
			f.fields[joinPath(path, tool)] = "$" + client.Dollars(price)
		}
	case v.Kind() == reflect.Map:
		for _, key := range v.MapKeys() {
			f.value(joinPath(path, key.String()), v.MapIndex(key), "")
		}
	case v.Kind() == reflect.Slice:
		f.list(path, v)
	case !v.IsZero() || given:
		text := fmt.Sprint(v.Interface())
		if path == "base_url" {
			text = strings.TrimRight(text, "/")
		}
		if !isDefault(path, text, f.account) {
			f.fields[path] = text
		}
	}
}

// isDefault reports whether a field of an account's object has the value that it gets if a write omits it.
func isDefault(path, text, account string) bool {
	name := path[strings.LastIndexByte(path, '.')+1:]
	return slices.Contains(fieldDefaults[name], text) || text == pathDefaults[path] || text == account && (name == "parent" || name == "under")
}

func (f *flattener) object(path string, v reflect.Value, capability string) {
	if c := v.FieldByName("Capability"); c.IsValid() {
		capability = c.String()
	}
	isBudget := v.Type() == reflect.TypeFor[client.Assignment]() || v.Type() == reflect.TypeFor[client.Budget]()
	for field, value := range v.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case field.Tag.Get("writeOnly") == "true":
			f.hasSecret = f.hasSecret || !value.IsZero()
		case field.Tag.Get("readOnly") == "true", name == "-", name == "id" && path == "", isBudget && slices.Contains(identifying, name), !field.IsExported():
		case name == "burst" && value.Equal(v.FieldByName("Limit")): // its default
		case name == "on_hangup" && value.String() == (&gateway.Provider{Kind: v.FieldByName("Kind").String()}).Hangup():
		case name == "base_url" && v.Type() == reflect.TypeFor[client.CostReport]() && slices.Contains(publicCostAPIs, value.String()):
		case field.Anonymous:
			f.value(path, value, capability)
		default:
			f.value(joinPath(path, name), value, capability)
		}
	}
}

// list adds objects one by one, and plain values as a set.
func (f *flattener) list(path string, v reflect.Value) {
	var texts []string
	for i := range v.Len() {
		switch item := v.Index(i); {
		case item.Type() == reflect.TypeFor[client.Budget]():
			b := item.Interface().(client.Budget)
			f.value(path+"["+budgetName(b.Capability, b.Cadence, b.Models)+"]", item, "")
		case item.Kind() == reflect.Struct || item.Kind() == reflect.Map:
			f.value(fmt.Sprintf("%s[%d]", path, i), item, "")
		default:
			texts = append(texts, fmt.Sprint(item.Interface()))
		}
	}
	if len(texts) > 0 {
		f.fields[path] = setText(texts)
	}
}

// setText writes values without regard to their order. It is empty if there are none.
func setText(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return "[" + strings.Join(slices.Compact(slices.Sorted(slices.Values(texts))), ", ") + "]"
}

func joinPath(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }
