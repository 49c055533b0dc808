package credential

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	instance   = `{"type":"instance_identity"}`
	ownKeys    = `{"type":"aws_keys","access_key_id":"OWN","secret_access_key":"invented-secret"}`
	modelsRole = "arn:aws:iam::111111111111:role/team/models"
)

func withRole(credential, externalID string) string {
	return strings.Replace(credential, "}", fmt.Sprintf(`,"role_arn":%q,"external_id":%q}`, modelsRole, externalID), 1)
}

// identityServices refuses what EC2's metadata service, a container's agent, STS and Azure's two services refuse.
type identityServices struct {
	assumed atomic.Int64 // requests to STS
	stsDown atomic.Bool
}

var addresses = map[string]string{
	"AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://ec2.test/", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://task.test/keys",
	"AZURE_POD_IDENTITY_AUTHORITY_HOST": "http://vm.test", "IDENTITY_ENDPOINT": "http://app.test/token", "IDENTITY_HEADER": "proof",
}

// options has the addresses, and further variables as names and values in turn.
func (s *identityServices) options(t *testing.T, cloud string, variables ...string) Options {
	return Options{Cloud: cloud, Region: "eu-west-1", Outbound: unused(t), Machine: service(s.serve), Getenv: func(name string) string {
		for i := 0; i < len(variables); i += 2 {
			if variables[i] == name {
				return variables[i+1]
			}
		}
		return addresses[name]
	}}
}

