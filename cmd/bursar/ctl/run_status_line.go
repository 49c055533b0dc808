package ctl

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/input"
)

// statusRefreshSeconds lets a raise show while Claude Code is idle. It also runs the command after each message.
const statusRefreshSeconds = 10

// claudeStatusLine returns the setting with which Claude Code shows the budget, or nil if the user has a status line:
// --settings would win over it.
func claudeStatusLine(env map[string]string) map[string]any {
	if slices.ContainsFunc(claudeSettingsFiles(env), hasStatusLine) {
		return nil
	}
	quoted := input.ShellWord(filepath.ToSlash(ownProgram())) // PowerShell takes a quoted path for a text
	return map[string]any{"type": "command", "command": quoted + " key balance --line", "refreshInterval": statusRefreshSeconds}
}

// claudeSettingsFiles returns the user's file, and those of each directory that may be the project's root.
func claudeSettingsFiles(env map[string]string) []string {
	home := cmp.Or(env["HOME"], env["USERPROFILE"])
	config := cmp.Or(env["CLAUDE_CONFIG_DIR"], filepath.Join(home, ".claude"))
	files := []string{filepath.Join(config, "settings.json")}
	dir, _ := os.Getwd() // without it, the paths are relative
	for {
		files = append(files, filepath.Join(dir, ".claude", "settings.json"), filepath.Join(dir, ".claude", "settings.local.json"))
		parent := filepath.Dir(dir)
		if parent == dir {
			return files
		}
		dir = parent
	}
}

func hasStatusLine(file string) bool {
	text, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	var settings map[string]any
	if json.Unmarshal(text, &settings) != nil { // Claude Code may be more lenient
		return strings.Contains(string(text), `"statusLine"`)
	}
	return settings["statusLine"] != nil
}
