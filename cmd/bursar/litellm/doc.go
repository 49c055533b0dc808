// Package litellm translates a LiteLLM proxy's configuration, and the responses of its management API,
// into what Bursar needs to take its place. It does no I/O: `bursar import litellm` writes the plan.
//
// A limit that Bursar cannot express exactly becomes a stricter one, or a note. A model or a tool whose protection
// cannot be imported is left out. Every setting is imported or reported. No secret appears in a note or a problem.
//
//	export.go       the rows of /key/list, /team/list and the other lists
//	config.go       config.yaml and its includes
//	manifest.go     config.yaml within a Kubernetes ConfigMap
//	setting.go      the values of config.yaml, and the report of those that nothing has read
//	deployment.go   the items of model_list, and their shares of a group's calls
//	names.go        where each name that clients send goes
//	plan.go         the result, and what is reported with it
//	consequence.go  what a note means for calls
//	prices.go       the deployments' own prices
//	fallbacks.go    the models that are tried when one fails
//	tree.go         organizations, teams, projects, users, keys and end users
//	budget.go       budgets, their periods, and what was spent
//	policy.go       allowed models and rate limits
//	guardrails.go   guardrails, and who has them
//	mcp.go          MCP servers, and which keys may call their tools
//	providers.go    the providers that serve those names
//	counterparts.go each provider's address and credential
//	identity.go     deployments that sign in without a secret
//	provider_budget.go the providers' budgets
//	translation.go  the APIs in which they are called
package litellm
