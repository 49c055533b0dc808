package ctl

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestClaudeCodeGetsItsOwnSettingsAndTheRunsAsOne(t *testing.T) {
	const own = `{"model":"x","apiKeyHelper":"other","env":{"TOKEN":"hidden","ANTHROPIC_BASE_URL":"http://other"}}`
	file := filepath.Join(t.TempDir(), "settings.json")
	if err := os.WriteFile(file, []byte(own), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, option := range [][]string{{"--settings", own}, {"--settings=" + own}, {"--settings", file}} {
		command, settings, err := cutClaudeSettings(slices.Concat([]string{"claude", "-p"}, option, []string{"--", "--settings"}))
		if err != nil {
			t.Fatal(err)
		}
		args, env := pointAt(runTarget{gateway: "http://g", settings: settings}, command, withoutSecrets(variablesOf(settings), "bk_"))
		if !slices.Equal(args[3:], []string{"-p", "--", "--settings"}) || !strings.Contains(args[2], `"model":"x"`) {
			t.Errorf("%q gives %q", option, args)
		}
		if strings.Contains(args[2], "other") || strings.Contains(args[2], "hidden") || !slices.Contains(env, "TOKEN=hidden") {
			t.Errorf("%q gives %s and %q", option, args[2], env)
		}
	}
	if _, _, err := cutClaudeSettings([]string{"claude", "--settings", file + ".missing"}); err == nil {
		t.Error("a missing file is accepted")
	}
}
