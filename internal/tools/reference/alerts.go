package reference

import "io/fs"

var alertEvents = map[string]string{
	"budget.threshold_reached":   "Usage reaches a threshold. Several reached together make one alert.",
	"budget.exhausted":           "A hard limit refuses its first call of a period, or usage reaches it. A refusal raises none while most of the limit is unused, or if the call is larger than the whole limit. Once in a period, and again after the limit or the balance has risen, or after a switch between hard and soft. A refusal with something left has `used` below `limit`. With `unallocated`, only calls without an allocation stop. A channel that takes only thresholds gets it as the threshold 100.",
	"budget.soft_limit_exceeded": "Usage exceeds a soft limit, also one that was reported as exhausted while it was hard.",
	"budget.pace":                "At this rate the budget runs out before it resets. Not in the first tenth of a period.",
	"spend.spike":                "A member, a shared key, a customer or the account [spends far more than usual](../alerts.md#spikes).",
	"certificate.expiring":       "A node's [certificate](../runbook.md#bursarcertificateexpiring) expires within 30 days, or has expired. Once a week, in the operators' account.",
	"node.lost":                  "A node was removed or replaced without having stopped in order. The ledger [may lack its calls](../runbook.md#bursarnodelost) between `from` and `to`. Once, in the operators' account.",
	"node.silent":                "A node has been [down](../runbook.md#bursarnodedown) for 75 s without having stopped in order, so its leases were released. Only with `--replace-after`. Once for each outage, in the operators' account.",
	"node.returned":              "A node is back after `node.silent`. Its late events [may exceed a limit](../guarantees.md#when-a-node-stays-silent). In the operators' account.",
	"capacity.low":               "One of Bursar's own limits is 80% reached, such as the values of a default's tag. Once a week, in its account, or else in the operators'.",
	"capacity.full":              "One of Bursar's own limits is reached, so what would exceed it is refused. Once a week.",
	"token.expiring":             "An access token that was made for longer expires within 30 days. Once a week, in its account, or else in the operators'.",
	"cache.failing":              "The [prompt cache](../reports.md#hear-when-a-cache-breaks) of a member or a shared key keeps missing. Once a day for each.",
	"model.retiring":             "A model that the account uses [is retired](../alerts.md#retiring-models) within 30 days. Once for each model and date.",
	"summary.weekly":             "A week has ended, and a channel names this event: the [weekly summary](../alerts.md#a-weekly-summary).",
	"key.created":                "An API key is created.",
	"key.revoked":                "An API key is revoked.",
	"key.exposed":                "The gateway [masks a key](../coding-agents.md#a-key-in-the-transcript) in a request.",
	"key.owner_left":             "An upgrade stops personal keys whose owners had left or had [no role there](../keys-and-policies.md#keys-without-a-role).",
	"key.expiring":               "An API key [expires](../keys-and-policies.md#let-keys-expire) in 14 days, in 3 days, or in 12 hours.",
	"credit.low":                 "A [prepaid balance](../credits.md#the-balance) falls to its `low_balance`.",
	"credit.period_closed":       "A customer's [billing period](../credits.md#closed-periods) has ended.",
	"credit.allocations_short":   "A balance has less left than its [allocations](../credits.md#allocated-credits) have. Once in each of their periods.",
	"credit.expired":             "A credit grant ends with credits left.",
	"trust.unsafe":               "An upgrade stops a [trust whose tokens strangers can get](../people.md#public-issuers).",
	"member.invited":             "A member is invited.",
	"member.locked":              "A member is locked out after failed sign-ins.",
	"request.created":            "More budget is [requested](../budgets.md#ask-for-more).",
	"request.approved":           "A request is approved.",
	"request.denied":             "A request is denied.",
	"provider.failing":           "Five requests in a row to a provider fail.",
	"price.missing":              "A model has no price. It is refused, or charged as the relative that `stand_in` names.",
	"price.changed":              "The [daily refresh](../prices.md#newer-prices) changes a price greatly.",
	"statement.finalized":        "A month is closed.",
	"reconciliation.differs":     "A day differs from a [cost report](../ledger.md#daily-reconciliation).",
	"reconciliation.failed":      "Three runs of a cost report in a row fail.",
	"backup.failed":              "A [scheduled backup](../backups.md#schedule-backups) fails, or its job has reported nothing for 25 hours.",
}

// AlertEvents returns the page of the events that an alert can have.
func AlertEvents(source fs.FS) (string, error) {
	d := newDeclarations(source)
	var events []string
	for _, e := range d.table("fsm", "AlertEvents") {
		events = append(events, d.text("fsm", e))
	}
	p := newPage("Alert events")
	p.block("A [channel](../alerts.md#channels) chooses its events with `--events`, by name or as a group such as `budget.*`.")
	p.table([]string{"Event", "Sent when"}, d.described("alert event", events, alertEvents))
	return p.String(), d.err
}
