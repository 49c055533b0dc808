package credential

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

const (
	exchangeTimeout = 15 * time.Second
	maxResponse     = 256 << 10 // bytes, of a token service or in a file
	maxValues       = 1000      // in the JSON of a token service, which libraries decode into maps
)

var errNoToken = &Error{Reason: "the token service's response has no token"}

// exchange makes the requests of one fetch. It follows no redirect, and hides the body of an error from
// the libraries, which would quote it.
type exchange struct {
	over     http.RoundTripper
	deadline context.Context // some libraries make their requests without one
	failure  *Error          // of the last request
	status   int             // of the last request; 0: there was no response

	// service names what is asked, in a failure. Empty: the token service.
	service string
	// advice ends a failure, if it is set.
	advice string
	// onRetry gets the failure after which a fetch pauses, and asks again.
	onRetry func(error)
}

// errorCode finds OAuth's code in JSON, or AWS's in XML.
var errorCode = regexp.MustCompile(`"(?:error|status)" *: *"([A-Za-z_]{1,48})"|<Code>([A-Za-z]{1,48})</Code>`)

// RoundTrip implements http.RoundTripper.
func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	x.failure = nil
	x.status = 0
	resp, err := x.over.RoundTrip(r.WithContext(x.deadline))
	var body []byte
	if err == nil {
		defer resp.Body.Close()
		x.status = resp.StatusCode
		body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	}
	service := cmp.Or(x.service, "the token service")
	switch {
	case err != nil:
		x.failure = &Error{service + " cannot be reached", err}
	case resp.StatusCode/100 != 2:
		x.failure = &Error{Reason: fmt.Sprintf("%s responded with %d", service, resp.StatusCode)}
		if code := errorCode.FindSubmatch(body); code != nil {
			x.failure.Reason += " (" + cmp.Or(string(code[1]), string(code[2])) + ")"
		}
	case jsonbound.Values(body) > maxValues:
		x.failure = errNoToken
	default:
		resp.Body = io.NopCloser(bytes.NewReader(body))
		return resp, nil
	}
	return nil, x.failure
}

// Do implements the HTTP client of AWS's library. That library fills two headers, which no signature covers, from the
// process's environment. They would show in the logs of an account's AWS account.
func (x *exchange) Do(r *http.Request) (*http.Response, error) {
	r.Method = cmp.Or(r.Method, http.MethodGet)
	r.Header.Set("User-Agent", "Bursar")
	r.Header.Del("X-Amzn-Trace-Id")
	return x.RoundTrip(r)
}

// context returns a context in which package oauth2 makes its requests through x.
func (x *exchange) context() context.Context {
	return context.WithValue(x.deadline, oauth2.HTTPClient, &http.Client{Transport: x})
}

// do returns the body of a response. header has names and values in turn.
func (x *exchange) do(method, url, body string, header ...string) ([]byte, error) {
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return nil, unconfigured("%w", err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	resp, err := x.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}

// explain returns the *Error for what a fetch has returned.
func (x *exchange) explain(err error) error {
	if err == nil {
		return nil
	}
	if x.failure != nil && x.advice != "" {
		return &Error{x.failure.Reason + "; " + x.advice, x.failure.Detail}
	}
	if x.failure != nil {
		return x.failure
	}
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	if _, quotes := errors.AsType[*oauth2.RetrieveError](err); quotes {
		return errNoToken
	}
	return &Error{"no token could be obtained", err}
}

// readFile reads the file that a variable of the environment names. It is read for each fetch, because
// the platform replaces it.
func readFile(o Options, variable string) (string, error) {
	name := o.Getenv(variable)
	if name == "" {
		return "", unset(variable)
	}
	f, err := os.Open(name)
	if err != nil {
		return "", unconfigured("%s: %w", variable, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxResponse))
	if err != nil {
		return "", unconfigured("%s: %w", variable, err)
	}
	return strings.TrimSpace(string(text)), nil
}
