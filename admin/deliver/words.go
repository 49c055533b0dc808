package deliver

import (
	"fmt"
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
	switch a.Event {
	case fsm.EventThreshold:
		return fmt.Sprintf("%s has used %d%% of its budget: %s%s.", n.Entity, a.Threshold, budget(), resets)
	case fsm.EventExhausted:
		return fmt.Sprintf("%s has used up its budget, and its calls are refused: %s%s.", n.Entity, budget(), resets)
	case fsm.EventSoftExceeded:
		return fmt.Sprintf("%s is over its soft limit: %s%s.", n.Entity, budget(), resets)
	case fsm.EventPace:
		return fmt.Sprintf("%s is on pace to use up its budget on %s: %s%s.", n.Entity, a.ExhaustedAt.Format("2 Jan 15:04 MST"), budget(), resets)
	case fsm.EventKeyExposed:
		return fmt.Sprintf("%s: the API key %s was found in a request to a model. The gateway masked it, but it is probably in a transcript on disk: rotate it.", n.Entity, a.Target)
	case fsm.EventKeyOwnerLeft:
		return fmt.Sprintf("%s has API keys that still work although their owners have left. The console's Keys page marks them: revoke them, or hand them over.", n.Entity)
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
	return strings.TrimSpace(fmt.Sprintf("%s: the %s %s was %s.", n.Entity, what, a.Target, strings.ReplaceAll(did, "_", " ")))
}

func each(c *client.Cadence) string {
	if c == nil || c.Every == string(fsm.EveryNever) {
		return "in total"
	}
	return "per " + c.Every
}

// unescaped has what Slack would read as a mention or a link. An entity may have any name.
var unescaped = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackMessage is the body of a call of Slack. It is plain text: in markup, Slack takes a bare @here or address in
// a name for a mention or a link.
func slackMessage(text string) map[string]any {
	text = unescaped.Replace(text)
	return map[string]any{
		"text":   text,
		"mrkdwn": false,
		"blocks": []any{map[string]any{"type": "section", "text": map[string]any{"type": "plain_text", "text": text, "emoji": false}}},
	}
}

// webhookMessage is the body of a webhook's call, as Standard Webhooks has it.
type webhookMessage struct {
	Type      string       `json:"type"`
	Timestamp time.Time    `json:"timestamp"`
	Data      client.Alert `json:"data"`
}
