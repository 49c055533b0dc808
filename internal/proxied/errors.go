package proxied

import (
	"fmt"
	"net/http"
)

// Refusal is the status with which a proxy has refused to connect.
type Refusal int

// Error implements error.
func (r Refusal) Error() string {
	return fmt.Sprintf("the proxy responds with %d %s", int(r), http.StatusText(int(r)))
}

// NameError is why a name was not given to the proxy, although the proxy might resolve it to a public address.
type NameError struct{ Err error }

// Error implements error.
func (e NameError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e NameError) Unwrap() error { return e.Err }
