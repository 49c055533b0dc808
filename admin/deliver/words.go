package deliver

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

// wording is an alert as a person reads it.
type wording struct {
	headline string // what has happened, without a full stop; the subject of a mail
	rest     string // goes on from there: the numbers, what it stops, and what to do
}

func say(headline, format string, args ...any) wording {
	return wording{headline, fmt.Sprintf(format, args...)}
}

// sentence says what an alert says, for people.
func sentence(a *client.Alert, n Names) string {
	w := wordingOf(a, n)
	return w.headline + w.rest
}

func wordingOf(a *client.Alert, n Names) wording {
	if x := summaryOf(a); x != nil {
		return summaryWording(x, n.Entity)
	}
	for _, word := range []func(*client.Alert, Names) wording{restWording, creditWording, budgetWording, requestWording, accessWording, operationsWording} {
		if w := word(a, n); w.headline != "" {
			return w
		}
	}
	return say(n.Entity+" has an alert", ": %s.", strings.TrimSpace(a.Event+" "+a.Target))
}

// amount writes an amount of the alert's capability.
func (n Names) amount(x *int64) string {
	if x == nil {
		return "unlimited"
	}
	return client.FormatAmount(n.Unit, *x, n.Decimals)
}

// grammar returns the holder of a budget with "has" and with "is", and their possessive.
func (n Names) grammar() (has, is, their string) {
	switch {
	case n.Reader && n.Person:
		return "You have", "You are", "your"
	case n.Person:
		return n.Entity + " has", n.Entity + " is", "their"
	}
	return n.Entity + " has", n.Entity + " is", "its"
}

func budgetWording(a *client.Alert, n Names) wording {
	has, is, their := n.grammar()
	budget, calls := fmt.Sprintf("%s of %s %s", n.amount(a.Used), n.amount(a.Limit), each(a.Cadence)), their+" calls"
	if len(a.Models) > 0 {
		budget, calls = budget+" for "+strings.Join(a.Models, ", "), calls+" to those models"
	}
	var headline, effect string
	switch a.Event {
	case schema.EventThreshold:
		headline, effect = fmt.Sprintf("%s used %d%% of %s budget", has, a.Threshold, their), "At the limit, "+calls+" are refused."
	case schema.EventExhausted:
		headline = has + " used up " + their + " budget"
		if hasSomethingLeft(a, 0) {
			headline = has + " too little of " + their + " budget left for a call"
			calls = "calls that cost more than what is left"
		}
		effect = "Until it resets or is raised, " + calls + " are refused."
		if a.ResetsAt == nil {
			effect = "Until it is raised, " + calls + " are refused."
		}
	case schema.EventSoftExceeded:
		headline = is + " over " + their + " budget"
	case schema.EventPace:
		headline, effect = is+" on pace to use up "+their+" budget on "+mail.Time(*a.ExhaustedAt, n.Zone), "After that, "+calls+" are refused."
	default:
		return wording{}
	}
	if a.Enforcement == string(schema.Soft) || effect == "" {
		effect = "This budget only warns, and does not refuse calls."
	}
	switch {
	case a.ResetsAt == nil:
	case a.ResetsAt.After(a.At):
		effect += " It resets on " + mail.Time(*a.ResetsAt, n.Zone) + "."
	default: // a node handed on late what was used then
		effect = "That period ended on " + mail.Time(*a.ResetsAt, n.Zone) + ", so no calls are refused because of this now."
	}
	if a.HasBookings {
		budget += ", including booked bills or fees"
	}
	return say(headline, ": %s. %s", budget, effect)
}

// restWording words an alert about the unallocated rest of a budget.
func restWording(a *client.Alert, n Names) wording {
	if !a.Unallocated {
		return wording{}
	}
	headline := n.Entity + " has used up the unallocated part of its budget"
	if hasSomethingLeft(a, 0) {
		headline = n.Entity + " has too little of its unallocated budget left for a call"
	}
	w := say(headline, ": %s of %s. The remainder is set aside for allocations, so calls without one are refused. Add to the budget, or lower an allocation.",
		n.amount(a.Used), n.amount(a.Limit))
	if a.ResetsAt != nil {
		w.rest += " It resets on " + mail.Time(*a.ResetsAt, n.Zone) + "."
	}
	return w
}

// hasSomethingLeft reports whether the alert of a refusal has come before its budget was used up.
func hasSomethingLeft(a *client.Alert, overageLimit int64) bool {
	return a.Used != nil && a.Limit != nil && *a.Used-overageLimit < *a.Limit
}