func (s *identityServices) serve(w http.ResponseWriter, r *http.Request) {
	const roles = "GET ec2.test/latest/meta-data/iam/security-credentials/"
	r.ParseForm()
	expires := time.Now().Add(time.Hour).UTC()
	keys := fmt.Sprintf(`{"AccessKeyId":"OWN","SecretAccessKey":"s","Token":"t","Expiration":%q}`, expires.Format(time.RFC3339))
	token := fmt.Sprintf(`{"access_token":"%s,%s","expires_on":"%d"}`, r.Form.Get("resource"), r.Form.Get("client_id"), expires.Unix())
	hasSession := r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session"
	switch request := r.Method + " " + r.URL.Host + r.URL.Path; {
	case request == "PUT ec2.test/latest/api/token" && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "":
		reply(w, "session")
	case request == roles && hasSession:
		reply(w, "gateway\n")
	case request == roles+"gateway" && hasSession, request == "GET task.test/keys":
		reply(w, keys)
	case request == "POST sts.eu-west-1.amazonaws.com/":
		s.assume(w, r, expires)
	case request == "GET vm.test/metadata/identity/oauth2/token" && r.Header.Get("Metadata") == "true" && r.Form.Has("api-version"),
		request == "GET app.test/token" && r.Header.Get("X-Identity-Header") == "proof" && r.Form.Get("api-version") == "2019-08-01":
		reply(w, token)
	default:
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func (s *identityServices) assume(w http.ResponseWriter, r *http.Request, expires time.Time) {
	n := s.assumed.Add(1)
	signature := r.Header.Get("Authorization")
	isSigned := strings.Contains(signature, "Credential=OWN/") && strings.Contains(signature, "/eu-west-1/sts/")
	isTrusted := r.Form.Get("RoleArn") == modelsRole && r.Form.Get("ExternalId") == "acme"
	isValid := r.Form.Get("Action") == "AssumeRole" && r.Form.Has("RoleSessionName") && !r.Form.Has("DurationSeconds")
	if !isSigned || !isTrusted || !isValid || s.stsDown.Load() {
		http.Error(w, "<Error><Code>AccessDenied</Code><Message>invented-secret</Message></Error>", http.StatusForbidden)
		return
	}
	fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE%d</AccessKeyId><SecretAccessKey>s</SecretAccessKey>`+
		`<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, n, expires.Format(time.RFC3339))
}

func TestEachIdentitySignsInOrNamesTheCause(t *testing.T) {
	for _, c := range []struct {
		cloud, text string
		variables   []string
		want        string // in the header or in the error's reason
	}{
		{"bedrock", instance, nil, "Credential=OWN/"},
		{"bedrock_mantle", instance, nil, "/eu-west-1/bedrock-mantle/"},
		{"bedrock", withRole(instance, "acme"), nil, "Credential=ROLE1/"},
		{"bedrock", withRole(workload, "acme"), nil, "/eu-west-1/bedrock/"},
		{"bedrock_mantle", withRole(ownKeys, "acme"), nil, "Credential=ROLE1/"},
		{"bedrock", withRole(workload, "other"), nil, "STS responded with 403 (AccessDenied); check role_arn, external_id"},
		{"bedrock", withRole(instance, "acme"), []string{"AWS_EC2_METADATA_DISABLED", "TRUE"}, "AWS_EC2_METADATA_DISABLED keeps"},
		{"bedrock", withRole(instance, "acme"), []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://v1.test"}, "EC2's metadata service responded with 401"},
		{"bedrock", workload, []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", ""}, "on a VM, use the type instance_identity"},
		{"azure", instance, nil, "Bearer https://cognitiveservices.azure.com,"},
		{"azure", instance, []string{"AZURE_CLIENT_ID", "c"}, "Bearer https://cognitiveservices.azure.com,c"},
		{"azure", instance, []string{"AZURE_AUTHORITY_HOST", "https://login.microsoftonline.us/"}, "Bearer https://cognitiveservices.azure.us,"},
		{"azure", `{"type":"instance_identity","scope":"api://own/.default"}`, nil, "Bearer api://own,"},
		{"azure", workload, []string{"AZURE_CLIENT_ID", "c"}, "Bearer https://cognitiveservices.azure.com,c"},
		{"azure", workload, []string{"IDENTITY_HEADER", "stale"}, "Azure's identity service responded with 401"},
		{"azure", workload, []string{"IDENTITY_ENDPOINT", ""}, "or IDENTITY_ENDPOINT and IDENTITY_HEADER"},
	} {
		s, err := Parse(c.text, new(identityServices).options(t, c.cloud, c.variables...))
		if err != nil {
			t.Fatal(err)
		}
		h, err := authorize(s, "/")
		got := h.Get("Authorization")
		if failed, ok := errors.AsType[*Error](err); ok {
			got = failed.Reason
		}
		if !strings.Contains(got, c.want) || strings.Contains(fmt.Sprint(err), "invented-secret") {
			t.Errorf("%+v: %s (%v)", c, got, err)
		}
	}
}

func TestAnAccountCanUseOnlyItsOwnSecret(t *testing.T) {
	hasSecret := map[string]bool{"aws_keys": true, "entra": true, "service_account": true}
	for cloud, types := range sources {
		for name := range types {
			text := `{"type":"` + name + `"}`
			for _, text := range []string{text, withRole(text, "acme")} {
				_, err := Parse(text, Options{Cloud: cloud, Region: "eu-west-1", Own: true})
				if isRefused := strings.Contains(fmt.Sprint(err), "only the cluster's providers"); isRefused == hasSecret[name] {
					t.Errorf("%s at %s: %v", text, cloud, err)
				}
			}
		}
	}

	o := new(identityServices).options(t, "bedrock")
	o.Own = true
	o.Outbound, o.Machine = o.Machine, o.Outbound
	s, _ := Parse(withRole(ownKeys, "acme"), o)
	if h, err := authorize(s, "/"); !strings.Contains(h.Get("Authorization"), "=ROLE1/") {
		t.Errorf("an account's keys do not assume a role: %v", err)
	}
}

func TestRoleThatCannotWorkIsRefused(t *testing.T) {
	for _, c := range []struct{ text, region, want string }{
		{`{"type":"instance_identity","role_arn":"models"}`, "eu-west-1", "give a role_arn"},
		{`{"type":"instance_identity","external_id":"acme"}`, "eu-west-1", "give a role_arn"},
		{withRole(ownKeys, "a b"), "eu-west-1", "external_id must be"},
		{withRole(ownKeys, strings.Repeat("a", maxExternalID+1)), "eu-west-1", "external_id must be"},
		{withRole(ownKeys, "acme"), "s3", "needs an AWS region"},
		{`{"type":"instance_identity","endpoint":"http://other.test"}`, "eu-west-1", "alone"},
	} {
		_, err := Parse(c.text, Options{Cloud: "bedrock", Region: c.region, Outbound: unused(t), Machine: unused(t)})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.80s: %v, want %s", c.text, err, c.want)
		}
	}
}

func TestRoleIsRenewedOnceUnderLoadAndOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		services := new(identityServices)
		s, _ := Parse(withRole(instance, "acme"), services.options(t, "bedrock"))
		burst := func(after time.Duration, requests int64) {
			t.Helper()
			time.Sleep(after)
			var callers sync.WaitGroup
			for range 50 {
				callers.Go(func() {
					if h, err := authorize(s, "/"); !strings.Contains(h.Get("Authorization"), "=ROLE") {
						t.Errorf("%v: %v", h, err)
					}
				})
			}
			callers.Wait()
			synctest.Wait()
			if got := services.assumed.Load(); got != requests {
				t.Errorf("STS was asked %d times, want %d", got, requests)
			}
		}
		burst(0, 1)
		burst(50*time.Minute, 1)
		burst(6*time.Minute, 2)
		services.stsDown.Store(true)
		burst(56*time.Minute, 3)
		services.stsDown.Store(false)
		burst(time.Hour, 4)
	})
}
