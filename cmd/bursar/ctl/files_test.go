package ctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func saved(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCommandsReadFilesAsWindowsSavesThem(t *testing.T) {
	s, _, err := readInvoiceSettings(saved(t, "\ufeffbuyer: {name: José, address: [10115]}\r\nnumbers: {prefix: 2026-01-01, next: 0100}\r\n"))
	if err != nil || s.Buyer.Name != "José" || s.Buyer.Address[0] != "10115" || s.Numbers.Prefix != "2026-01-01" || s.Numbers.Next != 100 {
		t.Errorf("settings: %+v, %v", s, err)
	}
	doc, err := apply.ReadConfiguration(saved(t,
		"\ufeffaccounts: [{id: 007, assignments: [{capability: usd, limit: 0.10, alert_thresholds: [050]}]}]\r\n---\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := apply.DecodeConfiguration(t.Context(), offline(), doc)
	if err != nil || c.Accounts[0].ID != "007" || c.Accounts[0].Assignments[0].AlertThresholds[0] != 50 || *c.Accounts[0].Assignments[0].Limit != 1e8 {
		t.Errorf("apply: %+v, %v", c, err)
	}
	if token, err := (&cli.TokenFlags{TokenFile: saved(t, "\xff\xfeb\x00t\x00\r\x00\n\x00")}).Secret(); err != nil || token != "bt" {
		t.Errorf("token: %q, %v", token, err)
	}
	if !apply.IsLines("TREE.NDJSON") || !apply.IsLines("tree.jsonl.gz") || apply.IsLines("tree.yaml.gz") {
		t.Error("a file of lines is known by its extension, in any case and before .gz")
	}
}

func TestFilesOverTheirLimitAreRefused(t *testing.T) {
	padding := strings.Repeat("#\n", maxSettings/2)
	if _, _, err := readInvoiceSettings(saved(t, "due_days: 3\n"+padding)); err == nil || !strings.Contains(err.Error(), "1 MiB") {
		t.Errorf("settings: %v", err)
	}
	if _, err := apply.ReadConfiguration(saved(t, "accounts: []\n"+strings.Repeat(padding, apply.MaxConfiguration/maxSettings))); err == nil ||
		!strings.Contains(err.Error(), "the limit is 10 MiB") {
		t.Errorf("apply: %v", err)
	}
}
