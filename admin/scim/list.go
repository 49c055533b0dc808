package scim

import (
	"net/http"
	"strconv"
)

// MaxPage is the most resources in one response.
const MaxPage = 200

// Query asks for a page of the resources that match a filter.
type Query struct {
	Filter *Filter // nil: all
	Skip   int     // resources before the page
	Count  int     // at most MaxPage; may be 0

	of *ResourceType
}

// Matches reports whether a resource passes the filter.
func (q Query) Matches(x Resource) bool {
	return q.Filter == nil || q.Filter.matches(x, q.of.attribute)
}

// Requires returns the text that an attribute equals in every match, by a filter such as userName eq "ada" and active eq
// true. So a handler may take its candidates from an index. Of a complex attribute, the text is that of its value.
func (q Query) Requires(attribute string) (text string, ok bool) {
	return q.Filter.requires(func(p Path) bool { return q.names(p, attribute) })
}

// Mentions returns how many of the filter's terms are about an attribute.
func (q Query) Mentions(attribute string) int {
	return q.Filter.mentions(func(p Path) bool { return q.names(p, attribute) })
}

func (q Query) names(p Path, attribute string) bool {
	a := q.of.attribute(p)
	return a != nil && a.Name == attribute
}

// Page is a part of a list.
type Page struct {
	Total     int // of the whole list
	Resources []Resource
}

// PageOf returns the page of a list that q asks for.
func PageOf[T any](list []T, q Query, convert func(T) Resource) Page {
	page := Page{Total: len(list)}
	list = list[min(q.Skip, len(list)):]
	for _, x := range list[:min(q.Count, len(list))] {
		page.Resources = append(page.Resources, convert(x))
	}
	return page
}

// search is the body of POST .search, or the same from the query of a GET.
type search struct {
	projection
	Filter     string
	StartIndex int
	Count      int
}

func searchOf(r *http.Request) (s search, err error) {
	s = search{StartIndex: 1, Count: MaxPage}
	if r.Method == "POST" {
		err = read(r, &s)
		return s, err
	}
	q := r.URL.Query()
	s.projection, s.Filter = projectionOf(q), q.Get("filter")
	for name, n := range map[string]*int{"startIndex": &s.StartIndex, "count": &s.Count} {
		if text := q.Get(name); text != "" {
			if *n, err = strconv.Atoi(text); err != nil {
				return s, badRequest(InvalidValue, "The parameter %s must be a whole number.", name)
			}
		}
	}
	return s, nil
}

// list lists the resources of some types, one type after the other.
func (s *Server) list(types ...*ResourceType) endpoint {
	return func(r *http.Request) (Resource, error) {
		asked, err := searchOf(r)
		if err != nil {
			return nil, err
		}
		start := max(asked.StartIndex, 1)
		q := Query{Skip: start - 1, Count: min(max(asked.Count, 0), MaxPage)}
		if asked.Filter != "" {
			if q.Filter, err = ParseFilter(asked.Filter); err != nil {
				return nil, err
			}
		}
		var all Page
		for _, q.of = range types {
			page, err := q.of.Handler.List(r, q)
			if err != nil {
				return nil, err
			}
			for _, x := range page.Resources {
				all.Resources = append(all.Resources, s.show(q.of, x, asked.projection))
			}
			all.Total += page.Total
			q.Skip, q.Count = max(q.Skip-page.Total, 0), q.Count-len(page.Resources)
		}
		return listResponse(all, start), nil
	}
}

func listResponse(p Page, start int) Resource {
	return Resource{
		"schemas": []string{messages + "ListResponse"}, "totalResults": p.Total, "startIndex": start,
		"itemsPerPage": len(p.Resources), "Resources": append([]Resource{}, p.Resources...),
	}
}
