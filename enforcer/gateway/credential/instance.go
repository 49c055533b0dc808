package credential

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"golang.org/x/oauth2"
)

const (
	// instanceHost is the metadata service of EC2 and of Azure's VMs.
	instanceHost = "http://169.254.169.254"
	// instanceHostIPv6 is EC2's other address.
	instanceHostIPv6 = "http://[fd00:ec2::254]"
	// instanceTimeout is shorter than a connection test, which can then say that the service is silent.
	instanceTimeout = 5 * time.Second
	// orInstance ends the advice for a workload identity that is not set up.
	orInstance = ". On a VM, use the type instance_identity"
)

// instanceKeys returns the keys of an EC2 instance's role. It never falls back to the service's first version:
// https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/instance-metadata-security-credentials.html
func instanceKeys(x *exchange, o Options) (k aws.Credentials, err error) {
	if strings.EqualFold(o.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		return k, &Error{Reason: "the server cannot use its instance's role while AWS_EC2_METADATA_DISABLED is set"}
	}
	deadline, cancel := context.WithTimeout(x.deadline, instanceTimeout)
	defer cancel()
	x.deadline = deadline
	x.service = "EC2's metadata service"
	x.advice = "the server must run on EC2 with a role, and a container needs a hop limit of 2"
	host := instanceHost
	if strings.EqualFold(o.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"), "IPv6") {
		host = instanceHostIPv6
	}
	client := imds.New(imds.Options{
		Endpoint:          strings.TrimRight(cmp.Or(o.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), host), "/"),
		ClientEnableState: imds.ClientEnabled,
		EnableFallback:    aws.FalseTernary,
		HTTPClient:        x,
		Retryer:           aws.NopRetryer{},
	})
	return ec2rolecreds.New(func(e *ec2rolecreds.Options) { e.Client = client }).Retrieve(x.deadline)
}

// azureInstanceToken returns a token of a VM's managed identity:
// https://learn.microsoft.com/entra/identity/managed-identities-azure-resources/how-to-use-vm-token
func azureInstanceToken(x *exchange, o Options, scope string) (*oauth2.Token, error) {
	root := strings.TrimRight(cmp.Or(o.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), instanceHost), "/")
	return managedToken(x, o, instanceTimeout, scope, root+"/metadata/identity/oauth2/token?api-version=2018-02-01", "Metadata", "true")
}
