package credential

import (
	"cmp"
	"errors"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

// variableSTS names an address of STS in place of the region's.
const variableSTS = "AWS_ENDPOINT_URL_STS"

// role is an IAM role that a credential's keys assume, usually in another AWS account.
type role struct {
	ARN        string `json:"role_arn"`
	ExternalID string `json:"external_id"`
}

// The limits are those of https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRole.html
const maxExternalID = 1224

var (
	roleARN    = regexp.MustCompile(`^arn:aws[a-z-]*:iam::[0-9]{12}:role/[!-~]{1,576}$`)
	externalID = regexp.MustCompile(`^([\w+=,.@:/-]{2,})?$`)
	awsRegion  = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-[0-9]+$`)
)

func (r role) check(region string) error {
	switch {
	case !roleARN.MatchString(r.ARN):
		return errors.New("it needs a role_arn like arn:aws:iam::111111111111:role/models")
	case !externalID.MatchString(r.ExternalID), len(r.ExternalID) > maxExternalID:
		return errors.New("its external_id must be 2 to 1,224 letters, digits or characters of _+=,.@:/-")
	case !awsRegion.MatchString(region): // it becomes a part of STS's host name
		return errors.New("a role needs an AWS region like us-east-1")
	}
	return nil
}

// assumedWith returns what fetches the role's keys.
func (r role) assumedWith(keys keySource) keyFetch {
	return func(x *exchange, o Options) (aws.Credentials, error) {
		own, err := keys(x.deadline)
		if err != nil {
			return aws.Credentials{}, err
		}
		x.service = "the role was not assumed, because STS"
		x.advice = "check role_arn, external_id, the role's trust policy, and the route to STS"
		client := newSTS(x, o, credentials.NewStaticCredentialsProvider(own.AccessKeyID, own.SecretAccessKey, own.SessionToken))
		return stscreds.NewAssumeRoleProvider(client, r.ARN, func(a *stscreds.AssumeRoleOptions) {
			a.RoleSessionName = sessionName(o)
			a.Duration = time.Hour // STS refuses a chained role more
			if r.ExternalID != "" {
				a.ExternalID = &r.ExternalID
			}
		}).Retrieve(x.deadline)
	}
}

// webIdentityKeys exchanges the token of the pod's service account.
func webIdentityKeys(x *exchange, o Options) (k aws.Credentials, err error) {
	arn := o.Getenv("AWS_ROLE_ARN")
	if arn == "" {
		return k, unset("AWS_ROLE_ARN")
	}
	token, err := readFile(o, "AWS_WEB_IDENTITY_TOKEN_FILE")
	if err != nil {
		return k, err
	}
	return stscreds.NewWebIdentityRoleProvider(newSTS(x, o, nil), arn, podToken(token), func(w *stscreds.WebIdentityRoleOptions) {
		w.RoleSessionName = sessionName(o)
	}).Retrieve(x.deadline)
}

// podToken is the token of a pod's service account.
type podToken string

// GetIdentityToken implements stscreds.IdentityTokenRetriever.
func (t podToken) GetIdentityToken() ([]byte, error) { return []byte(t), nil }

func sessionName(o Options) string { return cmp.Or(o.Getenv("AWS_ROLE_SESSION_NAME"), "bursar") }

// newSTS returns a client of the STS of o's region, in that region's partition. Without keys it signs nothing.
func newSTS(x *exchange, o Options, keys aws.CredentialsProvider) *sts.Client {
	settings := sts.Options{Region: o.Region, Credentials: keys, HTTPClient: x, Retryer: aws.NopRetryer{}}
	if address := o.Getenv(variableSTS); address != "" {
		settings.BaseEndpoint = &address
	}
	return sts.New(settings)
}
