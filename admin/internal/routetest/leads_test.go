package routetest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ledTeams is an account with the teams web and ops in the project search. Members get 20 a day, and leads may add 10.
type ledTeams struct {
	*admintest.Walk
	t                          *testing.T
	lead, otherLead, admin, bo teammate
	shared                     client.Key // of web, with a budget
}

// eachKey is a default that gives each key 7 a day, to which leads may add 5.
const eachKey = `{"type":"key","approval_limits":{"usd":5},"budgets":[{"capability":"usd","limit":7,"cadence":"day"}]}`

// teammate is a member with a key of their own.
type teammate struct {
	id, email, token string
	key              client.Key
}

func newLedTeams(t *testing.T) *ledTeams {
	w := &ledTeams{Walk: admintest.NewWalk(t), t: t}
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	w.wants(200, w.Root, "PUT", "/entities", `{"entities":[{"id":"web","type":"team","parent":"search"},{"id":"ops","type":"team","parent":"search"}]}`)
	w.wants(200, w.Root, "PUT", "/defaults/each", `{"approval_limits":{"usd":10},`+admintest.EachMember[1:])
	w.lead, w.otherLead = w.join(people.TeamLead, "web"), w.join(people.TeamLead, "ops")
	w.admin, w.bo = w.join(people.ProjectAdmin, "search"), w.join(people.Ordinary, "web")
	w.shared = w.newKey(w.Root, "web")
	return w
}

func (w *ledTeams) join(role, entity string) teammate {
	id := w.NewMember("acme", people.Grant{Role: role, Entity: entity})
	token := w.TokenOf("acme", id)
	return teammate{id, strings.TrimPrefix(id, "mem_") + "@acme.test", token, w.newKey(token, entity)}
}

func (w *ledTeams) newKey(token, entity string) client.Key {
	body := `{"name":"k","entity":"` + entity + `","budgets":[{"capability":"usd","limit":7,"cadence":"day"}]}`
	return admintest.Decoded[client.Key](w.t, w.wants(200, token, "POST", "/keys", body).Body)
}

// wants makes a request below the account, which must get a status.
func (w *ledTeams) wants(status int, token, method, path, body string) admintest.Reply {
	w.t.Helper()
	r := w.Call(token, method, "/v1/accounts/acme"+path, body)
	if r.Status != status {
		w.t.Fatalf("%s %s %s: %d %s, want %d", method, path, body, r.Status, r.Body, status)
	}
	return r
}

// allowance returns a member's daily budget as a reader sees it.
func (w *ledTeams) allowance(reader string, of teammate) client.Allowance {
	return admintest.Decoded[client.Activity](w.t, w.wants(200, reader, "GET", "/members/"+of.id+"/activity", "").Body).Budgets[0]
}

func (w *ledTeams) gives(status int, by teammate, budget, body string) admintest.Reply {
	w.t.Helper()
	return w.wants(status, by.token, "POST", "/assignments/"+budget+"/raises", body)
}

func TestALeadGivesOthersWhatTheyMayApprove(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	due := w.allowance(w.lead.token, w.bo) // before the first call
	if !due.MayGive || due.ApprovalLimit != 10 {
		t.Fatalf("the lead sees %+v", due)
	}
	w.gives(403, w.otherLead, due.Assignment, `{"amount":1}`)
	w.gives(403, w.lead, due.Assignment, `{"amount":11}`)
	given := w.gives(200, w.lead, due.Assignment, `{"amount":4,"until":"2099-01-01T00:00:00Z"}`)
	if until := admintest.Decoded[client.Raise](t, given.Body).Until; time.Until(*until) > 24*time.Hour {
		t.Errorf("a lead's raise lasts until %v", until)
	}
	budget := w.allowance(w.lead.token, w.bo).Assignment
	w.gives(403, w.otherLead, budget, `{"amount":1}`)
	w.gives(403, w.otherLead, budget, `{"amount":-1}`)

	asked := w.wants(200, w.bo.token, "POST", "/requests", `{"assignment":"`+budget+`","amount":7}`).JSON["id"].(string)
	w.wants(403, w.lead.token, "POST", "/requests/"+asked+"/approve", "")
	w.wants(200, w.lead.token, "POST", "/requests/"+asked+"/approve", `{"amount":4}`)
	w.gives(403, w.lead, budget, `{"amount":3}`)
	for range 2 {
		w.gives(200, w.lead, budget, `{"id":"ticket-1","amount":2}`)
	}
	if got := w.allowance(w.lead.token, w.bo); *got.Limit != 30 || got.MayGive {
		t.Errorf("the limit is %d, want 30; the lead may give more: %t", *got.Limit, got.MayGive)
	}
}