// creditWording words an alert about a budget with credit grants.
func creditWording(a *client.Alert, n Names) wording {
	var x client.CreditAlert
	if a.Assignment == "" || json.Unmarshal(a.Details, &x) != nil {
		return wording{}
	}
	has, is, their := n.grammar()
	balance := n.amount(&x.CreditRemaining)
	left := balance + " left"
	if x.Overdraft > 0 {
		balance = "overdrawn by " + n.amount(&x.Overdraft)
		left = "the balance is " + balance
	}
	switch a.Event {
	case schema.EventCreditLow:
		return say(is+" low on credits", ": %s.", left)
	case schema.EventAllocationsShort:
		return say(is+" short of credits for "+their+" allocations", ". The balance is %s, so it cannot cover the %s still allocated to budgets. What is left is shared by those budgets, so all other calls are refused.",
			balance, n.amount(&x.Allocated))
	case schema.EventPeriodClosed:
		var p client.PlanPeriod
		_ = json.Unmarshal(a.Details, &p) // it is an object, as was seen above
		return say(n.Entity+": a billing period has closed", ". Usage was %s, and overage was %s. Of the unused credits, %s rolled over and %s expired.",
			n.amount(&p.Used), n.amount(&p.Overage), n.amount(&p.RolledOver), n.amount(&p.Expired))
	case schema.EventCreditExpired:
		return say(fmt.Sprintf("%s: %s from the credit grant %s expired unused", n.Entity, n.amount(&x.Expired), x.Grant), ". The balance is now %s.", balance)
	case schema.EventExhausted:
		if hasSomethingLeft(a, x.OverageLimit) {
			return say(has+" too few credits for a call", ", so the call was refused. The balance is %s.", balance)
		}
		return say(is+" out of credits", ", and %s calls are refused. The balance is %s.", their, balance)
	case schema.EventPace:
		outlook := " on pace to run out of credits on "
		if x.OverageLimit > 0 {
			outlook = " on pace to go into overage on "
		}
		return say(is+outlook+mail.Time(*a.ExhaustedAt, n.Zone), ". Usage in this billing period is %s of %s, and the balance is %s.", n.amount(a.Used), n.amount(a.Limit), balance)
	case schema.EventSoftExceeded:
		if x.Overage > 0 {
			return say(is+" in overage", ". The overage is %s so far, and its limit is %s. Overage is invoiced when the billing period closes.", n.amount(&x.Overage), n.amount(&x.OverageLimit))
		}
		return say(is+" out of credits", ", but %s calls are still allowed. The balance is %s.", their, balance)
	}
	return wording{}
}

func requestWording(a *client.Alert, n Names) wording {
	x := n.Request
	if x == nil {
		return wording{}
	}
	asker, what := cmp.Or(a.TargetName, "An access token"), n.amount(&x.Amount)+" more"
	if isOwnBudget := n.Person && x.AskedBy(n.Member); !isOwnBudget {
		what += " for " + n.Entity
	}
	if a.Event == schema.EventRequestMade {
		w := say(asker+" asks for "+what, ", until %s.", mail.Time(time.UnixMilli(x.Until), n.Zone))
		if x.ByCall {
			w.rest += " Calls are waiting for the decision."
		}
		return w.withReason(x.Reason)
	}
	whose := "the request of " + cmp.Or(a.TargetName, "an access token")
	if n.Reader {
		whose = "your request"
	}
	decider := cmp.Or(n.Decider, "An admin")
	if a.Event == schema.EventDenied {
		return say(decider+" denied "+whose, " for %s. The limit has not changed.", what).withReason(x.Answer)
	}
	w := say(decider+" approved "+whose, " for %s.", what)
	if g := n.Raise; g != nil { // an approver may give another amount
		w.rest += fmt.Sprintf(" The limit is %s higher until %s.", n.amount(&g.Amount), mail.Time(time.UnixMilli(g.Until), n.Zone))
	}
	return w
}

func (w wording) withReason(reason string) wording {
	if reason != "" {
		w.rest += " Reason: " + reason
	}
	return w
}

// accessWording words the alerts about keys, people and what they spend.
func accessWording(a *client.Alert, n Names) wording {
	target := cmp.Or(a.TargetName, a.Target)
	switch a.Event {
	case schema.EventSpike:
		return spikeWording(a, n)
	case schema.EventCacheFailing:
		return cacheWording(a, n)
	case schema.EventKeyCreated:
		return say(n.Entity+" has a new API key", ": %s.", target)
	case schema.EventKeyRevoked:
		return say("The API key "+target+" was revoked", " in %s. Its calls are refused from now on.", n.Entity)
	case schema.EventKeyExposed:
		return say("The API key "+target+" was exposed", " in a request to a model. The gateway masked the key, but the app that sent the request has probably saved the key in a transcript on disk. The exposed key still works, so rotate it now.")
	case schema.EventKeyExpiring:
		return expiryWording(a, n, target)
	case schema.EventKeyOwnerLeft:
		return say(n.Entity+" has API keys that stopped working when Bursar was upgraded", ". The owners of these keys have left, or no longer have a role there. If you still need a key, give it a new owner.")
	case schema.EventMemberInvited:
		return say(target+" was invited to "+n.Entity, ". They can sign in once they accept.")
	case schema.EventMemberLocked:
		return say(target+" is temporarily locked out", " after too many failed sign-in attempts. Their API keys still work.")
	case schema.EventTrustUnsafe:
		return say("A trusted token issuer of "+n.Entity+" was turned off when Bursar was upgraded", ". Its settings were unsafe: anyone could get a token from %s that Bursar would accept. To turn the issuer back on, edit it to require a JWT claim that only your own tokens have.", a.Target)
	}
	return wording{}
}

