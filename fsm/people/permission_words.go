package people

import "strings"

var resourceWords = map[string]string{
	"entity": "teams and customers", "assignment": "budgets", "key": "keys", "policy": "policies", "member": "members",
	"role": "roles", "ledger": "calls and costs", "statement": "statements", "alert": "alerts", "provider": "providers",
	"content": "log exports and guardrails", "audit": "the audit trail", "token": "access tokens", "account": "settings",
}

var permissionWords = map[Permission]string{
	KeyOwn:            "create personal keys",
	PersonErase:       "erase people",
	"request:read":    "see requests for more",
	"request:write":   "ask for more",
	RequestApprove:    "approve requests for more",
	"ledger:write":    "set retention and write off lost calls",
	LedgerCorrect:     "correct calls",
	LedgerBook:        "book bills, refunds and moves, and set cost centers",
	"statement:write": "change invoice details",
	StatementFinalize: "finalize statements",
	CreditGrant:       "give and refund credits",
	UsageRead:         "see sums of usage",
}

// Words returns what the permission allows, as the console's form of a role lists it: "change keys".
func (p Permission) Words() string {
	if words, ok := permissionWords[p]; ok {
		return words
	}
	resource, action, _ := strings.Cut(string(p), ":")
	if action == "read" {
		return "see " + resourceWords[resource]
	}
	return "change " + resourceWords[resource]
}