func TestALeadGivesThemselvesNothing(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	w.wants(200, w.Root, "PUT", "/assignments", `{"assignments":[{"entity":"web","capability":"usd","limit":5,"cadence":"month"}]}`)
	w.gives(200, w.admin, w.allowance(w.lead.token, w.lead).Assignment, `{"amount":1}`)
	w.gives(403, w.lead, w.allowance(w.lead.token, w.lead).Assignment, `{"amount":1}`)
	w.gives(403, w.lead, w.Assignment(w.shared.ID, "usd").ID, `{"amount":1}`) // no approval limit yet
	w.wants(200, w.Root, "PUT", "/defaults/keys", eachKey)
	for entity, status := range map[string]int{w.lead.key.ID: 403, "web": 403, w.otherLead.key.ID: 403, w.shared.ID: 200, w.bo.key.ID: 200} {
		w.gives(status, w.lead, w.Assignment(entity, "usd").ID, `{"amount":1}`)
	}
}

func TestLeadsWhoGiveAtOnceShareOneTotal(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	path := "/v1/accounts/acme/assignments/" + w.allowance(w.lead.token, w.bo).Assignment + "/raises"
	var gifts sync.WaitGroup
	for range 4 {
		gifts.Go(func() { w.Call(w.lead.token, "POST", path, `{"amount":3}`) })
		gifts.Go(func() { w.Call(w.admin.token, "POST", path, `{"amount":3}`) })
	}
	gifts.Wait()
	if limit := *w.allowance(w.Root, w.bo).Limit; limit != 29 {
		t.Errorf("the limit is %d, want 20 and three gifts of 3", limit)
	}
}

func TestALeadResumesOnlyKeysThatALeadHasPaused(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	second := w.join(people.TeamLead, "web")
	for i, step := range []struct {
		by     teammate
		action string
		status int
		then   string
	}{
		{w.bo, "disable", 403, "active"},
		{w.otherLead, "disable", 403, "active"},
		{w.lead, "rotate", 403, "active"},
		{w.lead, "disable", 200, "disabled"},
		{w.otherLead, "enable", 403, "disabled"},
		{second, "enable", 200, "active"},
		{w.lead, "disable", 200, "disabled"},
		{w.admin, "disable", 200, "disabled"},
		{w.lead, "disable", 200, "disabled"},
		{w.lead, "enable", 403, "disabled"},
		{w.admin, "enable", 200, "active"},
	} {
		w.wants(step.status, step.by.token, "POST", "/keys/"+w.shared.ID+"/"+step.action, "")
		if got := w.wants(200, w.Root, "GET", "/keys/"+w.shared.ID, "").JSON["status"]; got != step.then {
			t.Fatalf("after step %d the key is %s, want %s", i, got, step.then)
		}
	}
}

