package example

import "strings"

// The default addresses of a node.
const (
	ControlPlaneURL = "http://127.0.0.1:7080"
	DataPlaneURL    = "http://127.0.0.1:7070"
)

// Curl returns the request as a command for a POSIX shell, which fills in the variables.
func (s Step) Curl() string {
	url := ControlPlaneURL + s.Target()
	if s.IsDataPlane {
		url = DataPlaneURL + s.Target()
	}
	first := `curl "` + url + `"`
	if s.Method() != "GET" {
		first = "curl -X " + s.Method() + ` "` + url + `"`
	}
	lines := []string{first}
	if s.Token != "" {
		lines = append(lines, `-H "Authorization: Bearer $`+s.Token+`"`)
	}
	for _, header := range s.Headers {
		lines = append(lines, `-H "`+header+`"`)
	}
	if s.Body != nil {
		lines = append(lines, `-H "Content-Type: application/json"`, dataOption(Format(s.Body)))
	}
	return strings.Join(lines, " \\\n  ")
}

// dataOption returns the option that sends a body. Single quotes cannot hold a variable or an apostrophe.
func dataOption(body string) string {
	if strings.ContainsAny(body, "$'") {
		return "-d @- <<EOF\n" + body + "\nEOF"
	}
	return "-d '" + strings.ReplaceAll(body, "\n", "\n  ") + "'"
}
