package deliver

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// slackWebhook is a mock of Slack's incoming webhooks, since Slack has no server to run. It knows only section blocks
// with a text, and refuses every other block and field. Its rules are from:
//
//	https://docs.slack.dev/messaging/sending-messages-using-incoming-webhooks (errors)
//	https://docs.slack.dev/reference/block-kit/blocks (50 blocks)
//	https://docs.slack.dev/reference/block-kit/composition-objects/text-object (1 to 3,000 characters; emoji, verbatim)
func slackWebhook(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Text   string `json:"text"`
		Mrkdwn *bool  `json:"mrkdwn"`
		Blocks []slackBlock
	}
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	isJSON := r.Method == http.MethodPost && r.Header.Get("Content-Type") == "application/json"
	switch {
	case !isJSON || decoder.Decode(&message) != nil:
		http.Error(w, "invalid_payload", http.StatusBadRequest)
	case message.Text == "" && len(message.Blocks) == 0:
		http.Error(w, "no_text", http.StatusBadRequest)
	case len(message.Blocks) > 50 || slices.ContainsFunc(message.Blocks, slackBlock.isInvalid):
		http.Error(w, "invalid_blocks", http.StatusBadRequest)
	default:
		fmt.Fprint(w, "ok")
	}
}

type slackBlock struct {
	Type string
	Text struct {
		Type, Text      string
		Emoji, Verbatim *bool
	}
}

func (b slackBlock) isInvalid() bool {
	length := utf8.RuneCountInString(b.Text.Text)
	isPlain := b.Text.Type == "plain_text" && b.Text.Verbatim == nil
	isMarkup := b.Text.Type == "mrkdwn" && b.Text.Emoji == nil
	return b.Type != "section" || !(isPlain || isMarkup) || length < 1 || length > 3000
}

func TestTheMockOfSlackRefusesWhatSlackRefuses(t *testing.T) {
	section := func(text string) string { return `{"type":"section","text":{` + text + `}}` }
	blocks := func(all ...string) string { return `{"blocks":[` + strings.Join(all, ",") + `]}` }
	for _, c := range []struct{ body, want string }{
		{`text=hello`, "invalid_payload"},
		{`{}`, "no_text"},
		{blocks(section(`"type":"plain_text","text":""`)), "invalid_blocks"},
		{blocks(section(`"type":"plain_text","text":"` + strings.Repeat("é", 3001) + `"`)), "invalid_blocks"},
		{blocks(section(`"type":"plain_text","text":"` + strings.Repeat("é", 3000) + `"`)), "ok"},
		{blocks(section(`"type":"mrkdwn","text":"a","emoji":false`)), "invalid_blocks"},
		{blocks(slices.Repeat([]string{section(`"type":"mrkdwn","text":"a"`)}, 51)...), "invalid_blocks"},
	} {
		request, response := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(c.body)), httptest.NewRecorder()
		request.Header.Set("Content-Type", "application/json")
		slackWebhook(response, request)
		if got := strings.TrimSpace(response.Body.String()); got != c.want {
			t.Errorf("%.80s: %s, want %s", c.body, got, c.want)
		}
	}
}

// Names are as long as they can be, and of a character that escaping makes five times as long.
func TestSlackAcceptsEveryAlert(t *testing.T) {
	slack := httptest.NewServer(http.HandlerFunc(slackWebhook))
	defer slack.Close()
	r := newRig(t)
	name := strings.Repeat("&", schema.MaxNameBytes)
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "web", Type: "team", Name: name}}})
	change := client.SpendChange{ID: "web", Name: name, Spent: schema.MaxAmount}
	summary, _ := json.Marshal(client.WeeklySummary{
		From: "2026-12-21", Through: "2026-12-27", Other: 1,
		Teams:   slices.Repeat([]client.TeamWeek{{SpendChange: change, Month: schema.MaxAmount}}, 15),
		Changes: slices.Repeat([]client.SpendChange{change}, 5),
	})
	wire := func(a *schema.Alert) client.Alert {
		return client.Alert{
			Event: a.Event, Target: a.Target, TargetName: name, Details: a.Details, Assignment: "asg_1", Cadence: &client.Cadence{Every: "day"},
			Used: new(tenDollars), Limit: new(tenDollars), ResetsAt: &sydneysMidnight, ExhaustedAt: &sydneysMidnight,
		}
	}
	config := Config{Machine: r.m, Wire: wire, PublicURL: "https://ai.acme.test", Allow: outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8")}}
	sender := &run{Deliverer: New(config), ctx: t.Context()}
	channel := &notice.Channel{Account: "acme", ID: "slack", Type: notice.Slack, URL: slack.URL}
	for _, event := range fsm.AlertEvents {
		alert := schema.Alert{Event: event, Account: "acme", Entity: "web", Target: "x", Details: []byte("{}")}
		if event == schema.EventWeeklySummary {
			alert.Details = summary
		}
		status, response, _, err := sender.post(channel, &notice.Delivery{Account: "acme", Channel: "slack", Alert: alert})
		if err != nil || status != http.StatusOK {
			t.Errorf("%s: %d %s, %v", event, status, response, err)
		}
	}
}
