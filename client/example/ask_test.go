package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
)

// startApp connects the application to a node of its own.
func startApp(t *testing.T) *app {
	t.Helper()
	program := os.Getenv("BURSAR_PROGRAM")
	if program == "" {
		t.Skip("BURSAR_PROGRAM does not name the bursar program")
	}
	n, err := startNode(t.Context(), program)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.stop)
	a, err := connect(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.close)
	return a
}

func TestAUserStopsAtTheirBudget(t *testing.T) {
	a := startApp(t)
	if err := a.signUp(t.Context(), "globex", "ada"); err != nil {
		t.Fatal(err)
	}
	statuses := map[int]int64{}
	for range 20 {
		w := httptest.NewRecorder()
		a.ask(w, httptest.NewRequest("POST", "/ask?user=globex-ada&prompt=Hello", nil))
		statuses[w.Code]++
	}
	if statuses[http.StatusOK] == 0 || statuses[http.StatusTooManyRequests] == 0 {
		t.Fatalf("statuses %v, want both 200 and 429", statuses)
	}
	spent, err := a.spent(t.Context(), "globex")
	if err != nil || spent["requests"] != statuses[http.StatusOK] {
		t.Errorf("statuses %v, but the ledger has %v, %v", statuses, spent, err)
	}
}
