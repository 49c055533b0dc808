package client

import (
	"fmt"
	"os"
	"strings"
)

// The environment is read only by a client that is given no endpoints. So BURSAR_TOKEN never goes to an address that
// the program has chosen, even if the program's own token is empty by mistake.

// The variables that `bursar dev` prints. The command line reads them too.
const (
	envEndpoint = "BURSAR_ENDPOINT"
	envAdmin    = "BURSAR_ADMIN"
	envToken    = "BURSAR_TOKEN"
)

// fromEnvironment returns the endpoints that a variable lists. If needsToken is true, it also returns BURSAR_TOKEN.
func fromEnvironment(variable string, needsToken bool) (endpoints []string, token string, err error) {
	for item := range strings.SplitSeq(os.Getenv(variable), ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		if !strings.Contains(item, "://") {
			item = "http://" + item
		}
		endpoints = append(endpoints, item)
	}
	if len(endpoints) == 0 {
		return nil, "", fmt.Errorf("no endpoints were given, and %s is not set", variable)
	}
	if _, err := baseURLs(endpoints); err != nil {
		return nil, "", fmt.Errorf("%s: %w", variable, err)
	}
	if !needsToken {
		return endpoints, "", nil
	}
	token = strings.TrimSpace(os.Getenv(envToken))
	if token == "" {
		return nil, "", fmt.Errorf("no token was given, and %s is not set", envToken)
	}
	if err := checkToken(token); err != nil {
		return nil, "", fmt.Errorf("%s: %w", envToken, err)
	}
	return endpoints, token, nil
}
