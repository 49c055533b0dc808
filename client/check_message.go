package client

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

// RefusalMessage says why a call was refused, whose budget it was and when that resets. Nodes and gateways word
// their refusals with it. An application reads CheckResponse.Message.
func RefusalMessage(why *CheckResponse) string {
	message := bidi.Strip(explainRefusal(why))
	if why.Help == "" {
		return message
	}
	return message + " " + why.Help
}

// keyRulesPrefix begins the generated id of the policy in which the console keeps the rules of one key.
const keyRulesPrefix = "rules-key_"

// serviceLimitReached is all that a vendor's customer learns of the vendor's own budget.
const serviceLimitReached = "A spending limit of this service has been reached."

func explainRefusal(why *CheckResponse) string {
	d := why.DeniedBy
	mayBeToken := why.Code == CodeKeyUnknown || why.Code == CodeKeyExpired
	isAboutModel := why.Code == CodeModelBlocked || why.Code == CodeTierBlocked
	hidesPolicy := isAboutModel || why.AboveCustomer // a vendor's customers read this, and the policy's id is the vendor's
	isByPolicy := d == nil && why.Policy != "" && why.Detail != ""
	switch {
	case why.Detail == stillReservedAhead:
		return stillReservedAhead
	case why.Foreign: // the key's holder may not read that entity
		return "This request is also charged to somebody else, such as another team or customer, and their budget or policy refuses it."
	case d != nil && why.AboveCustomer:
		return serviceLimitReached
	case why.Code == CodeProviderBlocked && why.PaysInCredits(): // who pays in credits does not learn the provider
		return "This API key may not use the provider of this model."
	case hidesPolicy && why.Detail != "":
		return "This call is refused: " + why.Detail + "."
	case isByPolicy && strings.HasPrefix(why.Policy, keyRulesPrefix):
		return "This key's rules refuse this call: " + why.Detail + "."
	case isByPolicy:
		return fmt.Sprintf("The policy %q refuses this call: %s.", why.Policy, why.Detail)
	case why.Code == CodeKeyDisabled && why.Detail != "":
		return "This API key is disabled, because " + why.Detail + "."
	case why.Code == CodeToolBlocked && why.Detail != "":
		return "This call is refused: " + why.Detail + "."
	case why.Code == CodeMemberBlocked && why.Detail != "":
		return "This call is refused, because " + why.Detail + "."
	case why.Code == CodeEntityBlocked && why.Detail != "":
		return "This call is refused, because " + why.Detail + "."
	case why.Code == CodeEntityArchived && why.Detail != "":
		return "This call is refused, because " + why.Detail + "."
	case why.Code == CodeEntityUnknown && why.Detail != "":
		return "This call is refused, because " + why.Detail + "."
	case mayBeToken && why.Detail != "":
		return "This token is refused: " + why.Detail + "."
	case why.Code == CodeTooManySubjects && why.Detail != "":
		return "This call is refused, because " + why.Detail + "."
	case d == nil && why.Code == CodeModelUnpriced && why.Detail != "":
		return why.Detail
	case d == nil:
		return cmp.Or(reasons[why.Code], "Bursar refuses this call: "+string(why.Code)+".")
	}
	return explainBudget(why) + d.unknownNameAdvice()
}

// unknownNameAdvice says what to do if the budget is that of a name without an entity, and is otherwise empty. It names
// the budget's entity, because another customer may have an entity with that ID.
func (d *Denial) unknownNameAdvice() string {
	const remedy = " Create the entity, or correct the ID."
	tag, name, _ := strings.Cut(d.Subject, ":")
	place := cmp.Or(d.Name, d.Entity)
	switch {
	case tag != "unknown_entity" && tag != "unknown_customer":
		return ""
	case name == "*":
		return " The call names an ID, and no entity has this ID in " + place + ". Unknown names share this budget if they are too many, or are not valid." + remedy
	}
	return fmt.Sprintf(" The call names %q, and no entity has this ID in %s.", name, place) + remedy
}

// reasons are refusals without numbers, in a sentence for the one who called.
var reasons = map[Code]string{
	CodeKeyUnknown:     "Bursar does not know this API key. Use a Bursar key, which begins with bk_.",
	CodeKeyRevoked:     "This API key has been revoked. Use another key.",
	CodeKeyExpired:     "This API key has expired. Use another key.",
	CodeKeyDisabled:    "This API key is disabled. Use another key, or ask an admin to enable it.",
	CodeAccountFrozen:  "The account is frozen.",
	CodeEntityArchived: "This call is refused, because it is charged to an archived team, project or customer.",
	CodeEntityUnknown:  "This request names a team, customer or other entity that does not exist. Check the IDs that it sends.",
	CodeModelBlocked:   "This API key may not use this model.",
	CodeTierBlocked:    "This API key may not use this service tier.",
	CodeToolBlocked:    "This API key may not use this tool.",
	CodeIPBlocked:      "This API key may not be used from this address.",
	CodeMemberBlocked:  "This API key may not be used for this member.",
	CodeRateLimited:    "Rate or concurrency limit exceeded.",

	CodeLeaseUnreachable: "This call could not be decided, because the rest of its budget is leased to a Bursar node that is down. Such calls fail until the node returns or its leases are freed.",
}