func spikeWording(a *client.Alert, n Names) wording {
	var x client.Spike
	if json.Unmarshal(a.Details, &x) != nil {
		return wording{}
	}
	has, model := x.Who+" has", ""
	if n.Reader {
		has = "You have"
	}
	if x.Model != "" {
		model = ". The model with the most spend is " + x.Model
	}
	if x.Driver != "" {
		model += ". The main reason for the increase is " + client.SpendDriver{ID: x.Driver}.Reason()
	}
	usual := "on a usual day"
	if x.New {
		usual = "a day for the average member or key"
	}
	amount := dollars
	if x.Capability != "" {
		amount = func(credits int64) string { return client.FormatAmount(x.Capability, credits, x.Decimals) }
	}
	return say(has+" spent "+amount(x.Spent)+" today", ", compared with %s %s%s. No calls are refused because of this. If the spend is unexpected, look for an agent in a loop or a leaked key.", amount(x.Usual), usual, model)
}

var cacheRemedies = map[string]string{
	"idle":     " The cache expires between calls. In Claude Code, ENABLE_PROMPT_CACHING_1H=1 keeps it for an hour.",
	"switched": " The calls switch between models or providers, which do not share a cache.",
	"other":    " Look for a hook, a tool or a proxy that changes the start of the prompt.",
}

func cacheWording(a *client.Alert, n Names) wording {
	var x client.CacheFailure
	if json.Unmarshal(a.Details, &x) != nil {
		return wording{}
	}
	whose, where := "The prompt cache of "+cmp.Or(a.TargetName, n.Entity), cmp.Or(x.Model, "a model")
	if n.Reader {
		whose = "Your prompt cache"
	}
	if x.Provider != "" {
		where += " at " + x.Provider
	}
	return say(whose+" is failing", ". In one conversation, most of the recent calls to %s missed the cache. That cost about %s extra. No calls are refused because of this.%s",
		where, dollars(x.Excess), cacheRemedies[x.Cause])
}

func retirementWording(a *client.Alert) wording {
	var x client.Retirement
	_ = json.Unmarshal(a.Details, &x) // the text stands without them
	w := say("The model "+a.Target+" will be retired", " on %s. Calls to it may fail from that day, so switch to another model.", cmp.Or(x.RetiresOn, "a day soon"))
	if len(x.Keys) > 0 {
		w.rest += " These API keys still use it: " + x.KeyNames() + "."
	}
	return w
}

