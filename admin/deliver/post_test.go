package deliver

import (
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
)

const tenDollars = int64(10_000_000_000)

// sydneysMidnight begins 1 January 2099 there.
var sydneysMidnight = time.Date(2098, 12, 31, 13, 0, 0, 0, time.UTC)

// newComposer returns what writes the mails of an account in Sydney, which has the team Web and the member Cleo.
func newComposer(t *testing.T) func(to string, a schema.Alert) mail.Message {
	r := newRig(t)
	r.must(fsm.PutAccount{ID: "acme", Name: "Acme", Timezone: "Australia/Sydney"})
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "web", Type: "team", Name: "Web"}}})
	r.must(people.Body(people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_cleo", Person: people.Person{ID: "per_cleo", Email: "cleo@acme.test", Name: "Cleo"},
		Invitation: people.Invitation{Digest: [32]byte{1}, ExpiresAt: schema.Forever},
	}))
	wire := func(a *schema.Alert) client.Alert {
		return client.Alert{
			Event: a.Event, At: time.Now(), Target: a.Target, Details: a.Details, Assignment: "asg_1", Cadence: &client.Cadence{Every: "day"},
			Used: new(tenDollars), Limit: new(tenDollars), ResetsAt: &sydneysMidnight, ExhaustedAt: &sydneysMidnight,
		}
	}
	sender := &run{Deliverer: New(Config{Machine: r.m, Wire: wire, PublicURL: "https://ai.acme.test"})}
	return func(to string, a schema.Alert) mail.Message {
		a.Account = "acme"
		return sender.compose(&letter{to: to, about: []*notice.Delivery{{Account: "acme", Alert: a}}})
	}
}

func TestAMailSaysWhatStopsAndLeadsItsReaderToTheirPage(t *testing.T) {
	compose := newComposer(t)
	for _, c := range []struct{ to, entity, subject, headline, stops, page string }{
		{"cleo@acme.test", "acme", "member:cleo@acme.test", "You have used up your budget", "your calls", "home?budget=asg_1"},
		{"lee@acme.test", "acme", "member:cleo@acme.test", "Cleo has used up their budget", "their calls", "members?person=mem_cleo"},
		{"cleo@acme.test", "web", "", "Web has used up its budget", "its calls", "teams?team=web"},
		{"lee@acme.test", "web", "end_user:u-17", "End user u-17 in Web has used up their budget", "their calls", "budgets?entity=web"},
	} {
		got := compose(c.to, schema.Alert{
			Event: schema.EventExhausted, Entity: c.entity, Budget: &schema.BudgetAlert{Assignment: "asg_1", Capability: "usd", Subject: c.subject},
		})
		want := c.headline + ": $10.00 of $10.00 per day. Until it resets or is raised, " + c.stops + " are refused. It resets on Thursday 1 January 2099 at 00:00 Sydney time.\n"
		if got.Subject != c.headline || !strings.HasPrefix(got.Text, want) || !strings.Contains(got.Text, "\nhttps://ai.acme.test/console/#/acme/"+c.page+"\n") {
			t.Errorf("got %s\n%s\nwant %sand the page %s", got.Subject, got.Text, want, c.page)
		}
	}
}

func TestEveryEventHasItsOwnWordsAndOneLink(t *testing.T) {
	compose := newComposer(t)
	for _, event := range fsm.AlertEvents {
		got := compose("lee@acme.test", schema.Alert{Event: event, Entity: "web", Target: "x", Details: []byte("{}")})
		isUnworded := strings.Contains(got.Text, event) && !strings.HasPrefix(event, "request.") // those need their request
		if isUnworded || strings.Count(got.Text, "https://") != 1 || strings.Contains(got.Text, "UTC") || strings.Contains(got.Text, "%!") {
			t.Errorf("%s:\n%s", event, got.Text)
		}
	}
}

func TestARequesterLearnsWhoHasDecidedAndWhatTheyGot(t *testing.T) {
	until := sydneysMidnight.UnixMilli()
	n := Names{
		Entity: "Cleo", Unit: "usd", Person: true, Member: "mem_cleo", Reader: true, Decider: "Lee",
		Request: &request.Request{By: "mem_cleo", Amount: tenDollars, Until: until, Reason: "launch", Answer: "not today"},
		Raise:   &schema.Raise{Amount: tenDollars / 2, Until: until},
	}
	for event, want := range map[string]string{
		schema.EventRequestMade: "Cleo asks for $10.00 more, until Wednesday 31 December 2098 at 13:00 UTC. Reason: launch",
		schema.EventApproved:    "Lee approved your request for $10.00 more. The limit is $5.00 higher until Wednesday 31 December 2098 at 13:00 UTC.",
		schema.EventDenied:      "Lee denied your request for $10.00 more. The limit has not changed. Reason: not today",
	} {
		if got := sentence(&client.Alert{Event: event, TargetName: "Cleo"}, n); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
