package ctl

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
)

func TestTheStatusLineWordsTheTightestBudget(t *testing.T) {
	const cent = 10_000_000
	midnight := time.Date(2027, 3, 2, 0, 0, 0, 0, time.UTC)
	now := midnight.Add(-time.Hour).In(time.FixedZone("", 9*3600))
	daily := func(used, limit int64) client.Allowance {
		return client.Allowance{
			Of: client.OfMember, Capability: "usd", Every: "day", ResetsAt: &midnight,
			Used: new(used * cent), Limit: new(limit * cent), Remaining: new((limit - used) * cent),
		}
	}
	run, soft, opus, sonnet, requests, credits := daily(400, 500), daily(0, 1), daily(0, 1), daily(0, 500), daily(0, 1), daily(900, 1000)
	run.Of, run.Every, run.ResetsAt = client.OfKey, "never", nil
	soft.Soft, requests.Capability = true, "requests"
	opus.Models, sonnet.Models = []string{"claude-opus-*"}, []string{"claude-sonnet-*"}
	credits.CreditRemaining, credits.ResetsAt = credits.Remaining, nil
	counted := client.Allowance{Of: client.OfKey, Capability: "usd", Used: new(int64(120 * cent))}
	shared := client.Allowance{Of: client.OfShared, Capability: "usd", Remaining: new(int64(200 * cent)), ResetsAt: new(midnight.AddDate(0, 0, 30))}
	for want, balance := range map[string][]client.Allowance{
		"no spending limit": {soft, opus, requests},
		"$1.00 left":        {credits},
		"$5.01 of $20.00 left today · resets 09:00 · this run $1.20":                   {counted, daily(1499, 2000)},
		"$5.00 of $20.00 left today · resets 09:00 · " + askForMore:                    {daily(1500, 2000)},
		"$0.00 of $20.00 left today · resets 09:00 · " + askForMore:                    {daily(2100, 2000)},
		"$5.00 of $5.00 left today for claude-sonnet-* · resets 09:00":                 {daily(0, 2000), opus, sonnet},
		"$2.00 left in a shared budget · resets Apr 1 09:00":                           {daily(0, 2000), shared},
		"$1.00 of $5.00 left in this run · for more, run again with a larger --budget": {run, daily(400, 2000)},
	} {
		if got := budgetLine(balance, "claude-sonnet-4-5", true, now); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestTheStatusLineTakesTheModelFromItsInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, writer := io.Pipe()
		defer writer.Close()
		for in, want := range map[io.Reader]string{
			strings.NewReader(`{"model":{"id":"claude-opus-5[1m]"}}`): "claude-opus-5", strings.NewReader("text"): "", silent: "",
		} {
			if got := statusModel(in); got != want {
				t.Errorf("model %q, want %q", got, want)
			}
		}
	})
}

func TestTheStatusLineGivesUpOnASilentGateway(t *testing.T) {
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(access.NewSecret([32]byte{1})), 0o600); err != nil {
		t.Fatal(err)
	}
	var cmd keyBalanceCmd
	var out, reason strings.Builder
	k, err := kong.Must(&cmd, kong.Writers(&out, &reason)).Parse([]string{"--line", "--model", "m", "--gateway-url", silent.URL, "--key-file", file})
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Run(t.Context(), k); err != nil || out.String() != "budget unknown\n" || !strings.Contains(reason.String(), "deadline") {
		t.Errorf("%q, %q, %v", &out, &reason, err)
	}
}

func TestARunKeepsTheUsersOwnStatusLine(t *testing.T) {
	for file, config := range map[string]string{
		"home/.claude/settings.json": "", "project/.claude/settings.json": "", "project/.claude/settings.local.json": "", "other/settings.json": "../../other",
	} {
		root := t.TempDir()
		for _, dir := range []string{"project/src", filepath.Dir(file)} {
			if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		t.Chdir(filepath.Join(root, "project/src"))
		for settings, adds := range map[string]bool{`{"model":"opus"}`: true, `{"statusLine":{"command":"date"}}`: false} {
			if err := os.WriteFile(filepath.Join(root, file), []byte(settings), 0o600); err != nil {
				t.Fatal(err)
			}
			args, _ := pointAt(runTarget{gateway: "http://g", key: "bk_child"}, []string{"claude"}, map[string]string{"HOME": filepath.Join(root, "home"), "CLAUDE_CONFIG_DIR": config})
			if strings.Contains(args[2], "key balance --line") != adds {
				t.Errorf("with %s in %s: %v", settings, file, args)
			}
		}
	}
}
