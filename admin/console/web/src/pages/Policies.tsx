// Guardrails: which models, addresses and people pass, how fast, and how many at once; and what holds for somebody, with its source.
import { Alert, Badge, Button, Checkbox, Group, Modal, NumberInput, SegmentedControl, Select, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { IconPlus, IconTrash } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { exact, parseAmount, show, typed } from "../api/amount";
import { api, take, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAsk, useChange, useAccount } from "../api/queries";
import { Beside } from "../parts/Beside";
import { noun } from "../parts/BudgetCells";
import { Head } from "../parts/Card";
import { Confirm } from "../parts/Confirm";
import { EntityField } from "../parts/EntityField";
import { EntityFilter } from "../parts/EntityFilter";
import { FirstStep } from "../parts/FirstStep";
import { Grid, type Column } from "../parts/Grid";
import { Replay } from "../parts/Replay";
import { Failure, Waiting } from "../parts/Say";
import { flags, quote, Same } from "../parts/Same";

type Policy = Schemas["Policy"];
type Rate = NonNullable<Policy["rate_limits"]>[number];

const rate = (r: Rate) => `${show(r.capability, r.limit)} ${r.capability === "usd" ? "" : `${noun(r.capability)} `}${r.every === "hour" ? "an" : "a"} ${r.every}`;

/** What a policy says, part by part. */
function says(p: Policy): string[] {
  const list = (what: string, yes?: string[], no?: string[]) => [yes?.length ? `only ${what} ${yes.join(", ")}` : "", no?.length ? `no ${what} ${no.join(", ")}` : ""];
  return [
    ...list("models", p.models?.allow, p.models?.block), ...list("addresses", p.ips?.allow, p.ips?.block), ...list("people", p.members?.allow, p.members?.deny),
    ...(p.rate_limits ?? []).map(rate), p.concurrent ? `${p.concurrent} at once` : "",
    p.allow_unpriced ? "allows calls without a price" : "", p.refuse_unpriced_tools ? "no hosted tools without a price" : "",
    ...(p.budgets ?? []).map((b) => `${b.limit == null ? "any" : show(b.capability, b.limit)} ${noun(b.capability)} a ${typeof b.cadence === "string" ? b.cadence : b.cadence.every}`),
  ].filter(Boolean);
}

export function Policies() {
  const { query, set } = useAddress();
  const me = useMe();
  const { data, error } = useAsk(["policies"], (account) => take(api.GET("/v1/accounts/{account}/policies", { params: { path: { account }, query: { limit: 1000 } } })));
  const open = data?.items.find((p) => p.id === query.policy);
  return (
    <div className="page fill">
      <Head title="Policies">
        <EntityFilter />
        {me.can("policy:write") && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "policy" })}>New policy</Button>}
      </Head>
      {query.entity && <EffectiveFor id={query.entity} />}
      <div className={open ? "split open" : "split"}>
        <Grid label="Policies" rows={data?.items} error={error} columns={columns} id={(p) => p.id!} selected={(p) => p.id === query.policy} onSelect={(p) => set({ policy: p?.id }, { replace: !!query.policy })}
          empty={(
            <div className="empty">
              <b>No policies yet</b>
              <span>A policy says which models may be called, from where, how fast and how many at once. It holds for the keys and entities that it is bound to, and for all below them.</span>
              {me.can("policy:write") && <><Button onClick={() => set({ new: "policy" })}>New policy</Button><FirstStep to="policy" /></>}
            </div>
          )} />
        {open && <PolicyPanel key={open.id} of={open} close={() => set({ policy: undefined })} />}
      </div>
      {query.new === "policy" && <PolicyForm close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}

const Mode = ({ of: p }: { of: Policy }) => <>{p.mode === "observe" && <Badge size="xs" variant="light" color="gray" ml={6}>observes</Badge>}{p.default && <Badge size="xs" variant="light" ml={6}>for everybody</Badge>}</>;

const columns: Column<Policy>[] = [
  { name: "Name", width: "minmax(9rem, 1fr)", cell: (p) => <><b className="who">{p.name || p.id}</b><Mode of={p} /></> },
  { name: "What it says", width: "minmax(10rem, 3fr)", cell: (p) => <span className="dim">{says(p).join(" · ") || "nothing yet"}</span> },
];

