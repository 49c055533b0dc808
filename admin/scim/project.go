package scim

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// maxProjected bounds the names that count in attributes and in excludedAttributes.
const maxProjected = 100

// projection says which attributes a client wants to see (RFC 7644, 3.9).
type projection struct {
	Attributes         []string
	ExcludedAttributes []string
}

func projectionOf(q url.Values) projection {
	split := func(name string) []string {
		return strings.FieldsFunc(strings.Join(q[name], ","), func(r rune) bool { return r == ',' || r == ' ' })
	}
	return projection{split("attributes"), split("excludedAttributes")}
}

// Excludes reports whether a request's query excludes an attribute, so that a handler need not compute it.
func Excludes(r *http.Request, attribute string) bool {
	if r.Method == "POST" {
		return false
	}
	p := projectionOf(r.URL.Query())
	isNamed := func(name string) bool { return strings.EqualFold(name, attribute) }
	mayBeNamed := func(name string) bool { return strings.Contains(strings.ToLower(name), strings.ToLower(attribute)) }
	isLeftOut := len(p.Attributes) > 0 && !slices.ContainsFunc(p.Attributes, mayBeNamed)
	return isLeftOut || slices.ContainsFunc(p.ExcludedAttributes, isNamed)
}

// apply returns a resource without what is not wanted, and without what has no value.
func (p projection) apply(t *ResourceType, x Resource) Resource {
	only, without := t.named(p.Attributes), t.named(p.ExcludedAttributes)
	out := Resource{}
	for name, value := range x {
		value = prune(value, func(sub string) bool {
			whole, part := strings.ToLower(name), strings.ToLower(name+"."+sub)
			return (len(p.Attributes) == 0 || only[whole] || only[part]) && !without[whole] && !without[part]
		})
		if value != nil {
			out[name] = value
		}
	}
	return out
}

// named returns the attributes of the type among some names, dotted and in lower case.
func (t *ResourceType) named(names []string) map[string]bool {
	set := map[string]bool{}
	for _, name := range names[:min(len(names), maxProjected)] {
		if p, err := ParsePath(name); err == nil && t.attribute(p) != nil {
			set[strings.ToLower(p.Dotted())] = true
		}
	}
	return set
}

// prune returns what is wanted of a value, or nil. An empty list stays, as Okta expects of a group's members.
func prune(value any, wanted func(sub string) bool) any {
	switch v := value.(type) {
	case []any:
		list := []any{}
		for _, x := range v {
			if x = prune(x, wanted); x != nil {
				list = append(list, x)
			}
		}
		if len(list) > 0 || wanted("") {
			return list
		}
	case Resource:
		object := Resource{}
		for sub, x := range v {
			if x != "" && wanted(sub) {
				object[sub] = x
			}
		}
		if len(object) > 0 {
			return object
		}
	default:
		if v != "" && wanted("") {
			return v
		}
	}
	return nil
}
