package credential

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// service stands for every token service and metadata server. It is a transport without a network, so no
// test can reach a real one.
type service http.HandlerFunc

func (s service) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s(w, r)
	return w.Result(), nil
}

func unused(t *testing.T) service {
	return func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was asked", r.URL) }
}

func reply(w http.ResponseWriter, body string) {
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, body)
}

const granted = `{"access_token":"granted","token_type":"Bearer","expires_in":3600}`

func authorize(s Source, path string) (http.Header, error) {
	r, _ := http.NewRequest(http.MethodPost, "https://provider.test"+path, strings.NewReader("{}"))
	err := s.Authorize(context.Background(), r)
	return r.Header, err
}

func file(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

var testKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, _ := rsa.GenerateKey(rand.Reader, 1024)
	return key
})

func keyFile(tokenURL string) string {
	der, _ := x509.MarshalPKCS8PrivateKey(testKey())
	text, _ := json.MarshalIndent(map[string]string{
		"type": "service_account", "project_id": "p", "client_email": "robot@p.test", "token_uri": tokenURL,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
	}, "", " ")
	return string(text)
}

const (
	entraSecret = `{"type":"entra","tenant_id":"t","client_id":"c","client_secret":"invented-secret"}`
	workload    = `{"type":"workload_identity"}`
	entraURL    = "POST https://login.microsoftonline.com/t/oauth2/v2.0/token"
)

