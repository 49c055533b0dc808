package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestFlagsAndAFileWriteTheSameDefault(t *testing.T) {
	puts := make(chan client.Default, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		var d client.Default
		if r.Method != http.MethodPut || r.URL.Path != "/v1/accounts/acme/defaults/users" || json.NewDecoder(r.Body).Decode(&d) != nil {
			fmt.Fprint(w, "{}")
			return
		}
		puts <- d
		d.Values = new(3)
		json.NewEncoder(w).Encode(d)
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), "acme.yaml")
	if err := os.WriteFile(file, []byte(`accounts: [{id: acme, defaults: [{id: users, subject: end_user, under: bot, max: 50, idle_days: 7,
  timezone: Europe/Berlin, budgets: [usd=20/day, "usd=5/day@opus-*,gpt-5*"]}]}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	day := client.Cadence{Every: "day", Timezone: "Europe/Berlin"}
	want := client.Default{ID: "users", Subject: "end_user", Under: "bot", Max: 50, IdleDays: 7, Budgets: []client.Budget{
		{Capability: "usd", Limit: new(int64(20e9)), Cadence: day}, {Capability: "usd", Limit: new(int64(5e9)), Cadence: day, Models: []string{"opus-*", "gpt-5*"}},
	}}
	t.Setenv("BURSAR_TOKEN", "bt_test")
	for prints, args := range map[string][]string{
		"defaults 1.": {"apply", "-f", file},
		"3 of 50": strings.Fields("default set acme users --replace --subject end_user --under bot --max 50 --idle-days 7 --timezone Europe/Berlin " +
			"--budget usd=20/day --budget usd=5/day@opus-*,gpt-5*"),
	} {
		var out strings.Builder
		var commands struct {
			Default defaultCmd    `cmd:""`
			Apply   apply.Command `cmd:""`
		}
		k, err := kong.Must(&commands, kong.Writers(&out, &out), kong.BindTo(t.Context(), (*context.Context)(nil))).Parse(append(args, "--admin", node.URL))
		if err == nil {
			err = k.Run()
		}
		if err != nil || len(puts) == 0 || !strings.Contains(out.String(), prints) {
			t.Fatalf("%s: %v, %d writes, printed %q", args[0], err, len(puts), out.String())
		}
		if diff := cmp.Diff(want, <-puts); diff != "" {
			t.Errorf("%s (-want +got):\n%s", args[0], diff)
		}
	}
}

func TestWithoutATimeZoneADefaultAndItsExceptionsKeepTheDefaults(t *testing.T) {
	const stored = `{"id":"all","under":"acme","subject":"member","budgets":[{"capability":"usd","limit":1,"cadence":{"every":"day","timezone":"Europe/Berlin"}}]}`
	puts := make(chan []client.Budget, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch path := strings.TrimPrefix(r.URL.Path, "/v1/accounts/acme"); {
		case r.Method == http.MethodPut:
			var body struct{ Budgets, Assignments []client.Budget }
			json.NewDecoder(r.Body).Decode(&body)
			puts <- append(body.Budgets, body.Assignments...)
			fmt.Fprint(w, "{}")
		case path == "/defaults":
			fmt.Fprint(w, `{"items":[`+stored+`]}`)
		case path == "/defaults/all":
			fmt.Fprint(w, stored)
		case path == "/defaults/fresh":
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"status":404,"code":"not_found"}`)
		default:
			fmt.Fprint(w, "{}")
		}
	}))
	defer node.Close()
	t.Setenv("BURSAR_TOKEN", "bt_test")
	for args, want := range map[string]string{
		"default set acme all --replace --subject member --budget usd=30/day --budget usd=5/week@opus-*": "day in Europe/Berlin, week",
		"default set acme all --replace --subject member --budget usd=30/day --timezone UTC":             "day",
		"default set acme fresh --subject member --budget usd=30/day":                                    "day",
		"budget set acme acme usd 100 --every day --subject member:ada@example.com":                      "day in Europe/Berlin",
		"budget set acme acme usd 100 --every week --subject member:ada@example.com":                     "week",
		"budget set acme acme usd 100 --every day --subject end_user:u-17":                               "day",
		"budget set acme acme usd 100 --every day":                                                       "day",
	} {
		var out strings.Builder
		var commands struct {
			Default defaultCmd    `cmd:""`
			Budget  assignmentCmd `cmd:""`
		}
		k, err := kong.Must(&commands, kong.Writers(&out, &out), kong.BindTo(t.Context(), (*context.Context)(nil))).Parse(append(strings.Fields(args), "--admin", node.URL))
		if err == nil {
			err = k.Run()
		}
		if err != nil || len(puts) == 0 {
			t.Fatalf("%s: %v, %d writes", args, err, len(puts))
		}
		if got := strings.Join(cli.Mapped(<-puts, func(b client.Budget) string { return describeCadence(b.Cadence) }), ", "); got != want {
			t.Errorf("%s: every %s, want %s", args, got, want)
		}
	}
}
