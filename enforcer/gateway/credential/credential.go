package credential

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Source signs requests in. It is safe for concurrent use.
type Source interface {
	// Authorize adds the headers that sign r in. The body, if there is one, is read with r.GetBody. An
	// error that is not ctx's is an *Error.
	Authorize(ctx context.Context, r *http.Request) error
}

// Options says whom a credential is for.
type Options struct {
	Cloud  string // azure, bedrock, bedrock_mantle or vertex
	Region string // Bedrock's
	Own    bool   // it is an account's, not the cluster's

	// Outbound reaches the token service that a credential names.
	Outbound http.RoundTripper
	// Machine reaches the services that the environment names, and Getenv reads it. An account's credential
	// gets neither, apart from the address of STS.
	Machine http.RoundTripper
	Getenv  func(string) string
}

// The types that stand for the machine's own identity. An instance's is a type of its own, so that a pod whose identity is
// not set up fails, and does not sign in as the node that it runs on.
const (
	workloadIdentity = "workload_identity"
	instanceIdentity = "instance_identity"
)

// sourceType is one type of credential.
type sourceType struct {
	// read checks a credential, and makes no request.
	read func(text []byte, o Options) (Source, error)
	// hasOwnSecret says that the credential proves its identity by itself. An account may use no other.
	hasOwnSecret bool
}

var awsTypes = map[string]sourceType{
	"aws_keys":       {read: newAWSKeys, hasOwnSecret: true},
	workloadIdentity: {read: newAWSIdentity(workloadKeys)},
	instanceIdentity: {read: newAWSIdentity(instanceKeys)},
}

// sources has the types of credentials, by cloud.
var sources = map[string]map[string]sourceType{
	"azure": {
		"entra":          {read: newEntra, hasOwnSecret: true},
		workloadIdentity: {read: newAzureIdentity(azureWorkloadToken)},
		instanceIdentity: {read: newAzureIdentity(azureInstanceToken)},
	},
	"bedrock":        awsTypes,
	"bedrock_mantle": awsTypes,
	"vertex": {
		"service_account": {read: newServiceAccount, hasOwnSecret: true},
		workloadIdentity:  {read: newGoogleWorkload},
	},
}

const maxBytes = 8 << 10

// IsStructured reports whether a credential is a JSON object, and not a key.
func IsStructured(text string) bool { return strings.HasPrefix(text, "{") }

// Parse returns the source of a structured credential. It reads no file and makes no request. The error
// says what to correct.
func Parse(text string, o Options) (Source, error) {
	types := sources[o.Cloud]
	if types == nil {
		return nil, errors.New("a provider of this kind takes an API key, not JSON")
	}
	if len(text) > maxBytes {
		return nil, fmt.Errorf("it has more than %d bytes", maxBytes)
	}
	var head typed
	if json.Unmarshal([]byte(text), &head) != nil {
		return nil, errors.New(`it is not valid JSON. Give an API key, or a JSON object with the field "type"`)
	}
	t, known := types[head.Type]
	if !known {
		return nil, fmt.Errorf(`its "type" must be %s`, strings.Join(sorting.Keys(types), " or "))
	}
	if !o.Own {
		return t.read([]byte(text), o)
	}
	if !t.hasOwnSecret {
		const fix = "so only the cluster's providers can use it. Give the account's own credential"
		return nil, fmt.Errorf("%s is the Bursar server's own identity, %s", strings.ReplaceAll(head.Type, "_", " "), fix)
	}
	return t.read([]byte(text), o.withoutMachine())
}

// withoutMachine returns options with which a source reaches only what an account may, and learns only where STS is.
func (o Options) withoutMachine() Options {
	getenv := o.Getenv
	o.Machine = o.Outbound
	o.Getenv = func(name string) string {
		if name != variableSTS || getenv == nil {
			return ""
		}
		return getenv(name)
	}
	return o
}

type typed struct {
	Type string `json:"type"`
}

// strictly decodes a credential. The decoder's own errors may quote it.
func strictly(text []byte, into any, fields ...string) error {
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.DisallowUnknownFields()
	if d.Decode(into) != nil {
		return fmt.Errorf("it may have only these fields, each a string: %s", strings.Join(fields, ", "))
	}
	return nil
}

// checkService returns what is wrong with the URL of a token service. official are the cloud's own.
func checkService(field, address string, o Options, official ...string) error {
	if o.Own && !slices.Contains(official, address) {
		return fmt.Errorf("for an account's own provider, %s must be %s", field, strings.Join(official, " or "))
	}
	if u, err := url.Parse(address); err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
		return fmt.Errorf("its %s must be a URL like %s", field, official[0])
	}
	return nil
}

// Error is why a request could not be signed in. Nothing has been sent to the provider.
type Error struct {
	Reason string // fit for the caller of the gateway
	Detail error  // for the operator; nil: there is no more to say
}

func (e *Error) Error() string {
	if e.Detail == nil {
		return e.Reason
	}
	return e.Reason + ": " + e.Detail.Error()
}

// unconfigured is the error of a machine whose environment lacks its identity.
func unconfigured(format string, a ...any) error {
	return &Error{Reason: "the server's workload identity is not set up", Detail: fmt.Errorf(format, a...)}
}

// unset is unconfigured for variables that are not set. Their names are fit for any caller.
func unset(variables string) error {
	return &Error{Reason: "the server's workload identity is not set up: set " + variables}
}

// isToken reports whether s can stand in a header.
func isToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}
