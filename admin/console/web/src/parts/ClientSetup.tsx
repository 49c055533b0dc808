// What to paste so that a coding agent or an SDK calls through the gateway.
import { Code, SegmentedControl, Tabs, Text } from "@mantine/core";
import { useState } from "react";
import { useActivity } from "../api/activity";
import { useMe } from "../api/me";
import { Copyable, quote } from "./Same";

type Step = { say: string; text: string };

const shells = { sh: "macOS, Linux", powershell: "PowerShell" };
type Shell = keyof typeof shells;

const powerQuote = (word: string) => `'${word.replaceAll("'", "''")}'`;

/** The line that sets a variable, or with null removes it. */
function assignment(shell: Shell, name: string, value: string | null): string {
  if (shell === "powershell") return `$env:${name} = ${value === null ? "$null" : powerQuote(value)}`;
  return value === null ? `unset ${name}` : `export ${name}=${quote(value)}`;
}

const statusLine = `{"statusLine": {\n  "type": "command",\n  "command": "bursar key balance --line",\n  "refreshInterval": 10\n}}`;

function clients(gateway: string, key: string, shell: Shell): Record<string, Step[]> {
  const isPowerShell = shell === "powershell";
  const variables = (all: Record<string, string | null>, ...more: string[]): Step => ({
    say: isPowerShell ? "Run this in PowerShell, or add it to your $PROFILE:" : "Run this in your shell, or add it to your shell profile:",
    text: [...Object.entries(all).map(([name, value]) => assignment(shell, name, value)), ...more].join("\n"),
  });
  const copy = (name: string, from: string) => (isPowerShell ? `$env:${name} = $env:${from}` : `export ${name}=$${from}`);
  // In Windows PowerShell, curl alone is another command.
  const curl = (path: string) => (isPowerShell ? `curl.exe -s ${powerQuote(gateway + path)}` : `curl -s ${quote(gateway + path)}`);
  const options = { options: { baseURL: `${gateway}/v1`, apiKey: "{env:BURSAR_KEY}" } };
  const bearer = `-H "Authorization: Bearer ${key}"`;
  return {
    "Claude Code": [
      variables(
        { ANTHROPIC_API_KEY: null, ANTHROPIC_BASE_URL: gateway, ANTHROPIC_AUTH_TOKEN: key },
        copy("BURSAR_GATEWAY_URL", "ANTHROPIC_BASE_URL"),
        copy("BURSAR_KEY", "ANTHROPIC_AUTH_TOKEN"),
      ),
      { say: "To see your budget in Claude Code, install bursar and add this to ~/.claude/settings.json, unless you have a status line:", text: statusLine },
    ],
    Codex: [
      { say: "Put this at the top of ~/.codex/config.toml:", text: `model_provider = "bursar"\nmodel_providers.bursar = { name = "Bursar", base_url = ${JSON.stringify(`${gateway}/v1`)}, env_key = "BURSAR_KEY" }` },
      variables({ BURSAR_KEY: key }),
    ],
    opencode: [
      { say: "Add this to ~/.config/opencode/opencode.json:", text: `{"provider": {\n  "anthropic": ${JSON.stringify(options)},\n  "openai": ${JSON.stringify(options)}\n}}` },
      variables({ BURSAR_KEY: key }),
    ],
    "Gemini CLI": [variables({ GOOGLE_GEMINI_BASE_URL: gateway, GEMINI_API_KEY: key })],
    "OpenAI SDK": [variables({ OPENAI_BASE_URL: `${gateway}/v1`, OPENAI_API_KEY: key, OPENAI_AGENTS_DISABLE_TRACING: "1" })],
    "Anthropic SDK": [variables({ ANTHROPIC_BASE_URL: gateway, ANTHROPIC_API_KEY: key })],
    curl: [
      { say: "List the models that this key can call:", text: `${curl("/v1/models")} ${bearer}` },
      { say: "Show what is left of its budgets:", text: `${curl("/bursar/v1/balance")} ${bearer}` },
    ],
  };
}

/** Without a secret, the text has a placeholder for it. */
export function ClientSetup({ secret }: { secret?: string }) {
  const me = useMe();
  const key = secret ?? "YOUR_KEY";
  const served = useActivity(me.member).data?.models;
  const [chosen, choose] = useState<string | null>(null);
  const [shell, setShell] = useState<Shell>(navigator.userAgent.includes("Windows") ? "powershell" : "sh");
  if (!me.gateway) {
    return (
      <div className="client-setup">
        <Text size="sm">The gateway is off, so coding agents and SDKs cannot use a key yet. An operator turns it on with <Code>--gateway-addr</Code>, or names a separate gateway with <Code>--gateway-url</Code>.</Text>
        {me.dataPlane && (
          <>
            <Text size="sm" mt="xs" mb={4}>An application with a service token can check the key:</Text>
            <Copyable text={`curl -s ${quote(`${me.dataPlane}/v1/check`)} -H "Authorization: Bearer $BURSAR_SERVICE_TOKEN" -d '{"key":"${key}"}'`} />
          </>
        )}
      </div>
    );
  }
  const all = Object.entries(clients(me.gateway, key, shell));
  return (
    <Tabs className="client-setup" value={chosen ?? (served?.served.length && !served.messages ? tabOf("OpenAI SDK") : tabOf("Claude Code"))} onChange={choose} keepMounted={false}>
      <Tabs.List aria-label="Client">{all.map(([name]) => <Tabs.Tab key={name} value={tabOf(name)}>{name}</Tabs.Tab>)}</Tabs.List>
      <SegmentedControl
        size="xs"
        mt="sm"
        aria-label="Shell"
        value={shell}
        onChange={(value) => setShell(value as Shell)}
        data={Object.entries(shells).map(([value, label]) => ({ value, label }))}
      />
      {all.map(([name, steps]) => (
        <Tabs.Panel key={name} value={tabOf(name)}>
          {steps.map((s) => <div key={s.say}><Text size="sm" mt="sm" mb={4}>{s.say}</Text><Copyable text={s.text} /></div>)}
        </Tabs.Panel>
      ))}
    </Tabs>
  );
}

/** A tab's value becomes part of an id, which has no spaces. */
const tabOf = (name: string) => name.replaceAll(" ", "-");
