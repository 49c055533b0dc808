package scim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// MaxBodyBytes bounds a request that is not about groups. The caller of ServeHTTP refuses more.
const MaxBodyBytes = 4 << 20

// Server is the http.Handler of a service provider.
type Server struct {
	prefix, base string
	types        []*ResourceType
	mux          *http.ServeMux
}

// NewServer serves resource types at the paths below prefix, such as "/scim/v2". Locations in responses
// begin with origin and prefix.
func NewServer(origin, prefix string, types ...*ResourceType) *Server {
	s := &Server{prefix: prefix, base: origin + prefix, types: types, mux: http.NewServeMux()}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		WriteError(w, &Error{Status: http.StatusNotFound, Detail: "There is no such endpoint. See " + s.base + "/ResourceTypes for a list."})
	})
	s.route("/ServiceProviderConfig", methods{"GET": s.config})
	s.discover("/ResourceTypes", "ResourceType", describeType)
	s.discover("/Schemas", "Schema", describeSchema)
	s.route("/.search", methods{"POST": s.list(types...)})
	for _, t := range types {
		s.resources(t)
	}
	return s
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mux.ServeHTTP(w, r)
}

// endpoint returns the body of a response. nil: there is none.
type endpoint func(r *http.Request) (Resource, error)

type methods map[string]endpoint

func (s *Server) route(path string, m methods) {
	allow := strings.Join(sorting.Keys(m), ", ")
	s.mux.HandleFunc(s.prefix+path, func(w http.ResponseWriter, r *http.Request) {
		if m[r.Method] == nil {
			w.Header().Set("Allow", allow)
			WriteError(w, &Error{Status: http.StatusMethodNotAllowed, Detail: "This endpoint does not support that method. Use one of " + allow + "."})
			return
		}
		switch body, err := m[r.Method](r); {
		case err != nil:
			WriteError(w, err)
		case body == nil:
			w.WriteHeader(http.StatusNoContent)
		case r.Method == "POST" && body["id"] != nil:
			w.Header().Set("Location", s.location(path, body["id"]))
			write(w, http.StatusCreated, body)
		default:
			write(w, http.StatusOK, body)
		}
	})
}

func (s *Server) resources(t *ResourceType) {
	h := t.Handler
	shown := func(f endpoint) endpoint {
		return func(r *http.Request) (Resource, error) {
			x, err := f(r)
			if err != nil || x == nil {
				return nil, err
			}
			return s.show(t, x, projectionOf(r.URL.Query())), nil
		}
	}
	whole := func(f func(*http.Request, Resource) (Resource, error)) endpoint {
		return shown(func(r *http.Request) (x Resource, err error) {
			if err = read(r, &x); err == nil {
				x, err = t.accept(x)
			}
			if err != nil {
				return nil, err
			}
			return f(r, x)
		})
	}
	s.route(t.endpoint(), methods{"GET": s.list(t), "POST": whole(h.Create)})
	s.route(t.endpoint()+"/.search", methods{"POST": s.list(t)})
	s.route(t.endpoint()+"/{id}", methods{
		"GET":    shown(func(r *http.Request) (Resource, error) { return h.Get(r, r.PathValue("id")) }),
		"PUT":    whole(func(r *http.Request, x Resource) (Resource, error) { return h.Replace(r, r.PathValue("id"), x) }),
		"DELETE": func(r *http.Request) (Resource, error) { return nil, h.Delete(r, r.PathValue("id")) },
		"PATCH": shown(func(r *http.Request) (Resource, error) {
			ops, err := t.operations(r)
			if err != nil {
				return nil, err
			}
			return h.Patch(r, r.PathValue("id"), ops)
		}),
	})
}

// show completes a handler's resource and leaves out what the client has not asked for.
func (s *Server) show(t *ResourceType, x Resource, p projection) Resource {
	meta := Resource{"resourceType": t.Name, "location": s.location(t.endpoint(), x["id"])}
	given, _ := x["meta"].(Resource)
	maps.Copy(meta, given)
	x["meta"] = meta
	for _, a := range t.Attributes {
		if ref := find(a.Sub, "$ref"); ref != nil {
			for _, v := range values(x[a.Name]) {
				v.(Resource)["$ref"] = s.location("/"+ref.RefersTo+"s", v.(Resource)["value"])
			}
		}
	}
	out := p.apply(t, x)
	out["schemas"], out["id"] = []string{t.schema()}, x["id"]
	return out
}

func (s *Server) location(path string, id any) string {
	return s.base + path + "/" + url.PathEscape(fmt.Sprint(id))
}

func read(r *http.Request, into any) error {
	b, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(b, into)
	}
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
		return badRequest(InvalidSyntax, "The value at %[2]q has the wrong type. It cannot be a JSON %[1]s.", wrong.Value, wrong.Field)
	}
	if err != nil {
		return badRequest(InvalidSyntax, "The body is not valid JSON.")
	}
	return nil
}

func write(w http.ResponseWriter, status int, body Resource) {
	w.Header().Set("Content-Type", "application/scim+json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}