function PolicyPanel({ of: p, close }: { of: Policy; close: () => void }) {
  const me = useMe();
  const { id: account } = useAccount();
  const [editing, setEditing] = useState(false);
  const [deleting, setDeleting] = useState(false);
  const path = { id: p.id! };
  const bound = useAsk(["policy", p.id, "bindings"], (a) => take(api.GET("/v1/accounts/{account}/policies/{id}/bindings", { params: { path: { account: a, ...path } } })));
  const bind = useChange((body: Schemas["Bindings"], a) => take(api.PUT("/v1/accounts/{account}/policies/{id}/bindings", { params: { path: { account: a, ...path } }, body })));
  const remove = useChange((_: void, a) => take(api.DELETE("/v1/accounts/{account}/policies/{id}", { params: { path: { account: a, ...path } } })), close);
  const [who, setWho] = useState("");
  const keys = bound.data?.keys ?? [], entities = bound.data?.entities ?? [];
  const count = keys.length + entities.length;
  return (
    <Beside title={<>{p.name || p.id}<Mode of={p} /></>} sub={<code>{p.id}</code>} close={close}>
      <ul className="says">{says(p).map((s) => <li key={s}>{s}</li>)}{!says(p).length && <li className="dim">It says nothing yet.</li>}</ul>
      {p.warnings?.map((w) => <Alert key={w} color="orange" variant="light" p="xs">{w}</Alert>)}
      <div className="section"><h3>Holds for</h3></div>
      {p.default && <Text size="sm">Everybody in the account, after all other policies.</Text>}
      <Failure error={bound.error ?? bind.error} />
      {!bound.data && !bound.error && <Waiting rows={2} />}
      <dl className="parts">
        {[...keys.map((k) => ["keys", k] as const), ...entities.map((e) => ["entities", e] as const)].map(([kind, id]) => (
          <div key={id}><dt>{kind === "keys" ? <To page="keys" q={{ key: id }} size="sm">{id}</To> : <><To page="budgets" q={{ entity: id }} size="sm">{id}</To> <small>and all below</small></>}</dt>
            <dd>{me.can("policy:write") && <Button size="compact-xs" variant="subtle" color="gray" aria-label={`Unbind ${id}`} onClick={() => bind.mutate({ keys: keys.filter((k) => k !== id), entities: entities.filter((e) => e !== id) })}>Unbind</Button>}</dd></div>
        ))}
      </dl>
      {bound.data && count === 0 && !p.default && <Text size="sm" c="dimmed">Nobody: it has no effect until it is bound.</Text>}
      {me.can("policy:write") && (
        <form onSubmit={(e) => { e.preventDefault(); bind.mutate(who.startsWith("key_") ? { keys: [...keys, who], entities } : { keys, entities: [...entities, who] }, { onSuccess: () => setWho("") }); }}>
          <Group gap={8} align="end"><EntityField size="xs" flex={1} label="Bind to" placeholder="An entity or a key" value={who} onChange={setWho} /><Button type="submit" variant="light" loading={bind.isPending} disabled={!who}>Bind</Button></Group>
        </form>
      )}
      {bound.data && <Replay id={p.id!} policy={p} bindings={bound.data} />}
      {me.can("policy:write") && (
        <Group gap={8}>
          <Button variant="default" onClick={() => setEditing(true)}>Edit</Button>
          <Button variant="light" color="red" leftSection={<IconTrash size={14} />} onClick={() => setDeleting(true)}>Delete</Button>
        </Group>
      )}
      {editing && <PolicyForm of={p} bindings={bound.data} close={() => setEditing(false)} />}
      {deleting && (
        <Confirm title={`Delete “${p.name || p.id}”?`} action="Delete" close={() => setDeleting(false)} change={remove} same={{ cli: `policy delete ${quote(account)} ${p.id}`, call: { method: "DELETE", path: `/v1/accounts/${account}/policies/${p.id}` } }}>
          <ul className="says">
            <li>It {p.default ? "holds for everybody in the account" : count ? <>holds for <b>{plural(keys.length, "key")}</b> and <b>{plural(entities.length, "entity", "entities")}</b> with all below them</> : "is bound to nobody"}. {says(p).length > 0 && (p.default || count > 0) && <>Nothing holds them to “{says(p).join(", ")}” any more, unless another policy does.</>}</li>
            {!!p.budgets?.length && <li>The {plural(p.budgets.length, "budget")} that it gives to each of them {p.budgets.length === 1 ? "goes" : "go"} with it.</li>}
          </ul>
        </Confirm>
      )}
      <Same cli={`policy get ${quote(account)} ${p.id}`} call={{ method: "GET", path: `/v1/accounts/${account}/policies/${p.id}` }} />
    </Beside>
  );
}

