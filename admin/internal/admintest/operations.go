package admintest

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// fill returns a document that fits a schema: what is required, and whatever can name something of zebra.
func (w *Walk) fill(schema map[string]any, name string) any {
	if ref, ok := schema["$ref"].(string); ok {
		return w.fill(w.schemas[ref[strings.LastIndex(ref, "/")+1:]].(map[string]any), name)
	}
	if all, ok := schema["oneOf"].([]any); ok {
		return w.fill(all[0].(map[string]any), name)
	}
	if all, ok := schema["enum"].([]any); ok {
		return all[0]
	}
	kind, _ := schema["type"].(string)
	if kinds, ok := schema["type"].([]any); ok {
		kind = kinds[0].(string)
	}
	switch kind {
	case "object":
		out := map[string]any{}
		properties, _ := schema["properties"].(map[string]any)
		required, _ := schema["required"].([]any)
		for key, p := range properties {
			names := strings.HasPrefix(key, "entit") || key == "parent" || w.Victims[strings.TrimSuffix(key, "s")+"s"] != ""
			if sub := p.(map[string]any); sub["readOnly"] != true && (names || slices.Contains(required, any(key))) {
				out[key] = w.fill(sub, key)
			}
		}
		return out
	case "array":
		return []any{w.fill(schema["items"].(map[string]any), name)}
	case "integer", "number":
		return max(1, number(schema["minimum"]))
	case "boolean":
		return true
	}
	return w.text(schema, name)
}

func number(x any) float64 { n, _ := x.(float64); return n }

func (w *Walk) text(schema map[string]any, name string) string {
	singular := strings.TrimSuffix(name, "s")
	switch {
	case schema["format"] == "date-time":
		return time.Now().UTC().AddDate(3, 0, 0).Format(time.RFC3339)
	case w.Victims[singular+"s"] != "":
		return w.Victims[singular+"s"]
	}
	switch singular {
	case "entity", "parent", "entitie", "id":
		return "zebra-user"
	case "event_id":
		return "zebra-event"
	case "email":
		return "mallory@acme.test"
	case "permission", "action", "need":
		return "key:read"
	case "tier":
		return "project"
	case "type", "entity_type":
		return "user"
	case "capability", "capabilitie":
		return "tokens"
	case "url":
		return "https://example.com/x"
	case "month":
		return "2026-01"
	}
	return "zebra"
}

// Operation is one of the document, with a request that concerns zebra.
type Operation struct {
	Name, Method, Path, Body string
	Queries                  []string
}

// Operations returns all operations below /v1, sorted.
func (w *Walk) Operations(t *testing.T) (all []Operation) {
	doc := FetchDocument(t)
	w.schemas = doc["components"].(map[string]any)["schemas"].(map[string]any)
	for path, item := range doc["paths"].(map[string]any) {
		if !strings.HasPrefix(path, "/v1/") {
			continue
		}
		for method, o := range item.(map[string]any) {
			op := o.(map[string]any)
			x := Operation{Name: strings.ToUpper(method) + " " + path, Method: strings.ToUpper(method), Queries: []string{""}}
			parts := strings.Split(path, "/")
			for i, part := range parts {
				if strings.HasPrefix(part, "{") {
					if parts[i] = w.Victims[parts[i-1]]; parts[i] == "" {
						parts[i] = "zebra"
					}
				}
			}
			x.Path = strings.Join(parts, "/")
			if body, ok := op["requestBody"].(map[string]any); ok {
				schema := body["content"].(map[string]any)["application/json"].(map[string]any)["schema"].(map[string]any)
				text, err := json.Marshal(w.fill(schema, ""))
				if err != nil {
					t.Fatal(err)
				}
				x.Body = string(text)
			}
			required := url.Values{}
			params, _ := op["parameters"].([]any)
			for _, p := range params {
				q := p.(map[string]any)
				schema, _ := q["schema"].(map[string]any)
				name := q["name"].(string)
				if q["in"] != "query" || schema["type"] != "string" || schema["enum"] != nil || name == "after" {
					continue
				}
				value := url.Values{name: {w.text(schema, name)}}
				if q["required"] == true {
					maps.Copy(required, value)
				}
				// The last names a part of the other project's people, after a parameter that is oddly written.
				x.Queries = append(x.Queries, value.Encode(), "model&"+name+"=search")
			}
			for i := range x.Queries {
				x.Queries[i] = strings.Trim(x.Queries[i]+"&"+required.Encode(), "&")
			}
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b Operation) int { return strings.Compare(a.Name, b.Name) })
	return all
}