func TestASpikeConcernsThoseWhoCanStopItAndMayReadIt(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	owner, twoTeams := w.join(people.Owner, "acme"), w.join(people.Ordinary, "web")
	w.wants(200, w.Root, "PUT", "/members/"+twoTeams.id+"/roles", `{"roles":[{"role":"member","entity":"web"},{"role":"member","entity":"zebra"}]}`)
	for i, c := range []struct {
		entity, target string
		want           []string
	}{
		{"acme", w.bo.id, []string{w.bo.email, w.lead.email}},
		{"acme", twoTeams.id, []string{twoTeams.email, w.lead.email}},
		{"web", w.shared.ID, []string{w.lead.email, w.admin.email, owner.email}},
		{"acme", "acme", []string{owner.email}},
	} {
		channel := fmt.Sprint("people", i)
		w.wants(200, w.Root, "PUT", "/channels/"+channel, `{"type":"email","to_concerned":true,"events":["spend.spike"]}`)
		w.Apply(notice.Body(notice.Command{Report: &notice.Report{Alert: schema.Alert{
			Event: schema.EventSpike, Account: "acme", Entity: c.entity, Target: c.target,
		}}}))
		sent, _, err := notice.List(w.Machine, "acme", channel, "", 10)
		if err != nil || len(sent) != 1 || fmt.Sprint(sent[0].Left) != fmt.Sprint(c.want) {
			t.Errorf("a spike of %s: %+v, %v; want it sent to %v", c.target, sent, err, c.want)
		}
	}
}

