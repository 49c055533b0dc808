package gateway

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// forwarded has the client's headers that a provider gets. All others stay here. They may contain a
// secret, or choose another account at the provider than the one that pays.
var forwarded = []string{"Accept", "Anthropic-Beta", "Anthropic-Version", "Openai-Beta", "Traceparent", "Tracestate", "User-Agent", "X-Client-Request-Id"}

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

// Lengths of Bursar's own secrets after their prefix.
const (
	keySecret   = 49
	tokenSecret = 43
)

// secretInRequest refuses a request that would give a secret away.
const secretInRequest = "The request holds a key or token of Bursar's, which must not go to a provider. Take it out, and replace it: it may have been seen."

// headersHaveSecret reports whether a header that goes out contains a secret.
func headersHaveSecret(h http.Header) bool {
	return slices.ContainsFunc(forwarded, func(name string) bool {
		return slices.ContainsFunc(h.Values(name), func(value string) bool { return hasSecret([]byte(value)) })
	})
}

// hasSecret reports whether b contains something that looks like a secret of Bursar. A client that
// pastes one into a prompt would give it away.
func hasSecret(b []byte) bool {
	return hasRun(b, "bk_", keySecret, "") || hasRun(b, "bt_", tokenSecret, "-_")
}

// hasRun reports whether prefix stands in b before at least n letters, digits and characters of also,
// among them a digit and a capital letter, which names in programs do not have at that length.
func hasRun(b []byte, prefix string, n int, also string) bool {
	for {
		i := bytes.Index(b, []byte(prefix))
		if i < 0 {
			return false
		}
		b = b[i+len(prefix):]
		run, digit, capital := 0, false, false
		for run < len(b) && run < n {
			c := b[run]
			isDigit, isCapital := c >= '0' && c <= '9', c >= 'A' && c <= 'Z'
			if !isDigit && !isCapital && !(c >= 'a' && c <= 'z') && strings.IndexByte(also, c) < 0 {
				break
			}
			digit, capital = digit || isDigit, capital || isCapital
			run++
		}
		if run == n && digit && capital {
			return true
		}
	}
}
