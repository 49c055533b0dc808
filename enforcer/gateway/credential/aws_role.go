package credential

import (
	"cmp"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"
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
		return errors.New("give a role_arn like arn:aws:iam::111111111111:role/models")
	case !externalID.MatchString(r.ExternalID), len(r.ExternalID) > maxExternalID:
		return errors.New("its external_id must be 2 to 1,224 letters, digits or characters of _+=,.@:/-")
	case !awsRegion.MatchString(region): // it becomes a part of STS's host name
		return errors.New("a role needs an AWS region like us-east-1")
	}
	return nil
}

// assumedWith returns what fetches the role's keys. It asks for no duration: STS refuses a chained role more than an hour.
func (r role) assumedWith(keys keySource) keyFetch {
	return func(x *exchange, o Options) (temporaryKeys, error) {
		form := url.Values{"Action": {"AssumeRole"}, "RoleArn": {r.ARN}}
		if r.ExternalID != "" {
			form.Set("ExternalId", r.ExternalID)
		}
		request, err := requestToSTS(o, form)
		if err == nil {
			err = signer{"sts", o.Region, keys}.Authorize(x.deadline, request)
		}
		if err != nil {
			return temporaryKeys{}, err
		}
		x.service = "the role was not assumed, because STS"
		x.advice = "check role_arn, external_id, the role's trust policy, and the route to STS"
		return keysOfSTS(x, request)
	}
}

// webIdentityKeys exchanges the token of the pod's service account.
func webIdentityKeys(x *exchange, o Options) (k temporaryKeys, err error) {
	arn := o.Getenv("AWS_ROLE_ARN")
	if arn == "" {
		return k, unset("AWS_ROLE_ARN")
	}
	token, err := readFile(o, "AWS_WEB_IDENTITY_TOKEN_FILE")
	if err != nil {
		return k, err
	}
	request, err := requestToSTS(o, url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {arn}, "WebIdentityToken": {token}})
	if err != nil {
		return k, err
	}
	return keysOfSTS(x, request)
}

func requestToSTS(o Options, form url.Values) (*http.Request, error) {
	form.Set("Version", "2011-06-15")
	form.Set("RoleSessionName", cmp.Or(o.Getenv("AWS_ROLE_SESSION_NAME"), "bursar"))
	address := cmp.Or(o.Getenv(variableSTS), "https://sts."+o.Region+".amazonaws.com")
	request, err := http.NewRequest(http.MethodPost, strings.TrimRight(address, "/")+"/", strings.NewReader(form.Encode()))
	if err != nil {
		return nil, unconfigured("%s: %w", variableSTS, err)
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return request, nil
}

func keysOfSTS(x *exchange, request *http.Request) (temporaryKeys, error) {
	body, err := x.send(request)
	if err != nil {
		return temporaryKeys{}, err
	}
	var response struct {
		OfRole        temporaryKeys `xml:"AssumeRoleResult>Credentials"`
		OfWebIdentity temporaryKeys `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	if xml.Unmarshal(body, &response) != nil {
		return temporaryKeys{}, errNoToken
	}
	return cmp.Or(response.OfRole, response.OfWebIdentity), nil
}