func TestAnAdminLearnsNothingOfWhatIsAboveOrBesideThem(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	if r := w.wants(403, w.admin.token, "PUT", "/policies/zebra-policy", `{}`); strings.Count(string(r.Body), "zebra") != strings.Count(string(r.Body), "zebra-policy") {
		t.Errorf("the refusal names another project: %s", r.Body)
	}
	limit := func(entity string, n int) string {
		return fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"requests","limit":%d,"cadence":"never"}]}`, entity, n)
	}
	for entity, n := range map[string]int{"web": 5, "eng": 987} {
		w.wants(200, w.Root, "PUT", "/assignments", limit(entity, n))
		w.Settle("all-of-"+entity, w.Assignment(entity, "requests"), int64(n))
	}
	r := w.Call(w.admin.token, "POST", "/v1/preview", `{"method":"PUT","path":"/v1/accounts/acme/assignments","body":`+limit("web", 50)+`}`)
	warnings := fmt.Sprint(r.JSON["warnings"])
	if !strings.Contains(warnings, "a budget higher up in the organization is used up") || strings.Contains(warnings, "no longer") || strings.Contains(warnings, "987") {
		t.Errorf("the preview says %s", r.Body)
	}
}

func TestAnAdminBindsOnlyPoliciesThatTheySeeAlready(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	w.wants(200, w.Root, "PUT", "/policies/spare", `{"budgets":[{"capability":"usd","limit":7,"cadence":"month"}]}`)
	w.wants(200, w.Root, "PUT", "/policies/zebra-rules", `{"models":{"block":["quagga"]}}`)
	w.wants(200, w.Root, "PUT", "/policies/zebra-rules/bindings", `{"entities":["zebra"]}`)
	for policy, want := range map[string]int{"spare": 200, "zebra-policy": 403, "zebra-rules": 403} {
		w.wants(want, w.admin.token, "POST", "/keys", `{"name":"k","entity":"web","policies":["`+policy+`"]}`)
		w.wants(want, w.admin.token, "PUT", "/entities/ops/policies", `{"policies":["`+policy+`"]}`)
		if r := w.Call(w.admin.token, "GET", "/v1/accounts/acme/policies/"+policy, ""); (r.Status == 200) != (want == 200) {
			t.Errorf("%s is read with %d: %s", policy, r.Status, r.Body)
		}
	}
}

func TestASharedKeysBudgetConcernsThoseInChargeOfItsTeam(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	w.wants(200, w.Root, "PUT", "/channels/people", `{"type":"email","to_concerned":true,"events":["budget.exhausted"]}`)
	budget := w.Assignment(w.shared.ID, "usd")
	w.Settle("all", budget, 7)
	sent, _, err := notice.List(w.Machine, "acme", "people", "", 10)
	if want := []string{w.lead.email, w.admin.email}; err != nil || len(sent) != 1 || fmt.Sprint(sent[0].Left) != fmt.Sprint(want) {
		t.Errorf("%+v, %v; want it sent to %v", sent, err, want)
	}
	w.wants(200, w.Root, "PUT", "/defaults/keys", eachKey)
	given := w.gives(200, w.lead, budget.ID, `{"amount":4,"until":"2099-01-01T00:00:00Z"}`)
	if until := admintest.Decoded[client.Raise](t, given.Body).Until; time.Until(*until) > 24*time.Hour {
		t.Errorf("a lead's raise lasts until %v", until)
	}
}

func TestALeadRotatesOnlyASharedKeyThatWasDelegatedToTheirTeam(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	key, delegate := "/keys/"+w.shared.ID, `{"leads_may_rotate":true}`
	w.wants(403, w.lead.token, "PUT", key, delegate)
	w.wants(403, w.lead.token, "POST", key+"/rotate", "")
	w.wants(400, w.admin.token, "PUT", "/keys/"+w.bo.key.ID, delegate)
	w.wants(403, w.lead.token, "POST", "/keys/"+w.bo.key.ID+"/rotate", "")
	w.wants(200, w.lead.token, "POST", "/keys/"+w.lead.key.ID+"/rotate", "")

	w.wants(200, w.admin.token, "PUT", key, delegate)
	w.wants(200, w.admin.token, "PUT", key, `{"name":"renamed"}`)
	w.wants(200, w.lead.token, "POST", key+"/rotate", "")
	w.wants(403, w.bo.token, "POST", key+"/rotate", "")
	w.wants(403, w.otherLead.token, "POST", key+"/rotate", "")

	w.wants(200, w.admin.token, "POST", key+"/move", `{"entity":"ops"}`)
	w.wants(403, w.otherLead.token, "POST", key+"/rotate", "")
}

func TestOnlyAFurtherMemberRoleLeavesALeadInCharge(t *testing.T) {
	t.Parallel()
	for role, status := range map[string]int{people.Ordinary: 200, people.TeamLead: 403} {
		w := newLedTeams(t)
		budget := w.allowance(w.lead.token, w.bo).Assignment
		w.wants(200, w.otherLead.token, "POST", "/members", fmt.Sprintf(`{"email":%q,"roles":[{"role":%q,"entity":"ops"}]}`, w.bo.email, role))
		w.wants(200, w.Root, "PUT", "/assignments", `{"assignments":[{"entity":"ops","capability":"usd","limit":5,"cadence":"month"}]}`)
		page := w.Call(w.lead.token, "GET", "/v1/accounts/acme/members/"+w.bo.id+"/activity", "")
		if (page.Status == 200) != (status == 200) || strings.Contains(string(page.Body), `"ops"`) {
			t.Errorf("with the role %s in ops, the lead of web sees %s", role, page.Body)
		}
		w.gives(status, w.lead, budget, `{"amount":-5}`)
		if strings.Contains(string(page.Body), budget) {
			t.Errorf("the lead of web sees a budget that counts calls in ops: %s", page.Body)
		}
		for _, lead := range []teammate{w.lead, w.otherLead} {
			w.wants(403, lead.token, "POST", "/members/"+w.bo.id+"/sign-out", "")
			w.wants(403, lead.token, "POST", "/members/"+w.bo.id+"/end-date", `{"ends_at":"2099-01-01T00:00:00Z"}`)
		}
	}
}

// shareBo gives bo a further role in a project that is outside every teammate's part.
func (w *ledTeams) shareBo() {
	const roles = `{"roles":[{"role":"member","entity":"web"},{"role":"member","entity":"zebra"}]}`
	w.wants(200, w.Root, "PUT", "/members/"+w.bo.id+"/roles", roles)
}

func TestTrialsOfASharedMembersKeyDoNotFindWhatTheyHaveLeft(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	w.shareBo()
	const remaining = 230
	budget := &schema.Assignment{Account: "acme", Entity: "acme", Subject: "member:" + w.bo.email, Capability: "usd"}
	w.Ask = func(c *enforcer.Call) (*enforcer.Decision, error) {
		row := enforcer.Row{Assignment: budget, Limit: 5000, Remaining: remaining, End: schema.Forever}
		for _, usage := range c.Usage {
			row.Requested = max(row.Requested, usage.Amount)
		}
		return &enforcer.Decision{Code: enforcer.CodeBudgetExhausted, Denied: row, Chain: []enforcer.Row{row}}, nil
	}
	for amount, isAllowed := range map[int]bool{remaining + 1: true, 1000: true, 1001: false} {
		trial := fmt.Sprintf(`{"entities":[%q],"usage":{"usd":%d}}`, w.bo.key.ID, amount)
		if got := w.wants(200, w.admin.token, "POST", "/check", trial); got.JSON["allowed"] != isAllowed {
			t.Errorf("a trial of %d gets %s, want allowed to be %t", amount, got.Body, isAllowed)
		}
	}
}

func TestAKeyThatIsSuspendedInAPartIsHandedOverOnlyFromAsHighUp(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"shop","type":"project"}]}`)
	member, handOver := "/members/"+w.bo.id, "/keys/"+w.bo.key.ID+"/hand-over"
	w.wants(200, w.Root, "PUT", member+"/roles", `{"roles":[{"role":"member","entity":"web"},{"role":"member","entity":"shop"}]}`)
	if got := w.wants(200, w.admin.token, "POST", member+"/suspend", ""); got.JSON["part_only"] != true {
		t.Fatalf("the suspension holds in the whole account: %s", got.Body)
	}
	if got := w.wants(403, w.Holding(people.ProjectAdmin, "web"), "POST", handOver, ""); !strings.Contains(string(got.Body), "suspended") {
		t.Errorf("the team's admin is refused for another reason: %s", got.Body)
	}
	w.wants(200, w.admin.token, "POST", handOver, "")
}