func TestEachSourceAsksItsServiceAndSignsIn(t *testing.T) {
	expires := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	pod := file(t, "pod-token\n")
	type step struct{ request, has, reply string }
	for name, c := range map[string]struct {
		cloud, text, path string
		env               map[string]string
		steps             []step
		want              string
	}{
		"entra": {"azure", entraSecret, "/openai/v1/responses", nil,
			[]step{{entraURL, "client_id=c&client_secret=invented-secret&grant_type=client_credentials&scope=https%3A%2F%2Fcognitiveservices", granted}}, "Bearer granted"},
		"entra for Foundry": {"azure", entraSecret, "/anthropic/v1/messages", nil, []step{{entraURL, "scope=https%3A%2F%2Fai.azure.com", granted}}, "Bearer granted"},
		"AKS": {"azure", workload, "/", map[string]string{"AZURE_TENANT_ID": "t", "AZURE_CLIENT_ID": "c", "AZURE_FEDERATED_TOKEN_FILE": pod, "AZURE_AUTHORITY_HOST": "https://entra.test/"},
			[]step{{"POST https://entra.test/t/oauth2/v2.0/token", "client_assertion=pod-token&client_assertion_type=urn", granted}}, "Bearer granted"},
		"AKS in a sovereign cloud": {"azure", workload, "/", map[string]string{"AZURE_TENANT_ID": "t", "AZURE_CLIENT_ID": "c", "AZURE_FEDERATED_TOKEN_FILE": pod, "AZURE_AUTHORITY_HOST": "https://login.microsoftonline.us/"},
			[]step{{"POST https://login.microsoftonline.us/t/oauth2/v2.0/token", "scope=https%3A%2F%2Fcognitiveservices.azure.us", granted}}, "Bearer granted"},
		"AKS with a scope": {"azure", `{"type":"workload_identity","scope":"own"}`, "/", map[string]string{"AZURE_TENANT_ID": "t", "AZURE_CLIENT_ID": "c", "AZURE_FEDERATED_TOKEN_FILE": pod, "AZURE_AUTHORITY_HOST": "https://entra.test/"},
			[]step{{"POST https://entra.test/t/oauth2/v2.0/token", "scope=own", granted}}, "Bearer granted"},
		"service account": {"vertex", keyFile(""), "/", nil, []step{{"POST https://oauth2.googleapis.com/token", "jwt-bearer", granted}}, "Bearer granted"},
		"key file of the machine": {"vertex", workload, "/", map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": file(t, keyFile("https://google.test/token"))},
			[]step{{"POST https://google.test/token", "jwt-bearer", granted}}, "Bearer granted"},
		"GKE": {"vertex", workload, "/", map[string]string{"GCE_METADATA_HOST": "metadata.test"},
			[]step{{"GET http://metadata.test/computeMetadata/v1/instance/service-accounts/default/token", "Metadata-Flavor:[Google]", granted}}, "Bearer granted"},
		"federation": {"vertex", workload, "/", map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": file(t, `{"type":"external_account","audience":"a","subject_token_type":"jwt",`+
			`"token_url":"https://sts.test/token","service_account_impersonation_url":"https://iam.test/robot","credential_source":{"file":"`+pod+`"}}`)},
			[]step{
				{"POST https://sts.test/token", "subject_token=pod-token", granted},
				{"POST https://iam.test/robot", "Bearer granted", `{"accessToken":"robot","expireTime":"` + expires + `"}`},
			}, "Bearer robot"},
		"IRSA": {"bedrock", workload, "/", map[string]string{"AWS_ROLE_ARN": "role", "AWS_WEB_IDENTITY_TOKEN_FILE": pod, "AWS_ENDPOINT_URL_STS": "https://sts.test"},
			[]step{{"POST https://sts.test/", "RoleArn=role&RoleSessionName=bursar&Version=2011-06-15&WebIdentityToken=pod-token",
				`<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>ASIA1</AccessKeyId>` +
					`<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>` + expires + `</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`}},
			"AWS4-HMAC-SHA256 Credential=ASIA1/"},
		"EKS Pod Identity": {"bedrock", workload, "/", map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://agent.test/keys", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": pod},
			[]step{{"GET http://agent.test/keys", "Authorization:[pod-token]", `{"AccessKeyId":"ASIA2","SecretAccessKey":"s","Token":"t","Expiration":"` + expires + `"}`}},
			"AWS4-HMAC-SHA256 Credential=ASIA2/"},
	} {
		t.Run(name, func(t *testing.T) {
			steps := c.steps
			asked := service(func(w http.ResponseWriter, r *http.Request) {
				r.ParseForm()
				got := fmt.Sprint(r.Header, r.PostForm.Encode())
				if len(steps) == 0 || r.Method+" "+r.URL.String() != steps[0].request || !strings.Contains(got, steps[0].has) {
					t.Errorf("%s %s %s, want %+v", r.Method, r.URL, got, steps)
					return
				}
				if assertion := r.PostForm.Get("assertion"); assertion != "" && verifyAssertion(assertion) != nil {
					t.Error("the assertion is not signed by the key")
				}
				reply(w, steps[0].reply)
				steps = steps[1:]
			})
			ofMachine := strings.Contains(c.text, workloadIdentity)
			o := Options{Cloud: c.cloud, Region: "eu-west-1", Own: !ofMachine, Outbound: asked, Machine: unused(t), Getenv: func(name string) string { return c.env[name] }}
			if ofMachine {
				o.Outbound, o.Machine = o.Machine, o.Outbound
			}
			s, err := Parse(c.text, o)
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second time with the token that is kept
				if h, err := authorize(s, c.path); err != nil || !strings.HasPrefix(h.Get("Authorization"), c.want) {
					t.Errorf("%v: %v", h, err)
				}
			}
		})
	}
}

func TestCredentialCannotPointAtTheServersFilesOrNetwork(t *testing.T) {
	for _, c := range []struct {
		cloud, text string
		own         bool
		want        string
	}{
		{"azure", workload, true, "only the cluster's providers"},
		{"azure", `{"type":"workload_identity","authority":"https://other.test"}`, false, "scope"},
		{"bedrock", workload, true, "only the cluster's providers"},
		{"vertex", workload, true, "only the cluster's providers"},
		{"bedrock", `{"type":"workload_identity","token_file":"/file"}`, false, "Give only the type"},
		{"vertex", `{"type":"external_account","credential_source":{"executable":{"command":"program"}}}`, false, "must be service_account or workload_identity"},
		{"vertex", keyFile("http://internal.test/token"), true, "own provider, token_uri must be"},
		{"azure", strings.Replace(entraSecret, "{", `{"authority":"https://login.microsoftonline.com.internal.test",`, 1), true, "own provider, authority must be"},
		{"azure", strings.Replace(entraSecret, "client_id", "invented-secret", 1), false, "only these fields"},
		{"azure", `{"type":"entra"}`, false, "needs tenant_id"},
		{"vertex", `{"type":"service_account","client_email":"e","private_key":"invented-secret"}`, false, "RSA private_key"},
		{"bedrock", `{"type":"aws_keys","secret_access_key":"invented-secret`, false, "not valid JSON"},
	} {
		_, err := Parse(c.text, Options{Cloud: c.cloud, Region: "r", Own: c.own, Outbound: unused(t), Machine: unused(t)})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "invented-secret") {
			t.Errorf("%.80s: %v, want %s", c.text, err, c.want)
		}
	}
}

