package ctl

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

const claudeSettingsFlag = "--settings"

// claudeSettings returns the settings that point Claude Code at the gateway, on top of the command's own.
func claudeSettings(to runTarget, env map[string]string) map[string]any {
	settings := merged(to.settings, "apiKeyHelper", keyHelper(runtime.GOOS, ownProgram()))
	settings["env"] = map[string]string{
		"ANTHROPIC_BASE_URL": to.gateway, "ANTHROPIC_API_KEY": "", "ANTHROPIC_AUTH_TOKEN": "",
		"CLAUDE_CODE_USE_BEDROCK": "", "CLAUDE_CODE_USE_VERTEX": "", "CLAUDE_CODE_USE_FOUNDRY": "",
	}
	if line := claudeStatusLine(env); line != nil && settings["statusLine"] == nil {
		settings["statusLine"] = line
	}
	return settings
}

// cutClaudeSettings takes --settings out of a command for Claude Code, where a second one would replace the run's.
func cutClaudeSettings(command []string) (rest []string, settings map[string]any, err error) {
	if programName(command[0]) != "claude" {
		return command, nil, nil
	}
	for len(command) > 0 && command[0] != "--" {
		argument := command[0]
		command = command[1:]
		value, isSettings := strings.CutPrefix(argument, claudeSettingsFlag+"=")
		if argument == claudeSettingsFlag && len(command) > 0 {
			value, isSettings, command = command[0], true, command[1:]
		}
		if !isSettings {
			rest = append(rest, argument)
		} else if settings, err = readClaudeSettings(value); err != nil {
			return nil, nil, message.New("Claude Code's --settings could not be read. Pass a JSON object, or the path of a file that contains one. Cause: %w", err)
		}
	}
	return slices.Concat(rest, command), settings, nil
}

func readClaudeSettings(value string) (settings map[string]any, err error) {
	text := []byte(value)
	if !strings.HasPrefix(strings.TrimSpace(value), "{") {
		if text, err = os.ReadFile(value); err != nil {
			return nil, err
		}
	}
	err = json.Unmarshal(text, &settings)
	return settings, err
}

// variablesOf returns the variables of Claude Code's settings. They may be secrets, so they stay out of its arguments.
func variablesOf(settings map[string]any) (environ []string) {
	variables, _ := settings["env"].(map[string]any)
	for name, value := range variables {
		environ = append(environ, fmt.Sprintf("%s=%v", name, value))
	}
	return environ
}
