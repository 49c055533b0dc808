package gateway

import (
	"fmt"
	"slices"
	"strings"
)

// ObjectGrant lets an account name an object in its requests that no account has made through the gateway,
// such as a vector store or a file in a bucket.
type ObjectGrant struct {
	Account string // *: all
	ID      string // or its beginning, followed by *
}

// ParseObjectGrant reads ACCOUNT=ID.
func ParseObjectGrant(text string) (ObjectGrant, error) {
	account, id, _ := strings.Cut(text, "=")
	if account == "" || id == "" || account != "*" && strings.Contains(account, "*") || strings.Contains(strings.TrimSuffix(id, "*"), "*") {
		return ObjectGrant{}, fmt.Errorf("%q is not ACCOUNT=ID, such as acme=vs_123, acme=gs://bucket/* or *=skill_1", text)
	}
	return ObjectGrant{account, id}, nil
}

// granted reports whether the operator lets an account use an object.
func granted(all []ObjectGrant, account, id string) bool {
	return slices.ContainsFunc(all, func(g ObjectGrant) bool {
		prefix, open := strings.CutSuffix(g.ID, "*")
		return (g.Account == "*" || g.Account == account) && (id == g.ID || open && strings.HasPrefix(id, prefix) && !strings.Contains(id, ".."))
	})
}
