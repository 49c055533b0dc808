package upgrade

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	vendorAccount = "harbor"
	vendorPath    = "/v1/accounts/" + vendorAccount + "/"

	// settledCalls is more than a group of markers, and more than several runs of lines.
	settledCalls = 300
)

// fillVendor adds what came with cluster version 14, in an account of its own.
func (r *recorder) fillVendor() {
	r.run("account", "create", vendorAccount, "Harbor")
	r.run("entity-type", "set", "customer")
	for _, team := range []string{"dock", "yard"} {
		r.run("entity", "set", vendorAccount, team, "team")
	}
	r.fillSignUps()
	r.fillTagsOfCustomers()
	r.fillReach()
	r.fillSuspensionInPart()
	r.fillNextAuthenticator()
	r.fillRepricedMonths()
	r.fillShortfall()
	r.fillToolTag()
	r.fillSharedRecords()
	r.fillRetriedWrite()
	r.fillRetirement()
	r.paths = append(r.paths, vendorPath+"entities", vendorPath+"ledger?limit=1000")
}

// fillSignUps leaves a narrowed token, a backend token, and two customers that the backend has signed up.
// Their plans renew, and are in no recorded response.
func (r *recorder) fillSignUps() {
	r.run("token", "create", "narrowed", "--role", "admin", "--account", vendorAccount, "--may", "ledger:read")
	r.run("policy", "set", vendorAccount, "starter", "--allowance", "requests=100/year")
	backend := *r.Cluster
	backend.Token = r.field(r.run("token", "create", "shop", "--role", "backend", "--account", vendorAccount, "-o", "json"), "token")
	for _, customer := range []string{"globex", "initech"} {
		url := "http://" + r.Nodes[r.via].Admin + vendorPath + "entities/" + customer + "/sync"
		signUp := client.Sync{Plan: "starter", Entities: []client.SyncEntity{{ID: customer + "-app", Type: "project"}}}
		if err := backend.Call(http.MethodPost, url, signUp, nil); err != nil {
			r.T.Fatal(err)
		}
	}
}

// fillTagsOfCustomers leaves one end user's name with a budget in each of two customers, and credits in one of them.
func (r *recorder) fillTagsOfCustomers() {
	r.run("default", "set", vendorAccount, "users", "--subject", "end_user", "--budget", "tokens=1000/never")
	for customer, tokens := range map[string]string{"globex": "30", "initech": "70"} {
		r.run("default", "admit", vendorAccount, "users", "u-1", "--customer", customer)
		r.run("ingest", vendorAccount, customer, "--id", "at-"+customer, "--subject", "end_user=u-1", "--usage", "tokens="+tokens)
	}
	r.run("credit", "grant", vendorAccount, "end_user:u-1", "500", "--customer", "globex", "--id", "pack")
	r.paths = append(r.paths, vendorPath+"defaults", vendorPath+"defaults/users/subjects", vendorPath+"balances?capability=tokens")
}

// fillReach leaves a shared MCP server that is open to some accounts, and an account's server that needs a policy.
func (r *recorder) fillReach() {
	url := "http://" + r.Nodes[r.via].Admin + "/healthz"
	r.run("mcp-server", "set", "maps", "--url", url, "--price", "*=0", "--open-to", vendorAccount, "--open-to", "south")
	r.run("mcp-server", "set", "tides", "--account", vendorAccount, "--url", url, "--needs-policy")
	r.paths = append(r.paths, vendorPath+"mcp-servers")
}

// fillSuspensionInPart leaves a member of two teams whom the lead of one team has suspended there.
func (r *recorder) fillSuspensionInPart() {
	lead, _ := r.joinAccount(vendorAccount, "liv@harbor.test", "team_lead=dock")
	ian, id := r.joinAccount(vendorAccount, "ian@harbor.test", "member=dock", "member=yard")
	for _, team := range []string{"dock", "yard"} {
		if _, err := ian.CreateKey(r.T.Context(), vendorAccount, client.Key{Name: "in-" + team, Entity: team}); err != nil {
			r.T.Fatal(err)
		}
	}
	member, err := lead.SuspendMember(r.T.Context(), vendorAccount, id)
	if err != nil || len(member.SuspendedIn) != 1 {
		r.T.Fatalf("the member is not suspended in one team: %+v, %v", member, err)
	}
	r.paths = append(r.paths, vendorPath+"members", vendorPath+"keys")
}

// fillNextAuthenticator leaves a person with an authenticator app, who has begun to replace that app.
func (r *recorder) fillNextAuthenticator() {
	ctx := r.T.Context()
	una, _ := r.joinAccount(vendorAccount, "una@harbor.test", "member=yard")
	app, notOffered := una.OfferTOTP(ctx)
	code, noCode := totp.GenerateCode(app.Secret, time.Now())
	_, notConfirmed := una.ConfirmTOTP(ctx, code)
	_, noNextApp := una.OfferTOTP(ctx)
	if err := errors.Join(notOffered, noCode, notConfirmed, noNextApp); err != nil {
		r.T.Fatal(err)
	}
}

