package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/s3mock"
)

// setEnv leaves only the given variables of Amazon's in the environment, so that no test finds a real role.
func setEnv(t *testing.T, pairs ...string) {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for pair := range slices.Chunk(pairs, 2) {
		t.Setenv(pair[0], pair[1])
	}
}

func testBucket(t *testing.T, endpoint string) (*bucket, S3Options) {
	setEnv(t, "AWS_ACCESS_KEY_ID", s3mock.KeyID, "AWS_SECRET_ACCESS_KEY", s3mock.Secret)
	o := S3Options{S3Endpoint: endpoint, S3Region: "us-east-1"}
	return must(openBucket("backups/a/b", o)), o
}

// startSeaweed starts SeaweedFS on loopback, and returns the URL of its S3 port.
func startSeaweed(t *testing.T) string {
	if !e2e.Long() {
		t.Skip("the server takes long to start; set BURSAR_LONG=1")
	}
	weed, err := exec.LookPath("weed")
	if err != nil {
		e2e.NotInstalled(t, "SeaweedFS (weed) is not installed")
	}
	home := t.TempDir()
	config := filepath.Join(home, "s3.json")
	if err := os.WriteFile(config, []byte(`{"identities":[{"name":"test","credentials":[{"accessKey":"test","secretKey":"invented"}],"actions":["Admin"]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"server", "-s3", "-dir", home, "-s3.config", config, "-ip", "127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=64", "-volume.max=30"}
	address := ""
	for _, port := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc", "s3.port"} {
		address = e2e.Loopback(e2e.FreePorts(t, 1))
		_, number, _ := net.SplitHostPort(address)
		args = append(args, "-"+port, number)
	}
	cmd := exec.Command(weed, args...)
	cmd.Dir, cmd.Env = home, []string{"HOME=" + home, "TMPDIR=" + home}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return "http://" + address
}

// It needs SeaweedFS's program weed in PATH:
//
//	BURSAR_LONG=1 go test ./cluster/backup -run Seaweed
func TestABackupReturnsWholeFromSeaweedFS(t *testing.T) {
	b, o := testBucket(t, startSeaweed(t))
	b.partBytes = 5 << 20 // the least that S3 takes
	r := newRig(t, b)
	e2e.Eventually(t, 2*time.Minute, func() error { return b.client.MakeBucket(t.Context(), b.name, minio.MakeBucketOptions{}) })
	r.content = noise(11 << 20)
	r.exercise(o)

	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	r.Store = must(openBucket("backups/a/b", o))
	if _, err := r.Once(t.Context()); err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") {
		t.Errorf("with a wrong secret: %v", err)
	}
}

// noise returns bytes that do not compress.
func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestABucketKeepsTheNewestGoodBackups(t *testing.T) {
	for _, c := range []struct {
		name, path string
		bytes      int
	}{{"one request", "", 100}, {"several parts", "", 11 << 20}, {"an endpoint with a path", "/storage/v1/s3", 6 << 20}} {
		t.Run(c.name, func(t *testing.T) {
			server := s3mock.Start(t, c.path)
			b, o := testBucket(t, server.URL)
			b.partBytes = 5 << 20
			r := newRig(t, b)
			r.content = noise(c.bytes)
			r.exercise(o)
			if n := server.Uploads(); n != 0 {
				t.Errorf("%d uploads are left incomplete", n)
			}
			if _, err := b.Get(t.Context(), "absent"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a file that is not there: %v", err)
			}
		})
	}
}

func TestAPartIsSentAgainAndAnErrorWithStatus200AbortsTheUpload(t *testing.T) {
	server, parts := s3mock.Start(t, ""), 0
	server.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Method == http.MethodPut:
			if parts++; parts > 1 {
				return false
			}
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Method == http.MethodPost && r.URL.Query().Has("uploadId"):
			io.WriteString(w, "<Error><Code>InternalError</Code><Message>Try again</Message><Token>hush</Token></Error>")
		default:
			return false
		}
		return true
	})
	b, _ := testBucket(t, server.URL)
	b.partBytes = 4
	err := b.Put(t.Context(), "x", func(w io.Writer) error { _, err := io.WriteString(w, "12345678"); return err })
	if err == nil || !strings.HasSuffix(err.Error(), "s3://backups/a/b/x: InternalError: Try again") || server.Uploads() != 0 || parts != 3 {
		t.Errorf("%v, with %d requests for parts and %d uploads left", err, parts, server.Uploads())
	}
}

func TestAllPartsButTheLastHaveOneSize(t *testing.T) {
	b, _ := testBucket(t, "http://127.0.0.1:1")
	b.partBytes = 4
	var sizes []int64
	b.route.next = roundTripFunc(func(r *http.Request) (*http.Response, error) {
		sizes = append(sizes, r.ContentLength)
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Etag": {`"x"`}}, Body: http.NoBody, Request: r}, nil
	})
	u := &upload{bucket: b, key: "x", id: "begun", parts: make([]minio.CompletePart, maxParts-3)}
	_, err := u.write(t.Context(), make([]byte, 17))
	if !slices.Equal(sizes, []int64{4, 4, 4}) || err == nil || !strings.Contains(err.Error(), "10000 parts") {
		t.Errorf("the last parts have %v bytes, and then: %v", sizes, err)
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestAWebPageIsNotTakenForAnEmptyList(t *testing.T) {
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html></html>") }))
	defer page.Close()
	b, _ := testBucket(t, page.URL)
	if _, err := List(t.Context(), b); err == nil || !strings.Contains(err.Error(), "--s3-endpoint") {
		t.Errorf("a web page in place of a list: %v", err)
	}
}

func TestARolesCredentialsSignRequests(t *testing.T) {
	const role = `{"Code":"Success","AccessKeyId":"test","SecretAccessKey":"invented","Token":"session","Expiration":"2999-01-01T00:00:00Z"}`
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		instance := r.Header.Get("X-Aws-Ec2-Metadata-Token") == "v2"
		switch {
		case r.URL.Path == "/sts" && r.PostFormValue("WebIdentityToken") == "proof" && r.PostFormValue("RoleArn") != "":
			io.WriteString(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
				<AccessKeyId>test</AccessKeyId><SecretAccessKey>invented</SecretAccessKey><SessionToken>session</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
		case r.URL.Path == "/latest/api/token" && r.Method == http.MethodPut:
			io.WriteString(w, "v2")
		case instance && r.URL.Path == "/latest/meta-data/iam/security-credentials/":
			io.WriteString(w, "backups")
		case instance, r.URL.Path == "/pod" && r.Header.Get("Authorization") == "proof":
			io.WriteString(w, role)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer issuer.Close()
	proof := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(proof, []byte("proof"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := s3mock.Start(t, "")
	server.RequireToken("session")
	for _, c := range []struct {
		env      []string
		instance bool
		want     string
	}{
		{env: []string{"AWS_WEB_IDENTITY_TOKEN_FILE", proof, "AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/backups", "AWS_ENDPOINT_URL_STS", issuer.URL + "/sts"}},
		{env: []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", issuer.URL + "/pod", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", proof}},
		{env: []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", issuer.URL + "/pod"}, want: "the container's role: 403"},
		{instance: true},
		{want: "needs credentials"},
		{env: []string{"AWS_EC2_METADATA_DISABLED", "true"}, instance: true, want: "needs credentials"},
	} {
		setEnv(t, append(c.env, "AWS_EC2_METADATA_SERVICE_ENDPOINT", issuer.URL)...)
		s, err := Open("s3://backups", S3Options{S3Endpoint: server.URL, S3Region: "us-east-1", S3InstanceRole: c.instance})
		if err == nil {
			_, err = List(t.Context(), s)
		}
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %v: %v, want %q", c.env, err, c.want)
		}
	}
}

// recorder is a transport that sends nothing.
type recorder struct{ url string }

func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	r.url = req.URL.String()
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func TestLocationsBecomeURLsOrSayWhatIsWrong(t *testing.T) {
	testBucket(t, "")
	for _, c := range [][4]string{
		{"s3://acme", "", "eu-west-1", "https://acme.s3.eu-west-1.amazonaws.com/x"},
		{"s3://acme", "", "xx-future-1", "https://acme.s3.xx-future-1.amazonaws.com/x"},
		{"s3://acme", "", "cn-north-1", "https://acme.s3.cn-north-1.amazonaws.com.cn/x"},
		{"s3://acme", "", "eusc-de-east-1", "https://acme.s3.eusc-de-east-1.amazonaws.eu/x"},
		{"s3://acme.test/a/", "", "eu-west-1", "https://s3.eu-west-1.amazonaws.com/acme.test/a/x"},
		{"s3://acme/a/b", "http://127.0.0.1:9000/", "auto", "http://127.0.0.1:9000/acme/a/b/x"},
		{"s3://", "", "auto", "s3://bucket/prefix"}, {"s3://acme/../b", "", "auto", "s3://bucket/prefix"}, {"s3://key:secret@acme", "", "auto", "s3://bucket/prefix"},
		{"gs://acme", "", "auto", "neither"}, {"s3://acme", "127.0.0.1:9000", "auto", "--s3-endpoint"}, {"s3://acme", "https://a:b@s3.test", "auto", "--s3-endpoint"},
	} {
		s, err := Open(c[0], S3Options{S3Endpoint: c[1], S3Region: c[2]})
		var sent recorder
		if err == nil {
			s.(*bucket).route.next = &sent
			err = s.Delete(t.Context(), "x")
		}
		if got := fmt.Sprint(sent.url, " ", err); !strings.Contains(got, c[3]) {
			t.Errorf("%s at %q: %s, want %s", c[0], c[1], got, c[3])
		}
	}
}
