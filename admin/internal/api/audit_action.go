package api

import "strings"

// AuditAction returns what the audit trail calls an operation's writes, whether they are done or refused. So one
// filter finds both. It follows from the operation's id: put-entities is entity.put.
func AuditAction(operation string) string {
	if action, ok := irregularActions[operation]; ok {
		return action
	}
	verb, noun, _ := strings.Cut(strings.Replace(operation, "-my-", "-", 1), "-")
	if stem, ok := strings.CutSuffix(noun, "ies"); ok {
		noun = stem + "y"
	}
	return strings.ReplaceAll(strings.TrimSuffix(noun, "s"), "-", "_") + "." + verb
}

// irregularActions has the operations whose action does not follow from their id.
var irregularActions = map[string]string{
	"adjust-event":            "ledger.adjust",
	"refund-event":            "ledger.adjust",
	"confirm-totp":            "totp.create",
	"delete-account-provider": "provider.delete",
	"end-my-session":          "session.delete",
	"end-my-sessions":         "session.delete",
	"finish-my-passkey":       "passkey.create",
	"mark-exported":           "ledger.exported",
	"merge-prices":            "prices.put",
	"put-account-provider":    "provider.put",
	"compare-balances":        "credit_grant.put",
	"put-entity-policies":     "entity.policies",
	"put-invoice-settings":    "invoice.put",
	"put-member-roles":        "member.roles",
	"put-my-summary":          "channel.put",
	"put-policy-bindings":     "policy.bind",
	"put-prices":              "prices.put",
	"put-retention":           "ledger.retention",
	"replay-delivery":         "channel.replay",
	"reprice-events":          "ledger.reprice",
	"resume-periods":          "cluster.resume_periods",
	"revoke-member-keys":      "member.revoke_keys",
	"rotate-directory":        "directory.put",
	"rotate-keyset":           "keyset.put",
	"set-member-end-date":     "member.end_date",
	"sign-out":                "session.delete",
	"sign-out-member":         "member.sign_out",
	"sync-entities":           "entity.put",
	"write-off-segment":       "ledger.write_off",
	"test-account-provider":   "provider.test",

	"delete-account-cost-report": "cost_report.delete",
	"put-account-cost-report":    "cost_report.put",
	"write-off-cluster-segment":  "ledger.write_off",
	"run-account-cost-report":    "cost_report.run",
}
