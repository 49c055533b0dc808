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
)

// Names say what the tree and the capabilities call things.
type Names struct {
	Entity   string // display name, or the id
	Unit     string
	Decimals int

	Asked   int64  // how much more a request is for; 0: the alert is of none, or it is gone
	Reason  string // of the request
	Waiting bool   // calls wait for it
}

// sentence says what an alert says, for people.
func sentence(a *client.Alert, n Names) string {
	amount := func(x *int64) string {
		if x == nil {
			return "unlimited"
		}
		if a.Capability == fsm.CapUSD {
			return client.FormatAmount(fsm.CapUSD, *x, n.Decimals)
		}
		return client.FormatAmount(n.Unit, *x, n.Decimals)
	}
	budget := func() string {
		text := fmt.Sprintf("%s of %s %s", amount(a.Used), amount(a.Limit), each(a.Cadence))
		if len(a.Models) > 0 {
			text += " for " + strings.Join(a.Models, ", ")
		}
		return text
	}
	resets := ""
	switch {
	case a.ResetsAt == nil:
	case a.ResetsAt.After(a.At):
		resets = "; it resets on " + a.ResetsAt.Format("2 Jan 15:04 MST")
	default: // a node handed on late what was used then
		resets = ", in the period from " + a.PeriodStart.Format("2 Jan 15:04 MST")
	}
	if x := summaryOf(a); x != nil {
		return summarySentence(x, n.Entity)
	}
	if text := creditSentence(a, n.Entity, amount); text != "" {
		return text
	}
	switch a.Event {
	case fsm.EventThreshold:
		return fmt.Sprintf("%s has used %d%% of its budget: %s%s.", n.Entity, a.Threshold, budget(), resets)
	case fsm.EventExhausted:
		return fmt.Sprintf("%s has used up its budget, and its calls are refused: %s%s.", n.Entity, budget(), resets)
	case fsm.EventSoftExceeded:
		return fmt.Sprintf("%s is over its soft limit: %s%s.", n.Entity, budget(), resets)
	case fsm.EventPace:
		return fmt.Sprintf("%s is on pace to use up its budget on %s: %s%s.", n.Entity, a.ExhaustedAt.Format("2 Jan 15:04 MST"), budget(), resets)
	case fsm.EventRequestMade:
		if n.Asked == 0 {
			break
		}
		text := fmt.Sprintf("%s requests %s more for %s.", cmp.Or(a.TargetName, "An access token"), amount(&n.Asked), n.Entity)
		if n.Waiting {
			text += " Calls are waiting for the decision."
		}
		if n.Reason != "" {
			text += " Reason: " + n.Reason
		}
		return text
	case fsm.EventApproved, fsm.EventDenied:
		if a.TargetName != "" {
			return fmt.Sprintf("The request of %s for more for %s was %s.", a.TargetName, n.Entity, strings.TrimPrefix(a.Event, "request."))
		}
	case fsm.EventSpike:
		var x client.Spike
		if json.Unmarshal(a.Details, &x) == nil {
			text := fmt.Sprintf("%s has spent %s today, against %s on a usual day", x.Who, client.FormatAmount(fsm.CapUSD, x.Spent, 0), client.FormatAmount(fsm.CapUSD, x.Usual, 0))
			if x.Model != "" {
				text += ", most of all on " + x.Model
			}
			return text + "."
		}
	case fsm.EventKeyExposed:
		return fmt.Sprintf("%s: the API key %s was found in a request to a model. The gateway masked it, but it is probably in a transcript on disk: rotate it.", n.Entity, a.Target)
	case fsm.EventKeyOwnerLeft:
		return fmt.Sprintf("%s has API keys that still work although their owners have left. The console's Keys page marks them: revoke them, or hand them over.", n.Entity)
	case fsm.EventTrustUnsafe:
		return fmt.Sprintf("%s: the trust %s accepts tokens that strangers can get, so they can spend. Give it a claim that names your organization, under Settings, Trusted tokens.", n.Entity, a.Target)
	case fsm.EventPriceMissing:
		var details map[string]string
		if json.Unmarshal(a.Details, &details) == nil && details["stand_in"] != "" {
			return fmt.Sprintf("%s: the model %s has no price yet, so its calls are charged as %s, and corrected when its price arrives. "+
				"An operator can get newer prices with `bursar prices refresh --now`.", n.Entity, a.Target, details["stand_in"])
		}
		return fmt.Sprintf("%s: calls of the model %s are refused, because it lacks a price and a hard budget applies. "+
			"An operator can fix that with `bursar prices set MODEL --in USD --out USD`, or get newer prices with `bursar prices refresh --now`.", n.Entity, a.Target)
	case fsm.EventPriceChanged:
		var x struct{ Summary string }
		_ = json.Unmarshal(a.Details, &x) // the rest of the sentence stands without it
		return fmt.Sprintf("The daily refresh of prices needs a look: %s. To see a model's prices, run: bursar prices show MODEL", x.Summary)
	case fsm.EventBackupFailed:
		return "A backup of the cluster failed. To see why, run: bursar backups status"
	case fsm.EventReconciliationDiffers:
		return fmt.Sprintf("The ledger differs from the cost report %s. Spend may have bypassed Bursar. The days and models are on the console's Providers page.", a.Target)
	case fsm.EventReconciliationFailed:
		return fmt.Sprintf("Reconciliation with the cost report %s keeps failing. The cause is on the console's Providers page.", a.Target)
	case "channel.test":
		return "This is a test. Alerts of this account will come here."
	}
	what, did, _ := strings.Cut(a.Event, ".")
	return strings.TrimSpace(fmt.Sprintf("%s: the %s %s was %s.", n.Entity, what, cmp.Or(a.TargetName, a.Target), strings.ReplaceAll(did, "_", " ")))
}

// creditSentence says what an alert says of a budget with credit grants, or nothing if it is of another kind.
func creditSentence(a *client.Alert, who string, amount func(*int64) string) string {
	var x client.CreditAlert
	if a.Assignment == "" || json.Unmarshal(a.Details, &x) != nil {
		return ""
	}
	balance := amount(&x.CreditRemaining) + " left"
	if x.Overdraft > 0 {
		balance = "overdrawn by " + amount(&x.Overdraft)
	}
	switch a.Event {
	case fsm.EventCreditLow:
		return fmt.Sprintf("%s is low on credits: %s.", who, balance)
	case fsm.EventCreditExpired:
		return fmt.Sprintf("%s: %s of the grant %s expired unused. The balance: %s.", who, amount(&x.Expired), x.Grant, balance)
	case fsm.EventExhausted:
		return fmt.Sprintf("%s is out of credits, and its calls are refused: %s.", who, balance)
	case fsm.EventSoftExceeded:
		return fmt.Sprintf("%s is out of credits, and its calls go on: %s.", who, balance)
	}
	return ""
}

func each(c *client.Cadence) string {
	if c == nil || c.Every == string(fsm.EveryNever) {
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
	text = unescaped.Replace(text)
	section := func(text string) any {
		return map[string]any{"type": "section", "text": map[string]any{"type": "plain_text", "text": text, "emoji": false}}
	}
	blocks := []any{section(text)}
	for _, p := range paragraphs {
		for lines := range slices.Chunk(strings.Split(p, "\n"), linesPerSection) {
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