func TestASuspensionInAPartIsEndedOnlyFromAsHighUp(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	member, key := "/members/"+w.bo.id, "/keys/"+w.bo.key.ID
	w.shareBo()
	for i, step := range []struct {
		token, method, path, body string
		status                    int
		then                      string
	}{
		{w.otherLead.token, "POST", "/suspend", "", 403, "active"},
		{w.lead.token, "POST", "/suspend", "", 200, "disabled"},
		{w.otherLead.token, "POST", "/resume", "", 403, "disabled"},
		{w.admin.token, "POST", "/resume", "", 200, "active"},
		{w.admin.token, "POST", "/suspend", "", 200, "disabled"},
		{w.lead.token, "POST", "/resume", "", 403, "disabled"},
		{w.lead.token, "DELETE", "", "", 200, "disabled"},
		{w.lead.token, "PUT", "/roles", `{"roles":[{"role":"member","entity":"web"}]}`, 200, "disabled"},
		{w.Root, "POST", "/suspend", "", 200, "disabled"},
		{w.admin.token, "POST", "/resume", "", 403, "disabled"},
		{w.Root, "POST", "/resume", "", 200, "disabled"},
		{w.Root, "POST", "/resume", "", 200, "active"},
	} {
		w.wants(step.status, step.token, step.method, member+step.path, step.body)
		if got := w.wants(200, w.Root, "GET", key, "").JSON["status"]; got != step.then {
			t.Fatalf("after step %d the key is %s, want %s", i, got, step.then)
		}
	}
}

func TestAPreviewSaysWhatStaysOfATeamAndOfARezonedBudget(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	warnings := func(path, body string) string {
		return fmt.Sprint(w.Must("POST", "/v1/preview", `{"method":"PUT","path":"/v1/accounts/acme`+path+`","body":`+body+`}`).JSON["warnings"])
	}
	if got := warnings("/members/"+w.bo.id+"/roles", `{"roles":[{"role":"member","entity":"ops"}]}`); !strings.Contains(got, "team web, but that team's limit and allowed models still apply") {
		t.Errorf("without a role in the team: %s", got)
	}
	w.wants(200, w.Root, "PUT", "/defaults/keys", eachKey)
	rezoned := strings.Replace(eachKey, `"day"`, `{"every":"day","timezone":"Asia/Tokyo"}`, 1)
	if got := warnings("/defaults/keys", rezoned); strings.Contains(got, "removed") {
		t.Errorf("in another zone: %s", got)
	}
}