// operationsWording words the alerts about providers, prices, the books and the cluster.
func operationsWording(a *client.Alert, n Names) wording {
	var details struct {
		StandIn      string    `json:"stand_in"`
		LastReportAt time.Time `json:"last_report_at"`
		Summary, Fix string
		notice.Expiry
	}
	_ = json.Unmarshal(a.Details, &details) // the rest of each text stands without them
	switch a.Event {
	case schema.EventProvider:
		return say("The provider "+a.Target+" is failing", ". Calls to its models will fail unless another provider offers the same model.")
	case schema.EventStatement:
		return say("The statement "+a.Target+" of "+n.Entity+" is final", ". Its amounts no longer change.")
	case schema.EventPriceMissing:
		if details.StandIn != "" {
			return say("The model "+a.Target+" has no price yet", ", so its calls are charged at the price of %s for now. The charges are corrected when the model gets its own price. "+
				"An operator can get newer prices with `bursar prices refresh --now`.", details.StandIn)
		}
		return say("Calls to the model "+a.Target+" are refused", ", because the model has no price. Without a price, a hard budget cannot count their cost. "+
			"An operator can set a price with `bursar prices set MODEL --in USD --out USD`, or get newer prices with `bursar prices refresh --now`.")
	case schema.EventModelRetiring:
		return retirementWording(a)
	case schema.EventPriceChanged:
		return say("The daily refresh of prices needs your review", ": %s. To see a model's prices, run: bursar prices show MODEL", details.Summary)
	case schema.EventCertificateExpiring:
		return say("Renew the "+details.Name+" certificate of "+details.Node, ". It is valid until %s, and connections that use it will fail after that. For instructions, run: bursar doctor",
			mail.Time(details.ExpiresAt, n.Zone))
	case schema.EventTokenExpiring:
		return say("The access token "+details.Name+" expires on "+mail.Time(details.ExpiresAt, n.Zone), ". Create a new token with `bursar token create`, and switch your programs to it. Then revoke the old token, %s.", a.Target)
	case schema.EventCapacityLow:
		return say(n.Entity+" is close to one of Bursar's capacity limits", ": %s. To make room, %s.", details.Summary, details.Fix)
	case schema.EventCapacityFull:
		return say(n.Entity+" has reached one of Bursar's capacity limits", ": %s. To make room, %s.", details.Summary, details.Fix)
	case schema.EventNodeLost:
		var loss fsm.Loss
		_ = json.Unmarshal(a.Details, &loss) // the cluster has written them
		return say("The node "+loss.Node+" was lost", ", and %s. If the node's disk still exists, start the node one more time to add the missing calls to the ledger.", loss.Gap())
	case schema.EventNodeSilent:
		return say("The node "+details.Node+" is not responding", ". Its share of each budget was released, so that calls can spend it. Calls that only this node knows may exceed a limit by up to that share. Start the node again, or replace it. For instructions, run: bursar doctor")
	case schema.EventNodeReturned:
		return say("The node "+details.Node+" is back", ". It adds the calls that only it knew to the ledger. To see whether they exceeded a limit, run: bursar budget overspend ACCOUNT BUDGET")
	case schema.EventBackupFailed:
		if !details.LastReportAt.IsZero() {
			return say("The cluster's backups have stopped", ". The backup job has reported nothing for over a day. Check that `bursar backups run` is running and that its token is valid.")
		}
		return say("A backup of the cluster failed", ". AI calls are not affected. To see why it failed, run: bursar backups status")
	case schema.EventReconciliationDiffers:
		return say("The ledger differs from the cost report "+a.Target, ". Some calls may have gone to the provider without passing through Bursar. To see which days and models differ, open the Providers page.")
	case schema.EventReconciliationFailed:
		return say("Reconciliation with the cost report "+a.Target+" keeps failing", ". The cause is on the Providers page.")
	case "channel.test":
		return say("This is a test", ". Alerts of this account will come here.")
	}
	return wording{}
}

func each(c *client.Cadence) string {
	if c == nil || c.Every == string(schema.EveryNever) {
		return "in total"
	}
	if c.Count > 1 {
		return fmt.Sprintf("per %d %ss", c.Count, c.Every)
	}
	return "per " + c.Every
}

// unescaped has what Slack would read as a mention or a link. An entity may have any name.
var unescaped = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackMessage is the body of a call of Slack. It is plain text: in markup, Slack takes a bare @here or address in
// a name for a mention or a link.
func slackMessage(text, link string, paragraphs ...string) map[string]any {
	const maxRunes = 500 // a section has at most 3,000 characters, and escaping may make five of one
	const linesPerSection = 6
	if runes := []rune(text); len(runes) > maxRunes {
		text = string(runes[:maxRunes]) + "…"
	}
	text = unescaped.Replace(bidi.Strip(text))
	section := func(text string) any {
		return map[string]any{"type": "section", "text": map[string]any{"type": "plain_text", "text": text, "emoji": false}}
	}
	blocks := []any{section(text)}
	for _, p := range paragraphs {
		for lines := range slices.Chunk(strings.Split(bidi.Strip(p), "\n"), linesPerSection) {
			blocks = append(blocks, section(unescaped.Replace(strings.Join(lines, "\n"))))
		}
	}
	if link != "" {
		markup := "<" + unescaped.Replace(link) + "|Approve or deny>"
		blocks = append(blocks, map[string]any{"type": "section", "text": map[string]any{"type": "mrkdwn", "text": markup, "verbatim": true}})
	}
	return map[string]any{"text": text, "mrkdwn": false, "blocks": blocks}
}

// webhookMessage is the body of a webhook's call, as Standard Webhooks has it.
type webhookMessage struct {
	Type      string       `json:"type"`
	Timestamp time.Time    `json:"timestamp"`
	Data      client.Alert `json:"data"`
}

func expiryWording(a *client.Alert, n Names, name string) wording {
	var key client.Key
	_ = json.Unmarshal(a.Details, &key) // the cluster has written them
	when, fix := "soon", "Create a new key, or ask an admin to extend this key's expiry date"
	if key.ExpiresAt != nil {
		when = "on " + mail.Time(*key.ExpiresAt, n.Zone)
	}
	if key.RotationRenews {
		fix = "Rotate it to get a new secret and a new expiry"
	}
	return say("The API key "+name+" expires "+when, ". Its calls in %s are refused from then on. %s.", n.Entity, fix)
}
