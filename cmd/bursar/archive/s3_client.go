package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
)

const s3Scheme = "s3://"

// S3Options are the flags that say where buckets are. Credentials come from the environment alone, so that
// they are in no command line.
type S3Options struct {
	S3Endpoint string `name:"s3-endpoint" help:"URL of an S3-compatible server. Default: Amazon S3." env:"BURSAR_S3_ENDPOINT,AWS_ENDPOINT_URL_S3" placeholder:"URL"`
	S3Region   string `name:"s3-region" help:"Region of the bucket." env:"BURSAR_S3_REGION,AWS_REGION" default:"us-east-1" placeholder:"REGION"`
}

// Bounds of requests to a bucket.
const (
	maxTries         = 3
	firstPause       = 200 * time.Millisecond
	maxResponseWait  = 5 * time.Minute // for the header
	maxResponseBytes = 4 << 20         // of XML
)

// These characters mean the same in a URL and in a signature, on every server.
var (
	bucketForm = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
	prefixForm = regexp.MustCompile(`^([\w-][\w.-]*/)*$`)
	regionForm = regexp.MustCompile(`^[\w-]+$`)
)

// bucket is a Store below a prefix of a bucket.
type bucket struct {
	name, prefix string // prefix is empty or ends in a slash
	url          string // of the bucket, without a slash at the end
	region       string
	credentials  credentials.Credentials
	http         *http.Client
	partBytes    int
}

func openBucket(location string, o S3Options) (*bucket, error) {
	b := &bucket{region: o.S3Region, partBytes: partBytes, credentials: credentials.Credentials{
		AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN"),
	}}
	b.name, b.prefix, _ = strings.Cut(strings.TrimRight(location, "/")+"/", "/")
	endpoint, err := url.Parse(o.S3Endpoint)
	switch {
	case !bucketForm.MatchString(b.name) || !prefixForm.MatchString(b.prefix) || len(b.prefix) > 500:
		return nil, errors.New("write a bucket as s3://bucket/prefix, with a prefix of at most 500 letters, digits and - _ . /")
	case !regionForm.MatchString(b.region):
		return nil, fmt.Errorf("--s3-region %q: give a region such as eu-west-1", b.region)
	case b.credentials.AccessKeyID == "" || b.credentials.SecretAccessKey == "":
		return nil, errors.New("a bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case o.S3Endpoint == "" && strings.Contains(b.name, "."): // Amazon's certificate covers one label
		b.url = "https://s3." + b.region + ".amazonaws.com/" + b.name
	case o.S3Endpoint == "":
		b.url = "https://" + b.name + ".s3." + b.region + ".amazonaws.com"
	case err != nil || endpoint.Host == "" || endpoint.Scheme != "https" && endpoint.Scheme != "http" || strings.ContainsAny(o.S3Endpoint, "@?#"):
		return nil, errors.New("--s3-endpoint: give a URL such as https://s3.example.com, without credentials or a query")
	default:
		b.url = strings.TrimRight(o.S3Endpoint, "/") + "/" + b.name
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.ResponseHeaderTimeout, t.DisableCompression = maxResponseWait, true
	b.http = &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return b, nil
}

// request is a request for the file with a name, or without one for the bucket.
type request struct {
	method, name string
	query        url.Values
	body         []byte
}

// do returns a response with a status of 2xx. It retries failures of the network and of the server.
func (b *bucket) do(ctx context.Context, r request) (*http.Response, error) {
	for try := 1; ; try++ {
		resp, err := b.send(ctx, r)
		if err == nil && resp.StatusCode/100 == 2 {
			return resp, nil
		}
		passing := err != nil || resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests
		if err == nil {
			err = cmp.Or(decode(resp, &struct{}{}), errors.New(resp.Status))
		}
		if passing && try < maxTries && sleep(ctx, firstPause<<try) {
			continue
		}
		return nil, fmt.Errorf("%s %s: %w", r.method, b.Location(r.name), err)
	}
}

func (b *bucket) send(ctx context.Context, r request) (*http.Response, error) {
	target := b.url + "/"
	if r.name != "" {
		target += b.prefix + url.PathEscape(r.name)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = strings.ReplaceAll(r.query.Encode(), "+", "%20")
	if r.method == http.MethodPut { // a bucket with Object Lock requires it
		sum := md5.Sum(r.body)
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	hash := sha256.Sum256(r.body)
	signer := sigv4.New(func(o *v4.SignerOptions) { o.DisableDoublePathEscape, o.AddPayloadHashHeader = true, true })
	if err := signer.SignRequest(&sigv4.SignRequestInput{Request: req, PayloadHash: hash[:], Credentials: b.credentials, Service: "s3", Region: b.region}); err != nil {
		return nil, err
	}
	return b.http.Do(req)
}

// call makes a request whose response is XML.
func (b *bucket) call(ctx context.Context, r request, into any) error {
	resp, err := b.do(ctx, r)
	if err != nil {
		return err
	}
	if err := decode(resp, into); err != nil {
		return fmt.Errorf("%s %s: %w", r.method, b.Location(r.name), err)
	}
	return nil
}

// decode reads and closes a response. S3 may send an error with the status 200. Of an error only the code
// and the message are repeated: the rest can hold the session token.
func decode(resp *http.Response, into any) error {
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return err
	}
	var refusal struct {
		XMLName       xml.Name `xml:"Error"`
		Code, Message string
	}
	if xml.Unmarshal(text, &refusal) == nil {
		return fmt.Errorf("%.100s: %.300s", refusal.Code, refusal.Message)
	}
	if xml.Unmarshal(text, into) != nil {
		return fmt.Errorf("the response (%s) is not from an S3 server; check --s3-endpoint", resp.Status)
	}
	return nil
}
