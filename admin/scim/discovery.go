package scim

import (
	"cmp"
	"net/http"
)

// config says what is supported (RFC 7643, 5).
func (s *Server) config(*http.Request) (Resource, error) {
	no := Resource{"supported": false}
	return Resource{
		"schemas":        []string{core + "ServiceProviderConfig"},
		"patch":          Resource{"supported": true},
		"filter":         Resource{"supported": true, "maxResults": MaxPage},
		"bulk":           Resource{"supported": false, "maxOperations": 0, "maxPayloadSize": 0},
		"changePassword": no, "sort": no, "etag": no,
		"authenticationSchemes": []any{Resource{
			"type": "oauthbearertoken", "name": "Bearer token", "description": "A token in the Authorization header", "primary": true,
		}},
		"meta": Resource{"resourceType": "ServiceProviderConfig", "location": s.base + "/ServiceProviderConfig"},
	}, nil
}

// discover serves a list that has one entry for each resource type.
func (s *Server) discover(path, kind string, describe func(*ResourceType) Resource) {
	var all []Resource
	for _, t := range s.types {
		x := describe(t)
		x["schemas"], x["name"], x["description"] = []string{core + kind}, t.Name, t.Description
		x["meta"] = Resource{"resourceType": kind, "location": s.base + path + "/" + x["id"].(string)}
		all = append(all, x)
	}
	s.route(path, methods{"GET": func(*http.Request) (Resource, error) { return listResponse(Page{len(all), all}, 1), nil }})
	s.route(path+"/{id}", methods{"GET": func(r *http.Request) (Resource, error) {
		for _, x := range all {
			if x["id"] == r.PathValue("id") {
				return x, nil
			}
		}
		return nil, NotFound(r.PathValue("id"))
	}})
}

func describeType(t *ResourceType) Resource {
	return Resource{"id": t.Name, "endpoint": t.endpoint(), "schema": t.schema()}
}

func describeSchema(t *ResourceType) Resource {
	return Resource{"id": t.schema(), "attributes": describeAttributes(t.Attributes)}
}

func describeAttributes(list []Attribute) (out []any) {
	for _, a := range list {
		x := Resource{
			"name": a.Name, "type": cmp.Or(a.Type, String), "multiValued": a.Multi, "required": a.Required, "caseExact": a.CaseExact,
			"description": a.Description, "mutability": "readWrite", "returned": "default", "uniqueness": "none",
		}
		if a.ReadOnly {
			x["mutability"] = "readOnly"
		}
		if a.Unique {
			x["uniqueness"] = "server"
		}
		if a.Canonical != nil {
			x["canonicalValues"] = a.Canonical
		}
		if a.RefersTo != "" {
			x["referenceTypes"] = []string{a.RefersTo}
		}
		if a.Sub != nil {
			x["subAttributes"] = describeAttributes(a.Sub)
		}
		out = append(out, x)
	}
	return out
}
