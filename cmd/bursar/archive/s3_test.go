package archive

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func testBucket(t *testing.T, endpoint string) (*bucket, S3Options) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "invented")
	t.Setenv("AWS_SESSION_TOKEN", "")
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

func TestABackupReturnsWholeFromSeaweedFS(t *testing.T) {
	b, o := testBucket(t, startSeaweed(t))
	b.partBytes = 5 << 20 // the least that S3 takes
	r := newRig(t, b)
	e2e.Eventually(t, 2*time.Minute, func() error { return b.discard(t.Context(), request{method: http.MethodPut}) })
	r.content = bytes.Repeat(r.content, 11<<20/len(r.content))
	r.exercise(o)

	b.credentials.SecretAccessKey = "wrong"
	if _, err := r.Once(t.Context()); err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") {
		t.Errorf("with a wrong secret: %v", err)
	}
}

// script is a server that gives these responses in turn: a status, a space and a body.
func script(t *testing.T, responses ...string) (b *bucket, requests func() string) {
	var mu sync.Mutex
	var seen []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		status, body, _ := strings.Cut(responses[min(len(seen), len(responses)-1)], " ")
		seen = append(seen, fmt.Sprint(r.Method, " ", r.URL.RawQuery, " ", len(must(io.ReadAll(r.Body)))))
		w.WriteHeader(map[string]int{"200": 200, "503": 503}[status])
		io.WriteString(w, body)
	}))
	t.Cleanup(s.Close)
	b, _ = testBucket(t, s.URL)
	return b, func() string { mu.Lock(); defer mu.Unlock(); return strings.Join(seen, "; ") }
}

func TestAPartIsSentAgainAndAnErrorWithStatus200AbortsTheUpload(t *testing.T) {
	b, requests := script(t, "200 <InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>", "503 ", "200 ", "200 ",
		"200 <Error><Code>InternalError</Code><Message>Try again</Message><Token>hush</Token></Error>", "200 ")
	b.partBytes = 4
	err := b.Put(t.Context(), "x", func(w io.Writer) error { _, err := io.WriteString(w, "12345678"); return err })
	if err == nil || !strings.HasSuffix(err.Error(), "s3://backups/a/b/x: InternalError: Try again") {
		t.Errorf("%v", err)
	}
	const parts = "POST uploads= 0; PUT partNumber=1&uploadId=u 4; PUT partNumber=1&uploadId=u 4; PUT partNumber=2&uploadId=u 4; POST uploadId=u "
	if got := requests(); !strings.HasPrefix(got, parts) || !strings.HasSuffix(got, "; DELETE uploadId=u 0") {
		t.Errorf("requests: %s", got)
	}
}

func TestAListIsReadToItsLastPageAndOnlyFromS3(t *testing.T) {
	page := func(more string) string {
		return "200 <ListBucketResult>" + more + "<Contents><Key>a/b/" + newName(time.Now()) + "</Key><Size>3</Size></Contents></ListBucketResult>"
	}
	b, requests := script(t, page("<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"), page(""), "200 <html></html>")
	if all, err := List(t.Context(), b); len(all) != 2 || err != nil || !strings.Contains(requests(), "continuation-token=t") {
		t.Errorf("%v, %v after %s", all, err, requests())
	}
	if _, err := List(t.Context(), b); err == nil || !strings.Contains(err.Error(), "--s3-endpoint") {
		t.Errorf("a web page in place of a list: %v", err)
	}
}

// Nothing is sent here.
func TestLocationsBecomeURLsOrSayWhatIsWrong(t *testing.T) {
	testBucket(t, "")
	for _, c := range [][3]string{
		{"s3://acme", "", "https://acme.s3.eu-west-1.amazonaws.com "},
		{"s3://acme.test/a/", "", "https://s3.eu-west-1.amazonaws.com/acme.test a/"},
		{"s3://acme/a/b", "http://127.0.0.1:9000/", "http://127.0.0.1:9000/acme a/b/"},
		{"s3://", "", "s3://bucket/prefix"}, {"s3://acme/../b", "", "s3://bucket/prefix"}, {"s3://key:secret@acme", "", "s3://bucket/prefix"},
		{"gs://acme", "", "neither"}, {"s3://acme", "127.0.0.1:9000", "--s3-endpoint"}, {"s3://acme", "https://a:b@s3.test", "--s3-endpoint"},
	} {
		s, err := Open(c[0], S3Options{S3Endpoint: c[1], S3Region: "eu-west-1"})
		got := fmt.Sprint(err)
		if err == nil {
			got = s.(*bucket).url + " " + s.(*bucket).prefix
		}
		if !strings.Contains(got, c[2]) {
			t.Errorf("%s at %q: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
