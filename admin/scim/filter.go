package scim

import (
	"slices"
	"strings"
	"time"
)

// Equality takes apart a filter of the form name eq "text". f may be nil.
func (f *Filter) Equality() (p Path, text string, ok bool) {
	if f == nil || f.op != "eq" || f.path.Sub != "" {
		return p, "", false
	}
	text, ok = f.value.(string)
	return f.path, text, ok
}

// requires is Query.Requires for the paths that are wanted. f may be nil.
func (f *Filter) requires(isWanted func(Path) bool) (text string, ok bool) {
	if f == nil {
		return "", false
	}
	if f.op == "and" {
		for _, term := range f.terms {
			if text, ok := term.requires(isWanted); ok {
				return text, true
			}
		}
	}
	if len(f.terms) > 0 || !isWanted(f.path) {
		return "", false
	}
	if f.op == "pr" { // emails[value eq "…"]
		return f.path.Filter.requires(func(p Path) bool { return strings.EqualFold(p.Name, "value") })
	}
	text, _ = f.value.(string)
	isOfValue := f.path.Sub == "" || strings.EqualFold(f.path.Sub, "value")
	return text, f.op == "eq" && isOfValue && text != ""
}

func (f *Filter) mentions(isWanted func(Path) bool) (n int) {
	if f == nil {
		return 0
	}
	if len(f.terms) == 0 && isWanted(f.path) {
		return 1
	}
	for _, term := range f.terms {
		n += term.mentions(isWanted)
	}
	return n
}

// Selects reports whether the filter of a path chooses one value of a list. Without a filter, a path chooses every value.
func (f *Filter) Selects(value Resource) bool {
	return f == nil || f.matches(value, func(p Path) *Attribute {
		for name, sub := range value {
			if !strings.EqualFold(name, p.Name) {
				continue
			}
			if _, ok := sub.(bool); ok {
				return &Attribute{Name: name, Type: Boolean}
			}
			return &Attribute{Name: name}
		}
		return nil
	})
}

// matches evaluates the filter. A list matches if one of its values does. An attribute that lookup does not
// know has no value.
func (f *Filter) matches(x Resource, lookup func(Path) *Attribute) bool {
	holds := func(term *Filter) bool { return term.matches(x, lookup) }
	switch f.op {
	case "or":
		return slices.ContainsFunc(f.terms, holds)
	case "and":
		return !slices.ContainsFunc(f.terms, func(term *Filter) bool { return !holds(term) })
	case "not":
		return !holds(f.terms[0])
	}
	a, found := f.operands(x, lookup(f.path))
	switch {
	case f.value == nil: // pr, eq null, ne null
		return (len(found) > 0) != (f.op == "eq")
	case len(found) == 0:
		return f.op == "ne"
	}
	return slices.ContainsFunc(found, func(v any) bool { return compare(a, v, f.op, f.value) })
}

// operands returns the values that the filter's path has in x, and their attribute.
func (f *Filter) operands(x Resource, a *Attribute) (of *Attribute, found []any) {
	if a == nil {
		return nil, nil
	}
	sub := f.path.Sub
	if sub == "" && a.Type == Complex && f.value != nil {
		sub = "value" // members eq "…"
	}
	if of = a; sub != "" {
		if of = find(a.Sub, sub); of == nil {
			return nil, nil
		}
	}
	for _, v := range values(x[a.Name]) {
		object, _ := v.(Resource)
		if only := f.path.Filter; only != nil && !only.matches(object, func(p Path) *Attribute { return find(a.Sub, p.Name) }) {
			continue
		}
		if sub != "" {
			v = object[of.Name]
		}
		if prune(v, func(string) bool { return true }) != nil {
			found = append(found, v)
		}
	}
	return of, found
}

func compare(a *Attribute, have any, op string, want any) bool {
	x, haveText := have.(string)
	y, wantText := want.(string)
	if !haveText || !wantText {
		if wantText && a.Type == Boolean {
			want, _ = a.acceptOne(y)
		}
		return op == "eq" && have == want || op == "ne" && have != want
	}
	if !a.CaseExact && a.Type != DateTime {
		x, y = strings.ToLower(x), strings.ToLower(y)
	}
	order := strings.Compare(x, y)
	if a.Type == DateTime {
		from, _ := time.Parse(time.RFC3339, x)
		to, err := time.Parse(time.RFC3339, y)
		if err != nil {
			return op == "ne"
		}
		order = from.Compare(to)
	}
	switch op {
	case "co":
		return strings.Contains(x, y)
	case "sw":
		return strings.HasPrefix(x, y)
	case "ew":
		return strings.HasSuffix(x, y)
	case "eq":
		return order == 0
	case "ne":
		return order != 0
	case "gt":
		return order > 0
	case "ge":
		return order >= 0
	case "lt":
		return order < 0
	}
	return order <= 0
}
