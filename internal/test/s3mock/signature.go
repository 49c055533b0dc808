package s3mock

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// The credentials that the server accepts.
const (
	KeyID  = "test"
	Secret = "invented"
)

var authorization = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=([^/]+)/(\d{8}/[\w-]+/s3/aws4_request), ?SignedHeaders=([^,]+), ?Signature=(\w+)$`)

// checkSignature returns the code with which Amazon S3 refuses a request, or "". The rules are those of
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html.
func checkSignature(r *http.Request, body []byte) string {
	m := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	if m == nil || m[1] != KeyID {
		return "InvalidAccessKeyId"
	}
	scope, signed := m[2], strings.Split(m[3], ";")
	for name := range r.Header {
		if name = strings.ToLower(name); (name == "content-md5" || strings.HasPrefix(name, "x-amz-")) && !slices.Contains(signed, name) {
			return "HeadersNotSigned"
		}
	}
	var headers strings.Builder
	for _, name := range signed {
		value := r.Header.Get(name)
		if name == "host" {
			value = r.Host
		}
		fmt.Fprintf(&headers, "%s:%s\n", name, value)
	}
	payload := r.Header.Get("X-Amz-Content-Sha256")
	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	canonical := strings.Join([]string{r.Method, r.URL.EscapedPath(), query, headers.String(), m[3], payload}, "\n")
	key := []byte("AWS4" + Secret)
	for _, text := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), scope, sha256.Sum256([]byte(canonical)))) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	short, claimed := md5.Sum(body), r.Header.Get("Content-Md5")
	switch {
	case hex.EncodeToString(key) != m[4] || !slices.Contains(signed, "host"):
		return "SignatureDoesNotMatch"
	case payload != "UNSIGNED-PAYLOAD" && payload != fmt.Sprintf("%x", sha256.Sum256(body)):
		return "XAmzContentSHA256Mismatch"
	case claimed != base64.StdEncoding.EncodeToString(short[:]) && (claimed != "" || r.Method == http.MethodPut): // as with Object Lock
		return "BadDigest"
	}
	return ""
}
