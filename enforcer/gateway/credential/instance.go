package credential

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
)

const (
	// instanceHost is the metadata service of EC2 and of Azure's VMs.
	instanceHost = "http://169.254.169.254"
	// instanceTimeout is shorter than a connection test, which can then say that the service is silent.
	instanceTimeout = 5 * time.Second
	// orInstance ends the advice for a workload identity that is not set up.
	orInstance = "; on a VM, use the type instance_identity"
)

// instanceKeys returns the keys of an EC2 instance's role. It never falls back to the service's first version:
// https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/instance-metadata-security-credentials.html
func instanceKeys(x *exchange, o Options) (k temporaryKeys, err error) {
	if strings.EqualFold(o.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		return k, &Error{Reason: "AWS_EC2_METADATA_DISABLED keeps the server from its instance's role"}
	}
	deadline, cancel := context.WithTimeout(x.deadline, instanceTimeout)
	defer cancel()
	x.deadline = deadline
	x.service = "EC2's metadata service"
	root := strings.TrimRight(cmp.Or(o.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), instanceHost), "/")

	x.advice = "the server must run on EC2, and a container needs a hop limit of 2"
	session, err := x.do(http.MethodPut, root+"/latest/api/token", "", "X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
	if err != nil {
		return k, err
	}
	x.advice = "check that the instance has a role"
	get := func(name string) ([]byte, error) {
		address := root + "/latest/meta-data/iam/security-credentials/" + url.PathEscape(name)
		return x.do(http.MethodGet, address, "", "X-Aws-Ec2-Metadata-Token", strings.TrimSpace(string(session)))
	}
	name, err := get("")
	if err != nil {
		return k, err
	}
	body, err := get(strings.TrimSpace(string(name)))
	if err == nil && json.Unmarshal(body, &k) != nil {
		err = errNoToken
	}
	return k, err
}

// azureInstanceToken returns a token of a VM's managed identity:
// https://learn.microsoft.com/entra/identity/managed-identities-azure-resources/how-to-use-vm-token
func azureInstanceToken(x *exchange, o Options, scope string) (*oauth2.Token, error) {
	deadline, cancel := context.WithTimeout(x.deadline, instanceTimeout)
	defer cancel()
	x.deadline = deadline
	root := strings.TrimRight(cmp.Or(o.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), instanceHost), "/")
	return managedToken(x, o, scope, root+"/metadata/identity/oauth2/token?api-version=2018-02-01", "Metadata", "true")
}
