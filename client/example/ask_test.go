package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/bursartest"
)

// TestMain keeps the tests of a whole checkout from building the program once more. A copy of this folder needs none.
func TestMain(m *testing.M) {
	if os.Getenv("BURSAR_PROGRAM") == "" {
		fmt.Println("skipped: BURSAR_PROGRAM does not name the bursar program")
		return
	}
	m.Run()
}

func TestTheSecondCallIsRefused(t *testing.T) {
	node := bursartest.Start(t)
	node.Limit("globex-ada", "requests", 1)
	a := &app{bursar: node.Client(client.Options{})}

	first, second := post(a.ask, "globex-ada"), post(a.ask, "globex-ada")
	if first != http.StatusOK || second != http.StatusTooManyRequests {
		t.Errorf("the calls get %d and %d", first, second)
	}
	if used := node.Used("globex-ada"); used["output_tokens"] != 400 {
		t.Errorf("the ledger has %v", used)
	}
}

// startApp connects the application to a node of its own.
func startApp(t *testing.T) *app {
	t.Helper()
	node := bursartest.Start(t, bursartest.WithAccount(account))
	token, err := setUp(t.Context(), node.Admin)
	if err != nil {
		t.Fatal(err)
	}
	a, err := connect(node.URL, node.AdminURL, token)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.close)
	return a
}

// rowsOf returns a customer's tree by id.
func rowsOf(t *testing.T, a *app, customer string) map[string]client.EntityRow {
	t.Helper()
	rows, err := a.tree(t.Context(), customer)
	if err != nil {
		t.Fatal(err)
	}
	byID := map[string]client.EntityRow{}
	for _, row := range rows {
		byID[row.ID] = row
	}
	return byID
}

// ledgerOf returns the sum of an entity's ledger lines.
func ledgerOf(t *testing.T, a *app, entity string) client.Usage {
	t.Helper()
	total := client.Usage{}
	for line, err := range a.admin.Ledger(t.Context(), account, client.LedgerFilter{Entity: entity}) {
		if err != nil {
			t.Fatal(err)
		}
		for capability, amount := range line.Usage {
			total[capability] += amount
		}
	}
	return total
}

// post calls a handler as a user, and returns the status.
func post(handler http.HandlerFunc, user string) int {
	w := httptest.NewRecorder()
	handler(w, httptest.NewRequest("POST", "/?prompt=Hello&user="+user, nil))
	return w.Code
}

func TestAUserStopsAtTheirBudget(t *testing.T) {
	a := startApp(t)
	if err := a.signUp(t.Context(), "globex"); err != nil {
		t.Fatal(err)
	}
	if err := a.addUsers(t.Context(), "globex", "sales", "ada", "ben"); err != nil {
		t.Fatal(err)
	}
	statuses := map[int]int64{}
	for range 20 {
		statuses[post(a.ask, "globex-ada")]++
	}
	if statuses[http.StatusOK] == 0 || statuses[http.StatusTooManyRequests] == 0 {
		t.Fatalf("statuses %v, want both 200 and 429", statuses)
	}
	ledger, answered := ledgerOf(t, a, "globex"), statuses[http.StatusOK]
	if ledger["requests"] != answered {
		t.Errorf("statuses %v, but the ledger has %v", statuses, ledger)
	}
	const inputOfACall, outputOfACall = 2, 400
	if ledger["usd"] == 0 || ledger["input_tokens"] != inputOfACall*answered || ledger["output_tokens"] != outputOfACall*answered {
		t.Errorf("after %d calls the ledger has %v", answered, ledger)
	}
	rows := rowsOf(t, a, "globex")
	if used := rows["globex-ada"].Used; used == 0 || used != rows["globex-sales"].Used || *rows["globex-ben"].Spendable != credit {
		t.Errorf("statuses %v, but the tree has %+v", statuses, rows)
	}
}

func TestACustomerPaysForAUserWhoDoesNotExistYet(t *testing.T) {
	a := startApp(t)
	if _, err := a.admin.PutEntities(t.Context(), account, []client.Entity{{ID: "globex", Type: "customer"}}); err != nil {
		t.Fatal(err)
	}
	if status := post(a.search, "globex-new"); status != http.StatusTooManyRequests {
		t.Errorf("a customer without a plan gets %d", status)
	}
	if err := a.signUp(t.Context(), "globex"); err != nil {
		t.Fatal(err)
	}
	if status := post(a.search, "globex-new"); status != http.StatusOK {
		t.Errorf("a customer with a plan gets %d", status)
	}
	if row := rowsOf(t, a, "globex")["globex"]; row.Used != credit/4 || *row.Spendable != 5000*credit-credit/4 {
		t.Errorf("the customer has used %d, and can spend %d", row.Used, *row.Spendable)
	}
}

func TestALoweredLimitOutlastsANewUserAndARepeatedSignUp(t *testing.T) {
	a, ctx := startApp(t), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(a.signUp(ctx, "globex"))
	lowered := client.Budget{Capability: "credits", Limit: new(credit / 2), Cadence: client.Cadence{Every: "day"}}
	_, err := a.admin.PutDefault(ctx, account, client.Default{ID: "globex-users", Under: "globex", Type: "user", Budgets: []client.Budget{lowered}})
	must(err)
	must(a.signUp(ctx, "globex"))
	must(a.addUsers(ctx, "globex", "sales", "ada"))
	if spendable := *rowsOf(t, a, "globex")["globex-ada"].Spendable; spendable != credit/2 {
		t.Errorf("the new user can spend %d, want %d", spendable, credit/2)
	}
}