// budgetPeriods are cadences as they stand before the word "budget".
var budgetPeriods = map[string]string{
	"minute": "per-minute", "hour": "hourly", "day": "daily", "week": "weekly", "month": "monthly", "quarter": "quarterly", "year": "yearly",
}

// explainBudget says which budget has refused a call, how full it is, and what the caller can do:
//
//	Daily budget exceeded for key laptop: $19.94 of $20.00 used. It resets at 00:00 UTC. This request needs $0.07.
func explainBudget(why *CheckResponse) string {
	d := why.DeniedBy
	isVendors := d.Capability == "usd" || strings.HasPrefix(d.Subject, SubjectProvider+":")
	if isVendors && why.PaysInCredits() { // who pays in credits learns neither the cost nor the provider
		return serviceLimitReached
	}
	if d.CreditRemaining != nil {
		return explainCredits(why)
	}
	amount := func(n int64) string { return why.amount(roundedUp(d.Capability, n)) }
	title := strings.TrimSpace(budgetPeriods[string(d.Cadence.Every)] + " budget")
	if d.Cadence.Count > 1 {
		title = fmt.Sprintf("%d-%s budget", d.Cadence.Count, d.Cadence.Every)
	}
	if d.Unallocated {
		title = "unallocated " + strings.ToLower(title)
	}
	if len(d.Models) > 0 {
		title += " on " + strings.Join(d.Models, ", ")
	}
	// A stream that is cut has used what it holds.
	used, reserved := d.Used+d.Own, d.Reserved-d.Own
	s := fmt.Sprintf("%s%s exceeded for %s: ", strings.ToUpper(title[:1]), title[1:], d.spender())
	isEmpty := d.Limit == 0 && used == 0 && reserved == 0
	switch {
	case isEmpty && d.awaitsCredits():
		s = fmt.Sprintf("Not enough credits for %s: it has no plan or grant that gives it %s", d.spender(), strings.ReplaceAll(d.Capability, "_", " "))
	case isEmpty:
		s += "its limit is " + why.limit(0)
	default:
		s += why.used(used) + " of " + why.limit(d.Limit) + " used"
	}
	if reserved > 0 {
		s += ", and " + amount(reserved) + " reserved"
	}
	needs := why.needs(amount)
	switch {
	case isEmpty && why.Code == CodeExceedsLimit:
		s += needs + "."
	case why.Code == CodeExceedsLimit && needs == "":
		s += "."
	case why.Code == CodeExceedsLimit:
		s += needs + ", which is more than the whole budget."
	case d.ResetsAt != nil:
		s += ". It resets " + resetTime(d) + needs + "."
	default:
		s += needs + "."
	}
	if d.Unallocated {
		s += " Calls without an allocation cannot spend what is set aside for others."
	}
	if d.HasBookings {
		s += " The amount used includes booked bills or fees."
	}
	if lackedWaitingPlace(why) {
		s += " " + noWaitingPlace + ". Retry the request."
	} else if why.Detail != "" { // a gateway says what has become of its request for more
		return s + " " + why.Detail
	}
	if why.RequestURL != "" {
		s += " Ask for more: " + why.RequestURL
	}
	return s
}

// awaitsCredits reports whether the budget has the form that a vendor gives to customers until they get a plan or a grant.
func (d *Denial) awaitsCredits() bool {
	isCustomersOwn := d.Type == "customer" && d.Subject == "" && !d.Unallocated
	isSold := d.Capability != "usd" && len(d.Models) == 0
	return isCustomersOwn && isSold && d.Cadence.Every == "never"
}

// DeniedUnknownAmount reports whether a budget has refused a call of unknown cost. Such a call asks for the smallest
// unit, so DeniedBy.Requested is no amount to show.
func (r *CheckResponse) DeniedUnknownAmount() bool {
	d := r.DeniedBy
	if d == nil || d.Requested != 1 {
		return false
	}
	return r.followsCost(d.Capability) || strings.HasSuffix(d.Capability, "tokens")
}

// needs says how much the request needs.
func (r *CheckResponse) needs(amount func(int64) string) string {
	if r.DeniedUnknownAmount() {
		return ""
	}
	return ". This request needs " + amount(r.DeniedBy.Requested)
}

// spender names whose budget it is, as "key laptop" or "end user u-17".
func (d *Denial) spender() string {
	kind, name := d.Type, cmp.Or(d.Name, d.Entity)
	if d.Subject != "" {
		kind, name, _ = strings.Cut(d.Subject, ":")
	}
	if kind == SubjectProvider {
		kind = "provider"
	}
	if kind == SubjectTool {
		kind = "coding tool"
	}
	return strings.TrimSpace(strings.ReplaceAll(kind, "_", " ") + " " + name)
}