// fillRepricedMonths leaves a price with a date of retirement, and two statements that have unpriced calls. The second
// statement has the adjustments of a repricing, which has kept a cost that was set by hand.
func (r *recorder) fillRepricedMonths() {
	now := time.Now().UTC()
	endOfFirst := time.Date(now.Year(), now.Month()-1, 0, 12, 0, 0, 0, time.UTC)
	startOfSecond := endOfFirst.AddDate(0, 0, 1)
	first := endOfFirst.Format("2006-01")
	second := startOfSecond.Format("2006-01")
	call := func(id, model string, at time.Time) {
		r.run("ingest", vendorAccount, "yard", "--id", id, "--model", model, "--usage", "input_tokens=1000000", "--at", at.Format(time.RFC3339))
		e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("event_id="+id, 1))
	}

	r.run("prices", "set", "sunset", "--in", "1", "--out", "2", "--fact", "deprecation_date=2099-06-30")
	for _, id := range []string{"repriced-1", "repriced-2", "by-hand"} {
		call(id, "sunset", endOfFirst)
	}
	call("unpriced-1", "nameless", endOfFirst)
	r.run("statement", "finalize", vendorAccount, first, "--accept-unpriced")

	r.run("ledger", "adjust", vendorAccount, "by-hand", "--usage", "usd=0.25", "--reason", "agreed with the provider")
	r.run("prices", "set", "sunset", "--in", "3", "--effective-at", first+"-01T00:00:00Z")
	r.run("ledger", "reprice", vendorAccount, "--model", "sunset")
	for _, id := range []string{"repriced-1", "repriced-2", "by-hand"} {
		e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("event_id="+id, 2))
	}
	call("unpriced-2", "nameless", startOfSecond)
	r.run("statement", "settings", vendorAccount, r.input("unpriced.yaml", "{accept_unpriced: true, close_lag_hours: 0}"))
	r.run("statement", "finalize", vendorAccount, second)
	r.paths = append(r.paths, vendorPath+"invoice", vendorPath+"statements/"+first, vendorPath+"statements/"+second)
}

// fillShortfall leaves a budget that has something left, and has refused a call that needed more.
func (r *recorder) fillShortfall() {
	r.run("entity", "set", vendorAccount, "short", "team")
	r.run("budget", "set", vendorAccount, "short", "tokens", "100", "--every", "never")
	r.run("ingest", vendorAccount, "short", "--id", "nearly-all", "--usage", "tokens=95")
	e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("event_id=nearly-all", 1))
	check := client.CheckRequest{Account: vendorAccount, Entities: []string{"short"}, Usage: client.Usage{"tokens": 20}}
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		r.Decided(r.via, "/v1/check", check, nil)
		var balances client.List[client.Balance]
		if err := r.Get(r.via, vendorPath+"balances?entity=short", &balances); err != nil || balances.Items[0].Refusing {
			return err
		}
		return errors.New("the budget does not show as refusing")
	})
	r.paths = append(r.paths, vendorPath+"balances?entity=short")
}

// fillToolTag leaves a line with a coding tool beside as many other tags as a call may have.
func (r *recorder) fillToolTag() {
	command := []string{"ingest", vendorAccount, "dock", "--id", "nine-tags", "--subject", client.SubjectTool + "=codex"}
	for i := range schema.MaxSubjects {
		command = append(command, "--subject", fmt.Sprintf("tag%d=v%d", i, i))
	}
	r.run(command...)
	e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("subject="+client.SubjectTool+":codex", 1))
}

// fillSharedRecords settles many reservations at once, so that their lines and their markers share records.
func (r *recorder) fillSharedRecords() {
	r.run("entity", "set", vendorAccount, "busy", "team")
	r.run("budget", "set", vendorAccount, "busy", "tokens", "1000000", "--every", "never")
	check := client.CheckRequest{Account: vendorAccount, Entities: []string{"busy"}, Usage: client.Usage{"tokens": 5}, ReserveTTLMS: 120_000}
	var report client.IngestRequest
	for i := range settledCalls {
		var decision client.CheckResponse
		if r.Decided(r.via, "/v1/check", check, &decision); decision.Reservation == "" {
			r.T.Fatalf("call %d has no reservation: %+v", i, decision)
		}
		report.Events = append(report.Events, client.Event{
			ID: fmt.Sprint("busy-", i), Account: vendorAccount, Entities: check.Entities,
			Usage: client.Usage{"tokens": 3}, Reservation: decision.Reservation,
		})
	}
	r.Decided(r.via, "/v1/ingest", report, nil)
	e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("limit=1000&entity=busy", settledCalls))
}

// findsLines returns a check that a query of the vendor's ledger finds a number of lines.
func (r *recorder) findsLines(query string, want int) func() error {
	return func() error {
		var lines client.List[client.LedgerLine]
		err := r.Get(r.via, vendorPath+"ledger?"+query, &lines)
		if err == nil && len(lines.Items) != want {
			err = fmt.Errorf("%s finds %d lines, want %d", query, len(lines.Items), want)
		}
		return err
	}
}

// fillRetriedWrite leaves the receipt of a write that had an Idempotency-Key header.
func (r *recorder) fillRetriedWrite() {
	url := "http://" + r.Nodes[r.via].Admin + vendorPath + "keys"
	request, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(`{"name":"once","entity":"yard"}`))
	request.Header.Set("Authorization", "Bearer "+r.Token)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", "7d0c5f0e-invented-for-one-write")
	response, err := r.HTTP.Do(request)
	if err != nil {
		r.T.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		r.T.Fatal(response.Status)
	}
}

// fillRetirement leaves the alert about a model that retires soon. A new leader looks for such models at once.
func (r *recorder) fillRetirement() {
	soon := time.Now().AddDate(0, 0, 10).Format(time.DateOnly)
	r.run("prices", "set", "dusk", "--in", "1", "--fact", "deprecation_date="+soon)
	r.run("ingest", vendorAccount, "dock", "--id", "retiring", "--model", "dusk", "--usage", "input_tokens=10")
	e2e.Eventually(r.T, e2e.ReadyWithin, r.findsLines("event_id=retiring", 1))
	r.run("cluster", "transfer")
	r.awaitAlert(vendorAccount, "model.retiring")
}
