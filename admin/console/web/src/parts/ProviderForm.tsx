import { Checkbox, Code, Group, Modal, NumberInput, SegmentedControl, Select, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../api/client";
import { useNamedEdit } from "../api/edit";
import { useMe } from "../api/me";
import { isCloud, prefixFor, presetGroups, presets, type Kind } from "../api/presets";
import { useProviders, type Provider } from "../api/providers";
import { useAccount } from "../api/queries";
import { useCheckedSave } from "./CheckedSave";
import { ConnectionTest, objectionOf, testConnection } from "./ConnectionTest";
import { Check, Field } from "./controls";
import { Form, SaveButtons } from "./Form";
import { More } from "./More";
import { NameField } from "./NameField";
import { useProviderBudget } from "./ProviderBudget";
import { useCredential } from "./ProviderCredential";
import { incomplete, pair, useProviderOptions } from "./ProviderOptions";
import { useProviderPrice } from "./ProviderPrice";
import { flags, quote, replacing, Same } from "./Same";
import { Taken } from "./Taken";

/** What each cloud calls `project` and `region`. One of the required ones, or a base URL, says where it is. */
type Place = { label: string; placeholder: string; required?: boolean };
const places: Partial<Record<Kind, { project?: Place; region?: Place }>> = {
  azure: { project: { label: "Resource name", placeholder: "my-resource", required: true }, region: { label: "Data zone, for prices", placeholder: "global, us, eu or us-gov" } },
  bedrock: { region: { label: "Region", placeholder: "us-east-1", required: true } },
  bedrock_mantle: { region: { label: "Region", placeholder: "us-east-1", required: true } },
  vertex: { project: { label: "Project ID", placeholder: "my-project", required: true }, region: { label: "Location", placeholder: "global, eu or us-east5" } },
};

const aliasExamples: Partial<Record<Kind, string>> = { azure: "gpt-4o = my-deployment", bedrock: "claude-opus-5 = us.anthropic.claude-opus-5" };

/** The values of `apis`, joined by commas. A stored list of both stays as it is. */
const apiChoices = (now: string) => [
  { value: now.includes(",") ? now : "", label: "Chat Completions and Responses" }, { value: "chat", label: "Only Chat Completions" }, { value: "responses", label: "Only Responses" },
];

/** "fast = gpt-4o-mini", as a tag. */
const aliasOf = (text: string) => text.split("=").map((s) => s.trim()) as [string, string?];

export function ProviderForm({ of: p, close }: { of?: Provider; close: () => void }) {
  const [preset, setPreset] = useState("openai");
  const [visited, setVisited] = useState([preset]);
  if (!visited.includes(preset)) setVisited([...visited, preset]);
  return (
    <Modal opened onClose={close} title={p ? `Edit “${p.id}”` : "New provider"} size="lg">
      {!p && <Select label="Provider" data-autofocus mb="sm" value={preset} maxDropdownHeight={420} onChange={(v) => v && setPreset(v)} data={presetGroups} />}
      {/* Each preset keeps its own fields, so that no credential goes to another provider. */}
      {visited.map((id) => <Fields key={id} of={p} preset={p ? "other" : id} isShown={id === preset} close={close} />)}
    </Modal>
  );
}

function Fields({ of: p, preset, isShown, close }: { of?: Provider; preset: string; isShown: boolean; close: () => void }) {
  const { id: account } = useAccount();
  const me = useMe();
  const start = presets[preset]!;
  const kind = p?.kind ?? start.kind;
  const [id, setID] = useState(p?.id ?? (preset === "other" ? "" : preset));
  const [url, setURL] = useState(p?.base_url ?? start.url ?? "");
  const [place, setPlace] = useState({ project: p?.project ?? "", region: p?.region ?? "" });
  const [models, setModels] = useState(p?.models ?? start.models);
  const [aliases, setAliases] = useState(Object.entries(p?.aliases ?? {}).map(([name, real]) => `${name} = ${real}`));
  const [aliasesOnly, setAliasesOnly] = useState(!!p?.aliases_only);
  const [translate, setTranslate] = useState(!!p?.translate);
  const [apis, setAPIs] = useState(p?.apis?.join(",") ?? (start.chatOnly ? "chat" : ""));
  const [gptAPI, setGPTAPI] = useState(p?.gpt_api);
  const [quirks, setQuirks] = useState(Object.entries(p?.quirks ?? {}).map(([name, value]) => `${name} = ${value}`));
  const [sockets, setSockets] = useState<string[]>(p?.websockets ?? []);
  const [priority, setPriority] = useState<number | string>(Number(p?.priority ?? 0));
  const [weight, setWeight] = useState<number | string>(p?.weight ? Number(p.weight) : "");
  const [timeout, setFirstByteTimeout] = useState<number | string>(p?.first_byte_timeout_ms ? Number(p.first_byte_timeout_ms) : "");
  const [finish, setFinish] = useState(p?.on_hangup ?? start.hangup ?? "cancel");
  const [own, setOwn] = useState(p ? p.own : !me.operates);
  const presetID = p ? p.preset : start.id;
  const seller = presets[presetID ?? ""];
  const isHosted = kind !== "demo" && !seller?.selfHosted;
  const [standIns, setStandIns] = useState(p ? !!p.stand_in_prices : !!seller && isHosted);
  const credential = useCredential(kind, own, !!p?.credential_set);
  const budget = useProviderBudget(p?.id, own);
  const options = useProviderOptions(p, prefixFor(preset, id));
  const price = useProviderPrice(start.selfHosted ? (options.body.price_prefix ?? start.prefix) : undefined);

  const spoken = apis || (seller?.chatOnly ? "chat,responses" : ""); // a preset fills in what is left out
  const pairs = aliases.map(aliasOf);
  const isAlias = ([name, real]: [string, string?]) => !!name && (aliasesOnly ? real !== undefined : !!real); // an empty model refuses the name
  const quirkPairs = quirks.map((text) => pair(text, "=")).filter(([name]) => translate || name === "output_limit_field"); // that one also names the limit that a strict policy adds
  const body: Schemas["Provider"] = {
    kind, base_url: url.trim() || undefined, project: place.project.trim() || undefined, region: place.region.trim() || undefined, credential: credential.value,
    models: aliasesOnly ? [] : models, aliases: Object.fromEntries(pairs.filter(isAlias)) as Record<string, string>, aliases_only: aliasesOnly || undefined,
    priority: Number(priority) || 0, weight: Number(weight) || undefined, on_hangup: finish, first_byte_timeout_ms: Number(timeout) || undefined,
    translate: translate || undefined, apis: spoken ? spoken.split(",") : undefined, quirks: quirkPairs.length ? Object.fromEntries(quirkPairs) : undefined,
    websockets: sockets.length ? sockets : undefined, ...options.body,
    gpt_api: translate ? gptAPI : undefined,
    preset: presetID,
    stand_in_prices: standIns || presetID ? standIns : undefined,
  };
  // A change of routing or prices needs no test, and must be possible while the provider is down.
  const moved = !p || (["base_url", "project", "region"] as const).some((name) => (body[name] ?? "") !== (p[name] ?? ""));
  const tested = moved || !!body.credential || !!body.headers;
  const form = useNamedEdit(!!p, body, id);
  const save = useCheckedSave({
    of: [id, own, body, budget.terms], then: close,
    check: async (a) => (tested ? objectionOf(await testConnection({ account: own ? a : undefined, id, provider: body })) : undefined) ?? budget.check(id),
    save: (a) => form.save([...(own ? ["accounts", a] : []), "providers", id]).then(() => budget.save(id)).then(price.save),
  });
  const cli = `provider set ${quote(id || "ID")}${flags({
    kind, account: own && account, "base-url": body.base_url, project: body.project, region: body.region, "credential-file": credential.value && "-", models: body.models?.join(","), "aliases-only": aliasesOnly, translate, apis: spoken,
    "gpt-api": body.gpt_api,
    preset: presetID,
    "stand-in-prices": standIns && !seller,
    "no-stand-in-prices": !standIns && !!seller && isHosted,
    quirk: quirkPairs.map((q) => q.join("=")), websockets: sockets.join(","),
    alias: Object.entries(body.aliases ?? {}).map((a) => a.join("=")), weight: Number(weight), "first-byte-timeout-ms": Number(timeout), "on-hangup": (finish !== "cancel" || isCloud(kind)) && finish,
  })}${body.priority ? ` --priority=${Number(body.priority)}` : ""}${options.cli}${budget.cli}${price.cli}`;

  const asked = (["project", "region"] as const).flatMap((name) => { const field = places[kind]?.[name]; return field ? [{ name, ...field }] : []; });
  const located = kind === "demo" || !!body.base_url || (isCloud(kind) && asked.every((f) => !f.required || body[f.name]));
  const badAlias = !pairs.every(isAlias);
  const partsValid = credential.valid && options.valid && budget.valid && price.valid;
  const servesModels = !aliasesOnly || pairs.length > 0;
  // A preset knows its name and its URL. A name that is taken must be seen.
  const stored = useProviders().items?.filter((x) => !x.from_environment) ?? [];
  const taken = stored.some((x) => x.id === preset || x.id === id) || form.taken;
  const exists = !p && !form.wasSent && stored.some((x) => x.id === id && x.own === own);
  const ready = !!id && !exists && located && partsValid && !badAlias && !incomplete(quirkPairs) && servesModels;
  const lacksAddress = !start.url && !isCloud(kind) && kind !== "demo";
  const asksAddress = !!p || taken || preset === "other" || lacksAddress || !!start.url?.startsWith("http:");
  // The operator chooses these providers' names, so no price list says which prompts are theirs.
  const asksModels = kind === "azure" || !!seller?.selfHosted;
  const withoutList = seller ? `Models from ${seller.label}` : "All";
  const modelHint = asksModels ? "Names and patterns" : `${withoutList}, or names and patterns`;
  const modelList = !aliasesOnly && (
    <TagsInput
      label={kind === "azure" ? "Deployments" : "Models"}
      placeholder={models.length ? "" : `${modelHint} such as ${seller?.selfHosted ? "llama*" : "gpt-*"}`}
      value={models}
      onChange={setModels}
    />
  );
  if (!isShown) return null;
  const isTaken = exists || form.taken;
  const nameError = isTaken && <Taken by="provider" page="providers" />;
  const address = (
    <Group grow align="start">
      {!p && <NameField placeholder="azure-eu" value={id} onChange={setID} error={nameError} />}
      {kind !== "demo" && (
        <Field label="Base URL" placeholder={isCloud(kind) ? "Only for a private endpoint" : "https://api.example.com/v1"} value={url} onChange={setURL} required={!isCloud(kind)} />
      )}
    </Group>
  );
  return (
    <Form submit={save.submit}>
      {asksAddress && address}
      {asked.length > 0 && (
        <Group grow align="start">
          {asked.map((f) => <Field key={f.name} label={f.label} placeholder={f.placeholder} required={f.required && !url} value={place[f.name]} onChange={(text) => setPlace({ ...place, [f.name]: text })} />)}
        </Group>
      )}
      {credential.fields}
      {asksModels && modelList}
      {price.fields}
      <More isSet={!!p} hasError={badAlias || incomplete(quirkPairs) || !options.valid || !budget.valid}>
        {!asksAddress && address}
        {!p && me.operates && <SegmentedControl className="wrapping-choices" aria-label="Scope" value={own ? "own" : "all"} onChange={(v) => setOwn(v === "own")} data={[{ value: "all", label: "For all accounts" }, { value: "own", label: "Only for this account, tried first" }]} />}
        {budget.field}
        {!asksModels && modelList}
        <TagsInput label="Model aliases" placeholder={aliases.length ? "" : aliasExamples[kind] ?? "fast = gpt-4o-mini"} value={aliases} onChange={setAliases}
          error={badAlias && "Write each alias as alias = provider’s model name, such as fast = gpt-4o-mini."} />
        <Check label="Serve only these names" checked={aliasesOnly} onChange={setAliasesOnly}
          description="Calls for these aliases do not go to a provider that serves all models, except that an account’s own provider can serve a shared provider’s alias. A name may end with *, as in groq/* = *" />
        {isHosted && (
          <Check
            label="Serve new models before their price is known"
            description="Calls are charged at the most similar model’s price, and corrected once the real price is known"
            checked={standIns}
            onChange={setStandIns}
          />
        )}
        {kind !== "demo" && (
          <Check label="Translate for clients of other APIs" checked={translate} onChange={setTranslate}
            description="OpenAI’s and Anthropic’s SDKs, Codex and Claude Code can then all call its models" />
        )}
        {translate && kind === "bedrock" && (
          <Select
            label="API for GPT"
            value={gptAPI ?? "openai"}
            onChange={(v) => setGPTAPI(v === "converse" ? v : "openai")}
            data={[
              { value: "openai", label: "OpenAI’s, unchanged" },
              { value: "converse", label: "Converse (no reasoning effort or prompt caching)" },
            ]}
          />
        )}
        {translate && (
          <TagsInput label="Quirks" description="Adjustments that translated calls need for this server, if Bursar does not know its models" splitChars={[]}
            placeholder={quirks.length ? "" : "family = kimi-k2, or supports_user_after_tool = false"} value={quirks} onChange={setQuirks}
            error={incomplete(quirkPairs) && "Write each quirk as: name = value."} />
        )}
        {(kind === "openai" || kind === "azure") && (
          <Group grow align="start">
            <Select label="APIs that it speaks" value={apis} onChange={(v) => setAPIs(v ?? "")} data={apiChoices(apis)} />
            <Checkbox.Group label="Over WebSockets" value={sockets} onChange={setSockets}>
              <Group mt={8}><Checkbox value="responses" label="Responses" /><Checkbox value="realtime" label="Realtime" /></Group>
            </Checkbox.Group>
          </Group>
        )}
        <Group grow align="start">
          <NumberInput label="Priority" description="Lowest is tried first" allowDecimal={false} value={priority} onChange={setPriority} />
          <NumberInput label="Weight" description="Share of calls among providers of equal priority" placeholder="None" min={1} max={1000} allowDecimal={false} value={weight} onChange={setWeight} />
          <Select label="On disconnect" description="Choose “Drain the stream” if the provider bills the whole response even after a client disconnects" value={finish} onChange={(v) => setFinish(v as typeof finish)}
            data={[{ value: "cancel", label: "Cancel the stream" }, { value: "drain", label: "Drain the stream" }, { value: "finish", label: "Finish the stream" }]} />
        </Group>
        <NumberInput label="First byte timeout (ms)" placeholder="900000" min={1} max={7200000} allowDecimal={false} value={timeout} onChange={setFirstByteTimeout} />
        {options.fields}
      </More>
      {!tested && <ConnectionTest account={own ? account : undefined} id={id} provider={body} disabled={!ready} />}
      <SaveButtons save={save} label={tested ? "Test and save" : "Save"} disabled={!ready} close={close} />
      {asksAddress && <Text size="xs" c="dimmed">A private or loopback address works only if the operator allows its network with <Code>{own ? "--outbound-allow" : "--provider-allow"}</Code>.</Text>}
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: `${own ? `/v1/accounts/${account}` : "/v1"}/providers/${id || "ID"}`, ...form.how, body: { ...body, ...options.shown, credential: credential.value && "…" } }} />
    </Form>
  );
}