const plural = (n: number, one: string, many = `${one}s`) => `${n} ${n === 1 ? one : many}`;

const idOf = (name: string) => name.trim().toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, "");

function PolicyForm({ of: p, bindings, close }: { of?: Policy; bindings?: Schemas["Bindings"]; close: () => void }) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const [name, setName] = useState(p?.name ?? "");
  const [mode, setMode] = useState(p?.mode ?? "enforce");
  const [allow, setAllow] = useState(p?.models?.allow ?? []);
  const [block, setBlock] = useState(p?.models?.block ?? []);
  const [ips, setIPs] = useState(p?.ips?.allow ?? []);
  const [rates, setRates] = useState((p?.rate_limits ?? []).map((r) => ({ ...r, text: typed(r.capability, r.limit) })));
  const [concurrent, setConcurrent] = useState<number | string>(p?.concurrent ? Number(p.concurrent) : "");
  const [everybody, setEverybody] = useState(p?.default ?? false);
  const [allowUnpriced, setAllowUnpriced] = useState(p?.allow_unpriced ?? false);
  const [refuseTools, setRefuseTools] = useState(p?.refuse_unpriced_tools ?? false);
  const wholeAccount = useMe().holds("policy:write");
  const id = p?.id ?? idOf(name);
  const wrong = rates.some((r) => parseAmount(r.capability, r.text) === undefined);
  const body: Policy = {
    name, mode, holds: p?.holds, models: { allow, block }, ips: { ...p?.ips, allow: ips }, members: p?.members, budgets: p?.budgets ?? [], default: everybody, concurrent: Number(concurrent) || null,
    allow_unpriced: allowUnpriced || undefined, refuse_unpriced_tools: refuseTools || undefined,
    rate_limits: rates.map(({ text, ...r }) => ({ ...r, limit: (parseAmount(r.capability, text) ?? 0n) as unknown as number, burst: r.burst === r.limit ? undefined : r.burst })), // the usual burst follows the limit
  };
  const save = useChange((_: void, a) => take(api.PUT("/v1/accounts/{account}/policies/{id}", { params: { path: { account: a, id } }, body })), () => { set({ new: undefined, policy: id }, { replace: true }); close(); });
  const change = (i: number, to: Partial<(typeof rates)[number]>) => setRates(rates.map((r, at) => (at === i ? { ...r, ...to } : r)));
  return (
    <Modal opened onClose={close} title={p ? `Edit “${p.name || p.id}”` : "New policy"} size="lg" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
        <Stack gap="sm">
          <TextInput label="Name" placeholder="Strict" value={name} onChange={(e) => setName(e.currentTarget.value)} required data-autofocus description={id && !p ? `Its id: ${id}` : undefined} />
          <SegmentedControl aria-label="Mode" value={mode} onChange={(v) => setMode(v as typeof mode)} data={[{ value: "enforce", label: "Enforce" }, { value: "observe", label: "Only observe: refuse nothing, list what would have been" }]} />
          <Group grow align="start">
            <TagsInput label="Allow only models" placeholder="openai/*" value={allow} onChange={setAllow} />
            <TagsInput label="Block models" placeholder="gpt-4o" value={block} onChange={setBlock} />
          </Group>
          <TagsInput label="Allow only addresses" placeholder="10.0.0.0/8" value={ips} onChange={setIPs} />
          <div>
            <Group justify="space-between" mb={4}><Text size="sm" fw={500}>Rate limits</Text><Button variant="light" size="compact-xs" onClick={() => setRates([...rates, { capability: "requests", limit: 60, every: "minute", text: "60" }])}>Add</Button></Group>
            {rates.map((r, i) => (
              <Group key={i} gap={8} mb={6} wrap="nowrap">
                <TextInput size="xs" aria-label="Rate" value={r.text} onChange={(e) => change(i, { text: e.currentTarget.value })} error={parseAmount(r.capability, r.text) === undefined} flex={1} />
                <Select size="xs" aria-label="Of" w={110} value={r.capability} allowDeselect={false} onChange={(v) => change(i, { capability: v as Rate["capability"], burst: undefined })} data={[{ value: "requests", label: "requests" }, { value: "tokens", label: "tokens" }, { value: "usd", label: "dollars" }]} />
                <Select size="xs" aria-label="Each" w={120} value={r.every} allowDeselect={false} onChange={(v) => change(i, { every: v as Rate["every"] })} data={["second", "minute", "hour", "day"].map((e) => ({ value: e, label: `a ${e}`.replace("a h", "an h") }))} />
                <Button variant="subtle" color="gray" size="compact-xs" aria-label="Remove this rate limit" onClick={() => setRates(rates.filter((_, at) => at !== i))}>×</Button>
              </Group>
            ))}
          </div>
          <NumberInput label="Calls at once" placeholder="any number" min={1} value={concurrent} onChange={setConcurrent} />
          <Checkbox label="Allow calls without a price" disabled={!wholeAccount} checked={allowUnpriced} onChange={(e) => setAllowUnpriced(e.currentTarget.checked)}
            description={`They pass even under a hard dollar budget, and are marked uncertain.${wholeAccount ? "" : " Needs the right to edit the whole account’s policies."}`} />
          <Checkbox label="Refuse hosted tools without a price" description="Otherwise such requests pass, and are marked uncertain if the tool is used." checked={refuseTools} onChange={(e) => setRefuseTools(e.currentTarget.checked)} />
          <Checkbox label="For everybody in the account" checked={everybody} onChange={(e) => setEverybody(e.currentTarget.checked)} />
          {!wrong && <Replay id={id || "new"} policy={body} bindings={bindings} />}
          <Failure error={save.error} />
          <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!id || wrong}>{p ? "Save" : "Create"}</Button></Group>
          <Same cli={command(account, id || "ID", body)} call={{ method: "PUT", path: `/v1/accounts/${account}/policies/${id || "ID"}`, body }} />
        </Stack>
      </form>
    </Modal>
  );
}

