package input

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
)

const maxSecretBytes = 8 << 10

// assignment matches a line of a .env file. The padding of base64 is no assignment.
var assignment = regexp.MustCompile(`(?m)^(export +\w+|[A-Z0-9]+(_[A-Z0-9]+)+|TOKEN|KEY|SECRET) *= *[^=\s]`)

// Secret reads a file that holds one secret and nothing else.
func Secret(r io.Reader) (string, error) {
	text, err := ReadAll(r, maxSecretBytes)
	if err != nil {
		return "", err
	}
	secret := strings.TrimSpace(string(text))
	switch {
	case secret == "":
		return "", ErrEmpty
	case assignment.MatchString(secret):
		return "", &Error{Why: "it holds NAME=value: put only the value in the file"}
	case strings.ContainsAny(secret[:1], `"'`) && strings.HasSuffix(secret, secret[:1]):
		return "", &Error{Why: "the secret is in quotes: remove them"}
	}
	return secret, nil
}

// FromEnvironment returns s, or for $NAME and ${NAME} the variable's value, which must not be empty.
func FromEnvironment(s string) (string, error) {
	name, ok := strings.CutPrefix(s, "$")
	if !ok {
		return s, nil
	}
	if strings.HasPrefix(name, "{") && strings.HasSuffix(name, "}") {
		name = name[1 : len(name)-1]
	}
	if s = os.Getenv(name); s == "" {
		return "", fmt.Errorf("$%s is not set", name)
	}
	return s, nil
}
