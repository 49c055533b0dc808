package credential

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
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
	age     time.Duration // of the keys that it gives out, which last an hour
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
	expires := time.Now().Add(time.Hour - s.age).UTC()
	keys := fmt.Sprintf(`{"Code":"Success","AccessKeyId":"OWN","SecretAccessKey":"s","Token":"t","Expiration":%q}`, expires.Format(time.RFC3339))
	token := fmt.Sprintf(`{"access_token":"%s,%s","expires_on":"%d"}`, r.Form.Get("resource"), r.Form.Get("client_id"), expires.Unix())
	hasSession := r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session"
	switch request := r.Method + " " + r.URL.Host + r.URL.Path; {
	case request == "PUT ec2.test/latest/api/token" && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds"))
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
	seconds, _ := strconv.Atoi(r.Form.Get("DurationSeconds"))
	isValid := r.Form.Get("Action") == "AssumeRole" && r.Form.Has("RoleSessionName") && seconds <= 3600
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
		{"bedrock", withRole(instance, "acme"), []string{"AWS_EC2_METADATA_DISABLED", "TRUE"}, "AWS_EC2_METADATA_DISABLED is set"},
		{"bedrock", withRole(instance, "acme"), []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://v1.test"}, "EC2's metadata service responded with 401"},
		{"bedrock", workload, []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", ""}, "On a VM, use the type instance_identity"},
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
		{`{"type":"instance_identity","role_arn":"models"}`, "eu-west-1", "needs a role_arn"},
		{`{"type":"instance_identity","external_id":"acme"}`, "eu-west-1", "needs a role_arn"},
		{withRole(ownKeys, "a b"), "eu-west-1", "external_id must be"},
		{withRole(ownKeys, strings.Repeat("a", maxExternalID+1)), "eu-west-1", "external_id must be"},
		{withRole(ownKeys, "acme"), "s3", "needs an AWS region"},
		{`{"type":"instance_identity","endpoint":"http://other.test"}`, "eu-west-1", "Give only the type"},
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

func TestAWSIsAskedAtTheAddressOfItsPartitionAndMode(t *testing.T) {
	ipv6 := []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "", "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "IPv6"}
	for _, c := range []struct{ text, region, want string }{
		{withRole(ownKeys, "acme"), "eusc-de-east-1", "sts.eusc-de-east-1.amazonaws.eu"},
		{withRole(ownKeys, "acme"), "cn-north-1", "sts.cn-north-1.amazonaws.com.cn"},
		{instance, "eu-west-1", "[fd00:ec2::254]"},
	} {
		var asked []string
		o := new(identityServices).options(t, "bedrock", ipv6...)
		o.Region = c.region
		o.Machine = service(func(w http.ResponseWriter, r *http.Request) {
			asked = append(asked, r.URL.Host)
			w.WriteHeader(http.StatusForbidden) // after which the library's default is IMDSv1
		})
		s, _ := Parse(c.text, o)
		if _, err := authorize(s, "/"); err == nil || len(asked) != 1 || asked[0] != c.want {
			t.Errorf("%v were asked, want %s once: %v", asked, c.want, err)
		}
	}
}

func TestAWSsLibraryTakesNothingFromTheProcess(t *testing.T) {
	for name := range strings.FieldsSeq(`AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_PROFILE AWS_REGION AWS_ENDPOINT_URL AWS_ENDPOINT_URL_STS
		AWS_EC2_METADATA_SERVICE_ENDPOINT AWS_EXECUTION_ENV AWS_LAMBDA_FUNCTION_NAME _X_AMZN_TRACE_ID`) {
		t.Setenv(name, "unasked")
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, text := range []string{ownKeys, instance, workload} {
		services := new(identityServices)
		o := services.options(t, "bedrock")
		o.Machine = service(func(w http.ResponseWriter, r *http.Request) {
			if sent := fmt.Sprint(r.URL, r.Header); strings.Contains(sent, "unasked") {
				t.Errorf("%s sends %s", text, sent)
			}
			services.serve(w, r)
		})
		s, _ := Parse(withRole(text, "acme"), o)
		if _, err := authorize(s, "/"); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOnlyAnInstancesKeysOutliveTheirExpiry(t *testing.T) {
	for _, c := range []struct {
		text   string
		status int // of the service, two hours later; 200: it has only expired keys
		works  bool
	}{
		{instance, 503, true}, {instance, 200, true}, {instance, 404, false}, {workload, 503, false}, {workload, 200, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			services, status := new(identityServices), http.StatusOK
			o := services.options(t, "bedrock")
			o.Machine = service(func(w http.ResponseWriter, r *http.Request) {
				if status != http.StatusOK {
					w.WriteHeader(status)
					return
				}
				services.serve(w, r)
			})
			s, _ := Parse(c.text, o)
			if _, err := authorize(s, "/"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Hour)
			services.age, status = 2*time.Hour, c.status
			if _, err := authorize(s, "/"); (err == nil) != c.works {
				t.Errorf("%+v: %v", c, err)
			}
		})
	}
}

func TestAnUnreadableResponseOfAWSIsNotQuoted(t *testing.T) {
	for _, body := range []string{
		"", "<invented-secret>", `{"Expiration":"invented-secret"}`, "<AssumeRoleResponse><AssumeRoleResult/></AssumeRoleResponse>",
		"<AssumeRoleResponse><AssumeRoleResult><Credentials/></AssumeRoleResult></AssumeRoleResponse>",
	} {
		for _, text := range []string{withRole(ownKeys, "acme"), instance, workload} {
			o := new(identityServices).options(t, "bedrock")
			o.Machine = service(func(w http.ResponseWriter, _ *http.Request) { reply(w, body) })
			s, _ := Parse(text, o)
			if _, err := authorize(s, "/"); !errors.Is(err, errNoToken) {
				t.Errorf("%s, %s: %v", text, body, err)
			}
		}
	}
}

func TestAzuresIdentityIsAskedAgainAfterAPassingFailure(t *testing.T) {
	for _, c := range []struct{ status, failures, requests int }{
		{404, 1, 2}, {410, 5, 6}, {429, 2, 3}, {500, 3, 4}, {503, 9, 6}, {400, 9, 1}, {403, 9, 1},
	} {
		for _, text := range []string{instance, workload} {
			synctest.Test(t, func(t *testing.T) {
				services, requests := new(identityServices), 0
				o := services.options(t, "azure")
				o.Machine = service(func(w http.ResponseWriter, r *http.Request) {
					if requests++; requests <= c.failures || r.Context().Err() != nil {
						w.WriteHeader(c.status)
						return
					}
					services.serve(w, r)
				})
				s, _ := Parse(text, o)
				if _, err := authorize(s, "/"); requests != c.requests || (err == nil) != (c.failures < c.requests) {
					t.Errorf("%s, %+v: %d requests: %v", text, c, requests, err)
				}
			})
		}
	}
}

func TestACallerWhoseTimeEndsAmidAzuresRetriesLearnsTheCause(t *testing.T) {
	for _, text := range []string{instance, workload} {
		synctest.Test(t, func(t *testing.T) {
			o := new(identityServices).options(t, "azure")
			o.Machine = service(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotFound) })
			s, _ := Parse(text, o)
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			r, _ := http.NewRequest(http.MethodGet, "https://models.test/", nil)
			err := s.Authorize(ctx, r)
			failure, isNamed := errors.AsType[*Error](err)
			if !isNamed || !strings.Contains(failure.Reason, "identity service responded with 404; check that") {
				t.Errorf("%s: %v", text, err)
			}
			time.Sleep(time.Minute) // the retries end
		})
	}
}
