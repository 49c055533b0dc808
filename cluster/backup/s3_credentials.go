package backup

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/bursar-dev/bursar/internal/awshost"
)

// credentialsWait bounds one request for a role's credentials.
const credentialsWait = 20 * time.Second

// findCredentials returns the first source that the environment names, in the order of Amazon's SDKs. The
// instance metadata service is asked only with --s3-instance-role: elsewhere than on EC2, its address may be anybody's.
func findCredentials(o S3Options) (*credentials.Credentials, error) {
	role := func(source, endpoint string, proxied bool) *credentials.Credentials {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		if !proxied {
			transport.Proxy = nil
		}
		client := &http.Client{Transport: transport, Timeout: credentialsWait}
		return credentials.New(&roleSource{source, credentials.IAM{Client: client, Endpoint: endpoint, Region: o.S3Region}})
	}
	switch {
	case os.Getenv("AWS_ACCESS_KEY_ID") != "" && os.Getenv("AWS_SECRET_ACCESS_KEY") != "":
		return credentials.NewStaticV4(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")), nil
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return role("AWS_WEB_IDENTITY_TOKEN_FILE", cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), awshost.URL("sts", o.S3Region)), true), nil
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return role("the container's role", "", false), nil
	case o.S3InstanceRole && os.Getenv("AWS_EC2_METADATA_DISABLED") != "true":
		return role("the instance's role", os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), false), nil
	}
	return nil, errors.New("a bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, give the pod or task a role, or use --s3-instance-role on EC2")
}

// roleSource provides a role's temporary credentials, and names itself in errors.
type roleSource struct {
	name string
	credentials.IAM
}

// RetrieveWithCredContext implements credentials.Provider.
func (s *roleSource) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	key, err := s.IAM.RetrieveWithCredContext(cc)
	if err != nil {
		return key, fmt.Errorf("get credentials from %s: %w", s.name, err)
	}
	return key, nil
}
