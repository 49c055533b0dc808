package api

import (
	"net/http"
	"path"
)

// router is the standard mux with problems instead of its plain-text errors.
type router struct {
	*http.ServeMux
	identify func(*http.Request) (Identity, error)
}

// ServeHTTP serves the matching route. If there is none, a caller with a token for the control
// plane gets 404, or 405 with Allow if the path has other methods. Other callers do not learn which
// paths exist. A path that is not clean has no route. The mux would redirect it, and a client would
// send its token, and perhaps its body, twice.
func (m router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if isLost(r) {
		LeadTo(w, "console/")
		return
	}
	h, pattern := m.Handler(r)
	escaped := r.URL.EscapedPath()
	clean := path.Clean(escaped) == escaped || escaped == ConsolePath
	if clean && pattern != "" {
		m.ServeMux.ServeHTTP(w, r)
		return
	}
	if !isOpen(r.URL.Path) {
		who, err := m.identify(r)
		if err == nil {
			err = who.Confined()
		}
		if err != nil {
			ProblemOf(err).Write(w)
			return
		}
	}
	if !clean {
		noPath(r.URL.Path).Write(w)
		return
	}
	probe := refusal{header: http.Header{}}
	h.ServeHTTP(&probe, r)
	if probe.status == http.StatusMethodNotAllowed {
		allow := probe.header.Get("Allow")
		w.Header().Set("Allow", allow)
		NewProblem(http.StatusMethodNotAllowed, codeMethod, "This path does not accept the method %s. It accepts %s.", r.Method, allow).Write(w)
		return
	}
	noPath(r.URL.Path).Write(w)
}

// refusal records what the mux would have answered.
type refusal struct {
	header http.Header
	status int
}

func (r *refusal) Header() http.Header         { return r.header }
func (r *refusal) Write(b []byte) (int, error) { return len(b), nil }
func (r *refusal) WriteHeader(status int)      { r.status = status }
