package gateway

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// readParameters are those of a request that reads a stored response, or resumes its stream.
var readParameters = []string{"include", "include[]", "include_obfuscation", "starting_after", "stream"}

// query returns the client's parameters that a provider gets. Others might choose a model or an account.
func query(in *http.Request) string {
	kept := url.Values{}
	for name, values := range in.URL.Query() {
		if name == "beta" && values[0] == "true" {
			kept.Set(name, "true")
		} else if in.Method == http.MethodGet && responseID(in) != "" && slices.Contains(readParameters, name) {
			kept[name] = slices.DeleteFunc(values, func(v string) bool { return hasSecret([]byte(v)) })
		}
	}
	return kept.Encode()
}

// outgoing makes the request for a provider, without its body.
func outgoing(ctx context.Context, in *http.Request, to route) (*http.Request, error) {
	base := strings.TrimRight(to.BaseURL, "/")
	path := in.URL.EscapedPath()
	switch to.Kind {
	case KindOpenAI:
		path = strings.TrimPrefix(path, "/v1")
	case KindDemo:
		base = "http://demo"
	}
	u, err := url.Parse(base + path)
	if err != nil {
		return nil, err
	}
	u.RawQuery = query(in)
	out, err := http.NewRequestWithContext(ctx, in.Method, u.String(), nil)
	if err != nil {
		return nil, err
	}
	for _, name := range forwarded {
		if values := in.Header.Values(name); len(values) > 0 {
			out.Header[name] = values
		}
	}
	if to.Credential != "" {
		if to.Kind == KindAnthropic {
			out.Header.Set("X-Api-Key", to.Credential)
		} else {
			out.Header.Set("Authorization", "Bearer "+to.Credential)
		}
	}
	for name, value := range to.Headers {
		out.Header.Set(name, value)
	}
	return out, nil
}