/** The command that sets a policy. It is left out where flags might not say all of it. */
function command(account: string, id: string, p: Policy): string | undefined {
  if (p.budgets?.length || p.rate_limits?.some((r) => r.per)) return undefined;
  return `policy set ${quote(account)} ${quote(id)}${flags({
    name: p.name, "allow-model": p.models?.allow, "block-model": p.models?.block, "allow-ip": p.ips?.allow, "block-ip": p.ips?.block, "allow-member": p.members?.allow, "deny-member": p.members?.deny,
    rate: p.rate_limits?.map((r) => `${r.capability}=${typed(r.capability, r.limit)}/${r.every}${r.burst ? `,${typed(r.capability, r.burst)}` : ""}`),
    concurrent: p.concurrent, observe: p.mode === "observe", "full-holds": !!p.holds, default: p.default,
    "allow-unpriced": p.allow_unpriced, "refuse-unpriced-tools": p.refuse_unpriced_tools,
  })}`;
}

const partNames = { models: "Models", ips: "Addresses", members: "People", rate_limits: "Rates", concurrent: "At once", budgets: "Budgets" } as const;

/** What holds for somebody, each part with the policy it comes from. */
function EffectiveFor({ id }: { id: string }) {
  const isKey = id.startsWith("key_");
  const { data, error } = useAsk(["policies", "effective", id], (account) => take(api.GET("/v1/accounts/{account}/policies/effective", { params: { path: { account }, query: isKey ? { key: id } : { entity: id } } })));
  const rows = data ? (Object.keys(partNames) as (keyof typeof partNames)[]).flatMap((part) => data[part].map((c) => ({ part, c }))) : [];
  return (
    <section className="card effective" aria-label={`What holds for ${id}`}>
      <header><h2>What holds for {id}</h2></header>
      <Failure error={error} />
      {data && !rows.length && <Text size="sm">No policy: it may call any model, as fast as it likes, as long as its budgets have room.</Text>}
      {rows.length > 0 && (
        <div className="table-scroll"><table>
          <thead><tr><th scope="col">Part</th><th scope="col" className="text">Says</th><th scope="col" className="text">Policy</th><th scope="col" className="text">Bound to</th></tr></thead>
          <tbody>{rows.map(({ part, c }, i) => (
            <tr key={i} className={c.decides ? "" : "dim"}>
              <th scope="row">{partNames[part]}</th><td className="text">{words(part, c.value)}{c.decides ? "" : " (another is tighter, or it only observes)"}</td>
              <td className="text"><To page="policies" q={{ policy: c.policy, entity: id }}>{c.policy}</To></td><td className="text">{c.bound_to}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
    </section>
  );
}

function words(part: string, value: unknown): string {
  if (part === "concurrent") return exact("requests", value as number);
  const of = part === "rate_limits" ? { rate_limits: [value as Rate] } : part === "budgets" ? { budgets: [value] } : { [part]: value };
  return says(of as Policy).join(", ");
}
