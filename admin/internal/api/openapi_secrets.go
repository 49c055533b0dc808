package api

import "github.com/danielgtaylor/huma/v2"

// secretResponses has the operations that always return a secret, which no other response has, and the properties that a caller
// needs from that one response. Requests and responses share a schema, in which these are optional.
var secretResponses = map[string][]string{
	"create-key":       {"id", "secret"},
	"rotate-key":       {"id", "secret"},
	"create-token":     {"id", "token"},
	"create-my-token":  {"id", "token"},
	"create-embed":     {"token"},
	"rotate-directory": {"token"},
}

// responseSchema returns the schema of an operation's response, given that of its type.
func responseSchema(operation string, ofType *huma.Schema) *huma.Schema {
	if required := secretResponses[operation]; required != nil {
		return &huma.Schema{AllOf: []*huma.Schema{ofType}, Required: required}
	}
	return ofType
}
