// A coding agent for everybody: a provider for its models, a budget for each person, and their invitations.
import { PasswordInput, SegmentedControl, Select, SimpleGrid, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../address";
import type { Schemas } from "../api/client";
import { longPicker } from "../api/lists";
import { useMe } from "../api/me";
import { presets } from "../api/presets";
import { takes, useProviders, useRoutes, type Answering } from "../api/providers";
import { useAccount } from "../api/queries";
import { objectionOf, testConnection } from "../parts/ConnectionTest";
import { useFirstOfType } from "../parts/EntityField";
import { Copyable, flags, quote } from "../parts/Same";
import { useEmails, useEverybody, useParents } from "./fields";
import { create, entityStep, pathOf } from "./steps";
import { TaskForm } from "./TaskForm";

/** `model` is one that the agent asks for by default, and `preset` the provider that has it. */
const agents = {
  claude: { label: "Claude Code", preset: "anthropic", model: "claude-sonnet-4-5", serves: (a: Answering) => !!takes(a, "messages") },
  codex: { label: "Codex", preset: "openai", model: "gpt-5", serves: (a: Answering) => !!takes(a, "responses") },
  opencode: { label: "opencode", preset: "anthropic", model: "claude-sonnet-4-5", serves: (a: Answering) => !!takes(a, "messages") },
  gemini: { label: "Gemini CLI", preset: "gemini", model: "gemini-2.5-pro", serves: (a: Answering) => a.provider.kind === "gemini" },
};
type Agent = keyof typeof agents;

/** The providers that serve an agent, or else the API key for a new one. */
function useAgentProvider(agent: Agent) {
  const { id: account } = useAccount();
  const { items, mayBeMore } = useProviders();
  const [keys, setKeys] = useState<Record<string, string>>({}); // by preset, so that no key goes to another vendor
  const { preset, model, serves } = agents[agent], { label, kind, url, hangup } = presets[preset]!;
  const { data: routes } = useRoutes(items, [model]);
  const serving = (routes?.[0] ?? []).filter(serves).map((a) => a.provider.id);
  if (serving.length) return { valid: true, steps: [], field: <Text size="sm">The agent’s calls go to <To page="providers">{serving.join(", ")}</To>.</Text> };
  const key = keys[preset]?.trim(), id = items?.some((p) => p.own && p.id === preset) ? `${preset}-agents` : preset;
  const provider: Schemas["Provider"] = { preset, kind, base_url: url, on_hangup: hangup, credential: key };
  const cli = `provider set ${quote(id)}${flags({ preset, account, "credential-file": "-" })}`;
  return {
    valid: !!routes && (!!key || mayBeMore),
    steps: key ? [create(cli, pathOf(account, "providers", id), provider)] : [],
    check: key ? async () => objectionOf(await testConnection({ account, id, provider })) : undefined,
    field: (
      <PasswordInput label={`${label} API key`} description={`The key is tested, then stored encrypted. Developers never see it.${mayBeMore ? " Leave it empty if the operator has connected a provider." : ""}`} inputWrapperOrder={["label", "input", "description"]}
        data-autofocus autoComplete="off" required={!mayBeMore} value={keys[preset] ?? ""} onChange={(e) => setKeys({ ...keys, [preset]: e.currentTarget.value })} visibilityToggleButtonProps={{ "aria-label": "Show what was typed" }} />
    ),
  };
}

const newProject = { id: "developers", type: "project", name: "Developers" };

export function RollOutAgent({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const { gateway } = useMe();
  const [agent, setAgent] = useState<Agent>("claude");
  const provider = useAgentProvider(agent), everybody = useEverybody(), people = useEmails();
  const found = useFirstOfType(["project", "team"]), places = found.items.map((e) => ({ value: e.id, label: e.name || e.id }));
  const [chosen, setPlace] = useState<string | null>(null);
  const above = useParents("project").choices[0]?.value ?? account;
  const place = chosen ?? places[0]?.value ?? newProject.id;
  const makesProject = found.all && !places.length && people.emails.length > 0; // a member's role is held at a project or a team
  const steps = [...provider.steps, everybody.step, ...(makesProject ? [entityStep(account, { ...newProject, parent: above })] : [])];
  const next = (
    <>
      <Text size="sm">Everybody then runs these commands, and needs no API key:</Text>
      <Copyable text={`bursar login ${quote(gateway ?? "GATEWAY_URL")}\nbursar run -- ${agent}`} label="Commands" />
      {!gateway && <Text size="sm" role="alert">The gateway is off. An operator has to turn it on first, with --gateway-addr.</Text>}
    </>
  );
  return (
    <TaskForm title="Give everybody a coding agent" about="Each person signs in as themselves, and has a budget of their own." action={provider.check ? "Test and save" : "Save"} close={close}
      valid={provider.valid && everybody.valid && people.valid} steps={steps} check={async () => (await provider.check?.()) ?? everybody.check()}
      invitees={[{ emails: people.emails, role: { role: "member", entity: place } }]} outcome={`Every member can use ${agents[agent].label}.`} next={next}>
      <SegmentedControl aria-label="Agent" size="xs" value={agent} onChange={setAgent} data={Object.entries(agents).map(([value, a]) => ({ value: value as Agent, label: a.label }))} />
      {provider.field}
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        {everybody.field}
        {places.length > 1 && (
          <Select
            {...longPicker}
            label="New people join"
            description="Their calls are charged to this part of the account."
            inputWrapperOrder={["label", "input", "description"]}
            value={place}
            onChange={setPlace}
            data={places}
          />
        )}
      </SimpleGrid>
      {people.many("Invite", "Optional. Existing members need no invitation.")}
      <Text size="xs" c="dimmed">To let a whole company in without invitations, use <To page="settings" q={{ show: "sign-in" }}>SSO or SCIM</To>.</Text>
    </TaskForm>
  );
}