func TestFailureSaysWhyWithoutASecret(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{401, `{"error":"invalid_client","error_description":"invented-secret is wrong"}`, "the token service responded with 401 (invalid_client)"},
		{302, "", "the token service responded with 302"},
		{200, `{"error":"invalid_client","error_description":"invented-secret is wrong"}`, errNoToken.Reason},
		{200, `{"access_token":"invented-secret\r\nX: y"}`, errNoToken.Reason},
		{200, `{"access_token":"a","padding":[` + strings.Repeat("0,", maxValues) + `0]}`, errNoToken.Reason},
		{200, `{"access_token":"a","expires_in":-1}`, "the token service gave a token that has expired"},
		{200, `<html>invented-secret`, "no token could be obtained"},
	} {
		s, _ := Parse(entraSecret, Options{Cloud: "azure", Outbound: service(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Location", "https://elsewhere.test")
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		})})
		h, err := authorize(s, "/")
		if failed, ok := errors.AsType[*Error](err); !ok || failed.Reason != c.want || strings.Contains(err.Error(), "invented-secret") || len(h) > 0 {
			t.Errorf("%s: %v, want %s", c.body, err, c.want)
		}
	}
}

func TestTokenIsRenewedAheadAndOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		var down atomic.Bool
		s, _ := Parse(entraSecret, Options{Cloud: "azure", Outbound: service(func(w http.ResponseWriter, _ *http.Request) {
			n := asked.Add(1)
			if time.Sleep(time.Second); down.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			reply(w, fmt.Sprintf(`{"access_token":"t%d","expires_in":3600}`, n))
		})})
		expect := func(after time.Duration, token string, waits bool, fetches int64) {
			t.Helper()
			time.Sleep(after)
			began := time.Now()
			var callers sync.WaitGroup
			for range 20 {
				callers.Go(func() {
					if h, err := authorize(s, "/"); strings.TrimPrefix(h.Get("Authorization"), "Bearer ") != token || (err == nil) != (token != "") {
						t.Errorf("%v: %v, want %q", h, err, token)
					}
				})
			}
			callers.Wait()
			if synctest.Wait(); time.Since(began) > 0 != waits || asked.Load() != fetches {
				t.Errorf("token %q took %v and %d fetches in all, want %d", token, time.Since(began), asked.Load(), fetches)
			}
		}
		expect(0, "t1", true, 1)
		expect(56*time.Minute, "t1", false, 2)
		expect(time.Minute, "t2", false, 2)
		down.Store(true)
		expect(56*time.Minute, "t2", false, 3)
		expect(5*time.Minute, "", true, 4)
		expect(0, "", false, 4)
		down.Store(false)
		expect(retryAfter, "t5", true, 5)
	})
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{entraSecret, workload, keyFile(""), `{"type":"aws_keys","access_key_id":"a","secret_access_key":"s"}`, `{"type":"entra","TYPE":"workload_identity"}`, instance, withRole(ownKeys, "acme")} {
		f.Add(text, granted)
	}
	f.Fuzz(func(t *testing.T, text, answer string) {
		for cloud := range sources {
			s, err := Parse(text, Options{Cloud: cloud, Region: "r", Own: true, Machine: unused(t), Outbound: service(func(w http.ResponseWriter, r *http.Request) {
				if host := "https://" + r.URL.Host; !strings.Contains(strings.Join(append(googleTokenURLs[:2:2], authorities...), "/ ")+"/", host+"/") {
					t.Errorf("an account's credential asks %s", r.URL)
				}
				reply(w, answer)
			})})
			if err == nil {
				if h, err := authorize(s, "/"); (err == nil) != (h.Get("Authorization") != "") {
					t.Errorf("%v: %v", h, err)
				}
			}
		}
	})
}

func verifyAssertion(assertion string) error {
	signed, err := jose.ParseSignedCompact(assertion, []jose.SignatureAlgorithm{jose.RS256})
	if err == nil {
		_, err = signed.Verify(&testKey().PublicKey)
	}
	return err
}
