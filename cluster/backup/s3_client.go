package backup

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/bursar-dev/bursar/internal/awshost"
)

const s3Scheme = "s3://"

// S3Options are the flags that say where buckets are. Credentials come from the environment alone, so that
// they are in no command line.
type S3Options struct {
	S3Endpoint     string `name:"s3-endpoint" help:"URL of an S3-compatible server. Default: Amazon S3." env:"BURSAR_S3_ENDPOINT,AWS_ENDPOINT_URL_S3" placeholder:"URL"`
	S3Region       string `name:"s3-region" help:"Region of the bucket." env:"BURSAR_S3_REGION,AWS_REGION" default:"us-east-1" placeholder:"REGION"`
	S3InstanceRole bool   `name:"s3-instance-role" help:"Use the EC2 instance's role if the environment has no other credentials." env:"BURSAR_S3_INSTANCE_ROLE"`
}

// Bounds of requests to a bucket.
const (
	maxTries        = 3
	maxResponseWait = 5 * time.Minute // for the header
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
	client       *minio.Core
	route        *route
	partBytes    int // of each part of an upload but the last
}

func openBucket(location string, o S3Options) (*bucket, error) {
	b := &bucket{partBytes: partBytes}
	b.name, b.prefix, _ = strings.Cut(strings.TrimRight(location, "/")+"/", "/")
	endpoint, err := url.Parse(cmp.Or(strings.TrimRight(o.S3Endpoint, "/"), awshost.URL("s3", o.S3Region)))
	switch {
	case !bucketForm.MatchString(b.name) || !prefixForm.MatchString(b.prefix) || len(b.prefix) > 500:
		return nil, errors.New("write a bucket as s3://bucket/prefix, with a prefix of at most 500 letters, digits and - _ . /")
	case !regionForm.MatchString(o.S3Region):
		return nil, fmt.Errorf("--s3-region %q: give a region such as eu-west-1", o.S3Region)
	case err != nil || endpoint.Host == "" || endpoint.Scheme != "https" && endpoint.Scheme != "http" || strings.ContainsAny(o.S3Endpoint, "@?#"):
		return nil, errors.New("--s3-endpoint: give a URL such as https://s3.example.com, without credentials or a query")
	}
	keys, err := findCredentials(o)
	if err != nil {
		return nil, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout, transport.DisableCompression = maxResponseWait, true
	b.route = &route{next: transport, host: endpoint.Host, path: endpoint.Path, region: o.S3Region, keys: keys}
	lookup := minio.BucketLookupPath
	if o.S3Endpoint == "" && !strings.Contains(b.name, ".") { // Amazon's certificate covers one label
		lookup, b.route.host = minio.BucketLookupDNS, b.name+"."+endpoint.Host
	}
	b.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: endpoint.Scheme == "https", Region: o.S3Region, BucketLookup: lookup, Transport: b.route, MaxRetries: maxTries,
	})
	if err != nil {
		return nil, fmt.Errorf("--s3-endpoint: %w", err)
	}
	b.client.SetS3EnableDualstack(false)
	return b, nil
}

// route sends requests to exactly the endpoint that was given. The library takes no endpoint with a path,
// and replaces Amazon's hosts by those of its own list of regions. A request that route changes is signed again.
type route struct {
	next       http.RoundTripper
	host, path string
	region     string
	keys       *credentials.Credentials
}

// RoundTrip implements http.RoundTripper.
func (r *route) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host != r.host || r.path != "" {
		var err error
		if req, err = r.redirect(req); err != nil {
			return nil, err
		}
	}
	resp, err := r.next.RoundTrip(req)
	// The library would read a web page as an empty list.
	if err == nil && resp.StatusCode == http.StatusOK && req.URL.Query().Has("list-type") && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		return nil, errors.Join(errNotS3, resp.Body.Close())
	}
	return resp, err
}

func (r *route) redirect(req *http.Request) (*http.Request, error) {
	key, err := r.keys.GetWithContext(&credentials.CredContext{})
	if err != nil {
		return nil, err
	}
	req = req.Clone(req.Context())
	req.Host, req.URL.Host, req.URL.Path, req.URL.RawPath = r.host, r.host, r.path+req.URL.Path, ""
	return signer.SignV4(*req, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, r.region), nil
}
