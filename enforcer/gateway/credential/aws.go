package credential

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
)

// SessionHeader has the session token of temporary AWS keys.
const SessionHeader = "X-Amz-Security-Token"

const containerHost = "http://169.254.170.2" // ECS's

// instanceKeysExtension is how much longer an instance's keys are used each time that no newer ones can be had.
const instanceKeysExtension = time.Minute

var errNoRegion = &Error{Reason: "AWS signatures need the provider's region"}

// signer signs with Signature Version 4. The signature covers path and body, so nothing may change them afterwards.
type signer struct {
	service string
	region  string
	keys    keySource
}

// keySource returns the keys that are valid now.
type keySource func(context.Context) (credentials.Credentials, error)

// awsHeaders chooses the headers to sign. The library's default leaves out x-amzn-*, which Bedrock wants signed.
type awsHeaders struct{}

// IsSigned implements v4.SignedHeaderRules. Proxies may add to the trace id, so AWS's own SDKs never sign it.
func (awsHeaders) IsSigned(name string) bool {
	return name == "host" || strings.HasPrefix(name, "x-amz") && name != "x-amzn-trace-id"
}

// Authorize implements Source.
func (s signer) Authorize(ctx context.Context, r *http.Request) error {
	keys, err := s.keys(ctx)
	if err != nil {
		return err
	}
	hash := sha256.New()
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err == nil {
			defer body.Close()
			_, err = io.Copy(hash, body)
		}
		if err != nil {
			return &Error{"the request cannot be signed", err}
		}
	}
	input := &sigv4.SignRequestInput{Request: r, PayloadHash: hash.Sum(nil), Credentials: keys, Service: s.service, Region: s.region}
	err = sigv4.New(func(o *v4.SignerOptions) { o.HeaderRules = awsHeaders{} }).SignRequest(input)
	if err != nil {
		return &Error{"the request cannot be signed", err}
	}
	return nil
}

// newSigner returns the source that signs for o's endpoint with some keys, or with those of the role that they assume.
func newSigner(keys keySource, r role, o Options) (Source, error) {
	if o.Region == "" {
		return nil, errNoRegion
	}
	if r != (role{}) {
		if err := r.check(o.Region); err != nil {
			return nil, err
		}
		keys = renewedKeys(o, r.assumedWith(keys))
	}
	service := strings.ReplaceAll(o.Cloud, "_", "-") // bedrock or bedrock-mantle
	return signer{service, o.Region, keys}, nil
}

func newAWSKeys(text []byte, o Options) (Source, error) {
	var k struct {
		typed
		role
		ID      string `json:"access_key_id"`
		Secret  string `json:"secret_access_key"`
		Session string `json:"session_token"`
	}
	switch err := strictly(text, &k, "access_key_id", "secret_access_key", "session_token", "role_arn", "external_id"); {
	case err != nil:
		return nil, err
	case !isToken(k.ID) || !isToken(k.Secret) || k.Session != "" && !isToken(k.Session):
		return nil, errors.New("it needs access_key_id and secret_access_key, without spaces")
	}
	keys := credentials.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret, SessionToken: k.Session}
	return newSigner(func(context.Context) (credentials.Credentials, error) { return keys, nil }, k.role, o)
}

// keyFetch asks a service for keys, with one of the providers of AWS's library. Each is given all its settings and x as its
// client, and none comes from the library's package config, which would read the machine's files and environment.
// None retries by itself: renewed does.
type keyFetch func(x *exchange, o Options) (aws.Credentials, error)

// newAWSIdentity returns what reads a credential whose keys the machine fetches.
func newAWSIdentity(fetch keyFetch) func(text []byte, o Options) (Source, error) {
	return func(text []byte, o Options) (Source, error) {
		var given struct {
			typed
			role
		}
		if strictly(text, &given) != nil {
			return nil, errors.New("this identity is configured in the server's environment. Give only the type, and optionally role_arn and external_id")
		}
		return newSigner(renewedKeys(o, fetch), given.role, o)
	}
}

// renewedKeys keeps the keys that fetch returns, and renews them before they expire.
func renewedKeys(o Options, fetch keyFetch) keySource {
	keys := &renewed[credentials.Credentials]{over: o.Machine}
	var last aws.Credentials // one fetch runs at a time
	keys.fetch = func(x *exchange) (credentials.Credentials, time.Time, error) {
		k, err := fetch(x, o)
		// While EC2's metadata service is down or has only expired keys, AWS goes on accepting those that it has given out.
		isDown := x.status == 0 || x.status >= http.StatusInternalServerError
		if err != nil && isDown && last.Source == ec2rolecreds.ProviderName {
			k, err = last, nil
		}
		if k.Source == ec2rolecreds.ProviderName && time.Until(k.Expires) < instanceKeysExtension {
			k.Expires = time.Now().Add(instanceKeysExtension)
		}
		isWhole := isToken(k.AccessKeyID) && isToken(k.SecretAccessKey) && isToken(k.SessionToken)
		switch {
		case err == nil && isWhole:
			last = k
		case err == nil, x.status/100 == 2: // the library's error may quote the response
			err = errNoToken
		}
		signing := credentials.Credentials{AccessKeyID: k.AccessKeyID, SecretAccessKey: k.SecretAccessKey, SessionToken: k.SessionToken}
		return signing, k.Expires, err
	}
	return keys.get
}

// workloadKeys uses a role for the pod's service account (IRSA), else the keys of EKS Pod Identity or of an ECS task.
func workloadKeys(x *exchange, o Options) (aws.Credentials, error) {
	if o.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return webIdentityKeys(x, o)
	}
	return containerKeys(x, o)
}

func containerKeys(x *exchange, o Options) (k aws.Credentials, err error) {
	address := o.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if path := o.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		address = containerHost + path
	}
	if address == "" {
		return k, unset("AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or AWS_CONTAINER_CREDENTIALS_FULL_URI" + orInstance)
	}
	token := o.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	if variable := "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"; o.Getenv(variable) != "" {
		if token, err = readFile(o, variable); err != nil {
			return k, err
		}
	}
	return endpointcreds.New(address, func(e *endpointcreds.Options) {
		e.HTTPClient = x
		e.Retryer = aws.NopRetryer{}
		e.AuthorizationToken = token
	}).Retrieve(x.deadline)
}
