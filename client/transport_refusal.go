package client

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// refusedBy makes the answer to a call that was denied. An SDK repeats a 429 by itself, so a budget says that this does
// not help, and a rate when it will.
func refusedBy(req *http.Request, d provider.Dialect, why *CheckResponse) *http.Response {
	kind := kindOf(why.Code)
	resp := Refusal(req, d, kind, "", explain(why))
	resp.Header.Set(HeaderCode, string(why.Code))
	if by := why.DeniedBy; by != nil && by.ResetsAt != nil {
		resp.Header.Set(HeaderResetsAt, by.ResetsAt.UTC().Format(time.RFC3339))
	}
	switch {
	case lackedWaitingPlace(why):
		setRetryAfter(resp.Header, time.Second)
	case kind == provider.TooFast:
		setRetryAfter(resp.Header, max(time.Duration(why.RetryAfterMS)*time.Millisecond, time.Millisecond))
	default:
		resp.Header.Set("X-Should-Retry", "false")
	}
	return resp
}

func kindOf(c Code) provider.Kind {
	switch c {
	case CodeBudgetExhausted, CodeExceedsLimit:
		return provider.NoBudget
	case CodeRateLimited:
		return provider.TooFast
	case CodeUnavailable:
		return provider.NoDecision
	}
	if strings.HasPrefix(string(c), "key_") {
		return provider.BadKey
	}
	return provider.NotAllowed
}

// explain says in a sentence why a call was denied, whose budget it was and when there will be room.
func explain(why *CheckResponse) string {
	d := why.DeniedBy
	switch {
	case d == nil && why.Policy != "" && why.Detail != "":
		return fmt.Sprintf("The policy %q refuses this call: %s.", why.Policy, why.Detail)
	case why.Code == CodeKeyDisabled && why.Detail != "":
		return "This API key is disabled, because " + why.Detail + "."
	case (why.Code == CodeKeyUnknown || why.Code == CodeKeyExpired) && why.Detail != "":
		return "This token is refused: " + why.Detail + "."
	case why.Code == CodeTooManySubjects && why.Detail != "":
		return "Too many subjects to give this request a budget: " + why.Detail + "."
	case d == nil && why.Code == CodeModelUnpriced && why.Detail != "":
		return why.Detail
	case d == nil:
		return cmp.Or(reasons[why.Code], "Bursar refuses this call: "+string(why.Code)+".")
	}
	return explainBudget(why)
}

// reasons are refusals without numbers, in a sentence for the one who called.
var reasons = map[Code]string{
	CodeKeyUnknown:     "Bursar does not know this API key. Use a Bursar key, which begins with bk_.",
	CodeKeyRevoked:     "This API key has been revoked.",
	CodeKeyExpired:     "This API key has expired.",
	CodeKeyDisabled:    "This API key is disabled.",
	CodeAccountFrozen:  "The account is frozen.",
	CodeEntityArchived: "The entity that this API key belongs to is archived.",
	CodeModelBlocked:   "This API key may not use this model.",
	CodeToolBlocked:    "This API key may not use this tool.",
	CodeIPBlocked:      "This API key may not be used from this address.",
	CodeMemberBlocked:  "This API key may not be used for this member.",
	CodeRateLimited:    "Rate or concurrency limit exceeded.",
}

// Amount writes an amount exactly: dollars for usd, which counts in billionths, else the number and its name.
// FormatAmount writes it as the console does.
func Amount(capability string, n int64) string {
	if capability != "usd" {
		return strconv.FormatInt(n, 10) + " " + strings.ReplaceAll(capability, "_", " ")
	}
	return "$" + Dollars(n)
}

// Dollars writes an amount of usd as a decimal, exactly, with at least two digits after the point.
func Dollars(n int64) string {
	const billion = 1_000_000_000
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	fraction := strings.TrimRight(fmt.Sprintf("%09d", n%billion), "0")
	for len(fraction) < 2 {
		fraction += "0"
	}
	return sign + strconv.FormatInt(n/billion, 10) + "." + fraction
}