// resetTime leaves the date out if the period is at most a day.
func resetTime(d *Denial) string {
	at, layout := *d.ResetsAt, "at 15:04"
	if at.Second() != 0 {
		layout = "at " + time.TimeOnly
	}
	if inADay := map[string]int{"minute": 24 * 60, "hour": 24, "day": 1}[d.Cadence.Every]; max(1, d.Cadence.Count) > inADay {
		layout = "on " + time.DateOnly + " " + layout
	}
	return localTime(at, d.Cadence.Timezone, layout)
}

// zones has the time zones that were found, by name, because loading one reads a file. There are some hundreds at most.
var zones sync.Map

// LoadTimeZone finds the time zone in which a refusal's message says when a budget resets. A program with newer zones
// than its machine's may replace it, before it uses this package.
var LoadTimeZone func(name string) (*time.Location, error) = time.LoadLocation

// localTime writes a time in a time zone, and names that. If this machine lacks the zone, it uses UTC.
func localTime(at time.Time, name, layout string) string {
	zone := time.UTC
	if known, ok := zones.Load(name); ok {
		zone = known.(*time.Location)
	} else if loaded, err := LoadTimeZone(name); err == nil {
		zone = loaded
		zones.Store(name, zone)
	}
	return at.In(zone).Format(layout) + " " + zone.String()
}

// roundedUp rounds dollars up to the last digit that FormatAmount shows. So the amounts of a
// refusal still add up to more than its limit.
func roundedUp(capability string, n int64) int64 {
	if capability != "usd" || n <= 0 {
		return n
	}
	unit := dollarStep(n)
	return max(n, (n-1)/unit*unit+unit) // the largest amounts would overflow
}

// used words what a budget has used. Dollars below the limit get the digits that keep them from rounding up to it.
func (r *CheckResponse) used(n int64) string {
	d := r.DeniedBy
	rounded := roundedUp(d.Capability, n)
	if n >= d.Limit || rounded < d.Limit {
		return r.amount(rounded)
	}
	for step := max(1, dollarStep(n)/100); rounded >= d.Limit; step /= 10 { // a step of 1 gives n itself
		rounded = (n + step - 1) / step * step
	}
	return r.limit(rounded)
}

// amount is FormatAmount, for the budget that has refused.
func (r *CheckResponse) amount(n int64) string {
	d := r.DeniedBy
	text := FormatAmount(d.Capability, n, cmp.Or(d.Decimals, r.Derived[d.Capability]))
	if name, isOne := strings.CutPrefix(text, "1 "); isOne {
		return "1 " + singular(name)
	}
	return text
}

// pluralEndings pairs endings with their singulars. The first that fits counts.
var pluralEndings = [][2]string{
	{"ss", "ss"}, {"us", "us"}, {"is", "is"}, {"sms", "sms"},
	{"ries", "ry"}, {"lies", "ly"}, {"pies", "py"}, {"ties", "ty"},
	{"yses", "ysis"}, {"sses", "ss"}, {"ches", "ch"}, {"shes", "sh"}, {"xes", "x"}, {"s", ""},
}

// singular returns a capability's name for an amount of one.
func singular(name string) string {
	for _, ending := range pluralEndings {
		if stem, ok := strings.CutSuffix(name, ending[0]); ok && len(name) > len("ms") {
			return stem + ending[1]
		}
	}
	return name
}

// limit is amount, but never rounded: the other amounts of a refusal must add up to more.
func (r *CheckResponse) limit(n int64) string {
	if r.DeniedBy.Capability == "usd" {
		return dollarSign(grouped(n, usdDecimals, 2))
	}
	return r.amount(n)
}

// explainCredits is explainBudget for a budget with credit grants. Its limit and usage are sums since it was
// created, so the text has the balance instead:
//
//	Not enough credits for end user u-17: 12 credits left. This request needs 20 credits. 1,000 credits will be added on 2027-01-01 at 00:00 UTC.
func explainCredits(why *CheckResponse) string {
	const layout = "on " + time.DateOnly + " at 15:04"
	d := why.DeniedBy
	amount := func(n int64) string { return why.limit(n) }
	s := fmt.Sprintf("Not enough credits for %s: %s left", d.spender(), amount(max(0, *d.CreditRemaining-d.Own)))
	if d.Overdraft != nil && *d.Overdraft > 0 {
		s = fmt.Sprintf("Not enough credits for %s: the balance is overdrawn by %s", d.spender(), amount(*d.Overdraft))
	}
	if reserved := d.Reserved - d.Own; reserved > 0 {
		s += ", with " + amount(reserved) + " reserved"
	}
	s += why.needs(amount) + "."
	if d.PlanPaused {
		s += " The plan is paused, and its credits are withheld until it resumes."
	}
	expiry, renewal := d.NextExpiry, d.NextRenewal
	renewsFirst := expiry != nil && renewal != nil && !expiry.At.Before(renewal.At)
	if expiry != nil && !renewsFirst {
		s += fmt.Sprintf(" %s will expire %s.", amount(expiry.Amount), localTime(expiry.At, expiry.Timezone, layout))
	}
	if renewal != nil {
		s += fmt.Sprintf(" %s will be added %s.", amount(renewal.Amount), localTime(renewal.At, renewal.Timezone, layout))
	}
	if why.Detail != "" {
		s += " " + why.Detail
	}
	return s
}
