import { Button, Code, Group, Modal, NumberInput, PasswordInput, SegmentedControl, Select, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, take, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import type { Provider } from "../api/providers";
import { useAccount, useChange } from "../api/queries";
import { useProviderOptions } from "./ProviderOptions";
import { Failure } from "./Say";
import { quote, Same } from "./Same";

type Kind = Provider["kind"];
const companies: Record<string, { label: string; kind: Kind; url: string; models: string[] }> = {
  openai: { label: "OpenAI", kind: "openai", url: "https://api.openai.com/v1", models: ["gpt-*", "o*", "text-embedding-*"] },
  anthropic: { label: "Anthropic", kind: "anthropic", url: "https://api.anthropic.com", models: ["claude-*"] },
  other: { label: "Another that speaks as OpenAI does", kind: "openai", url: "", models: [] },
  demo: { label: "Demo: answers by itself", kind: "demo", url: "", models: ["demo"] },
};
const companyOf = (p?: Provider) => (!p ? "openai" : (Object.keys(companies).find((c) => companies[c]!.kind === p.kind && companies[c]!.url === (p.base_url ?? "")) ?? "other"));

/** "fast = gpt-4o-mini", as a tag. */
const aliasOf = (text: string) => text.split("=").map((s) => s.trim()) as [string, string?];

export function ProviderForm({ of: p, close }: { of?: Provider; close: () => void }) {
  const { id: account } = useAccount();
  const me = useMe();
  const [company, setCompany] = useState(companyOf(p));
  const start = companies[company]!;
  const [id, setID] = useState(p?.id ?? company);
  const [url, setURL] = useState(p?.base_url ?? start.url);
  const [credential, setCredential] = useState("");
  const [models, setModels] = useState(p?.models ?? start.models);
  const [aliases, setAliases] = useState(Object.entries(p?.aliases ?? {}).map(([name, real]) => `${name} = ${real}`));
  const [priority, setPriority] = useState<number | string>(Number(p?.priority ?? 0));
  const [finish, setFinish] = useState(p?.on_hangup ?? "cancel");
  const [own, setOwn] = useState(p ? p.own : !me.operates);
  const options = useProviderOptions(p);
  const choose = (to: string) => {
    const c = companies[to]!;
    setCompany(to); setURL(c.url); setModels(c.models); setID(to === "other" ? "" : to);
  };
  const kind = company === "other" && p ? p.kind : start.kind;
  const body: Schemas["Provider"] = {
    kind, base_url: kind === "demo" ? undefined : url, credential: credential.trim() || undefined, models, aliases: Object.fromEntries(aliases.map(aliasOf).filter(([, real]) => real)) as Record<string, string>,
    priority: Number(priority) || 0, on_hangup: finish, ...options.body,
  };
  const save = useChange((_: void, a) => take(own ? api.PUT("/v1/accounts/{account}/providers/{id}", { params: { path: { account: a, id } }, body }) : api.PUT("/v1/providers/{id}", { params: { path: { id } }, body })), close);
  const cli = `provider set ${quote(id || "ID")} --kind ${kind}${own ? ` --account ${quote(account)}` : ""}${kind === "demo" ? "" : ` --base-url ${quote(url || "URL")}${credential ? " --credential-file -" : ""}`}${models.length ? ` --models ${quote(models.join(","))}` : ""}${Object.entries(body.aliases ?? {}).map(([n, r]) => ` --alias ${quote(`${n}=${r}`)}`).join("")}${body.priority ? ` --priority ${body.priority}` : ""}${finish === "finish" ? " --on-hangup finish" : ""}${options.cli}`;
  return (
    <Modal opened onClose={close} title={p ? `Edit “${p.id}”` : "New provider"} size="lg" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
        <Stack gap="sm">
          {!p && <Select label="Company" value={company} allowDeselect={false} onChange={(v) => v && choose(v)} data={Object.entries(companies).map(([value, c]) => ({ value, label: c.label }))} />}
          <Group grow align="start">
            {!p && <TextInput label="Name" placeholder="as azure-eu" value={id} onChange={(e) => setID(e.currentTarget.value)} required />}
            {kind !== "demo" && <TextInput label="Server" placeholder="https://api.example.com/v1" value={url} onChange={(e) => setURL(e.currentTarget.value)} required />}
          </Group>
          {kind !== "demo" && (
            <PasswordInput label="Credential" placeholder={p?.credential_set ? "The one that is stored stays" : "sk-…"} autoComplete="off" data-autofocus value={credential} onChange={(e) => setCredential(e.currentTarget.value)}
              description="Encrypted at rest. No answer, log or backup shows it." visibilityToggleButtonProps={{ "aria-label": "Show the credential" }} />
          )}
          <TagsInput label="Models" placeholder={models.length ? "" : "All. Or names and patterns, as gpt-*"} value={models} onChange={setModels} />
          <TagsInput label="Other names for them" placeholder={aliases.length ? "" : "as fast = gpt-4o-mini"} value={aliases} onChange={setAliases}
            error={aliases.some((a) => !aliasOf(a)[1]) ? "Write what clients may say, =, and what the provider calls it" : undefined} />
          {!p && me.operates && <SegmentedControl aria-label="For" value={own ? "own" : "all"} onChange={(v) => setOwn(v === "own")} data={[{ value: "all", label: "For all accounts" }, { value: "own", label: "Only for this account, asked first" }]} />}
          <Group grow align="start">
            <NumberInput label="Priority" description="The lowest is asked first" value={priority} onChange={setPriority} />
            <Select label="When a client leaves" description="in the middle of an answer" value={finish} allowDeselect={false} onChange={(v) => setFinish(v as typeof finish)} data={[{ value: "cancel", label: "Stop, and pay for what was made" }, { value: "finish", label: "Read on: it bills all of it anyway" }]} />
          </Group>
          {options.fields}
          <Failure error={save.error} />
          <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!id || !options.valid || (kind !== "demo" && !url)}>{p ? "Save" : "Create"}</Button></Group>
          <Text size="xs" c="dimmed">Calls go to public addresses only, unless the node was started with <Code>--outbound-allow</Code>.</Text>
          <Same cli={cli} call={{ method: "PUT", path: `${own ? `/v1/accounts/${account}` : "/v1"}/providers/${id || "ID"}`, body: { ...body, ...options.shown, credential: credential ? "sk-…" : undefined } }} />
        </Stack>
      </form>
    </Modal>
  );
}
