// Policies: which models, addresses and members pass, how fast, and how many at once; and what applies to an entity, with its source.
import { Badge, Button, Group, SegmentedControl, Text } from "@mantine/core";
import { IconPlus, IconTrash } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { get } from "../api/client";
import { put } from "../api/edit";
import { useMay, useMe } from "../api/me";
import { useDistinctNames, useName } from "../api/names";
import { isKeyRules, usePolicies, usePolicyName } from "../api/policies";
import { useAccount, useAsk } from "../api/queries";
import { count } from "../api/words";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { Confirm } from "../parts/Confirm";
import { RowButton } from "../parts/controls";
import { EntityFilter } from "../parts/EntityFilter";
import { FirstStep } from "../parts/FirstStep";
import { Grid, type Column } from "../parts/Grid";
import { Name } from "../parts/Name";
import { Replay } from "../parts/Replay";
import { lastArgument, quote, Same } from "../parts/Same";
import { Failure, Loading, Note, Warnings } from "../parts/Say";
import { useWarnedEdit } from "../parts/useWarnedEdit";
import { usePaged } from "../parts/usePaged";
import { BindTo, isBindable, useBindings } from "./policies/Bind";
import { Guardrails } from "./policies/Guardrails";
import { OnePot, PolicyForm } from "./policies/PolicyForm";
import { bindingOf, noBindings, rules, type Policy } from "./policies/rules";

export function Policies() {
  const { query, set } = useAddress();
  const me = useMe(), writes = me.can("policy:write");
  const { data, error } = usePolicies(me.can("policy:read"));
  const open = data?.items.find((p) => p.id === query.policy);
  const policies = data?.items.filter((p) => !isKeyRules(p.id!));
  const views = me.holds("content:read") && me.can("policy:read") && (
    <SegmentedControl size="xs" aria-label="View" value={query.view ?? "policies"} onChange={(v) => set({ view: v === "policies" ? undefined : v, policy: undefined })} data={[{ value: "policies", label: "Policies" }, { value: "guardrails", label: "Guardrails" }]} />
  );
  if ((views && query.view === "guardrails") || !me.can("policy:read")) {
    return (
      <div className="page">
        <Head title="Policies">{views}{me.holds("content:write") && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "guardrail" })}>New guardrail</Button>}</Head>
        <Guardrails />
      </div>
    );
  }
  return (
    <div className="page fill">
      <Head title="Policies">
        <EntityFilter />
        {views}
        {writes && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "policy" })}>New policy</Button>}
      </Head>
      {query.entity && <EffectiveFor id={query.entity} />}
      <div className={open ? "split open" : "split"}>
        <Grid label="Policies" rows={policies} error={error} columns={columns} id={(p) => p.id!} selected={(p) => p.id === query.policy} onSelect={(p) => set({ policy: p?.id }, { replace: !!query.policy })}
          empty={(
            <div className="empty">
              <b>No policies yet</b>
              <span>
                A policy limits models, IP addresses, members, rates and concurrency. It applies to everybody, or to
                the keys and teams that you choose.
              </span>
              {writes && <><Button onClick={() => set({ new: "policy" })}>New policy</Button><FirstStep to="policy" /></>}
            </div>
          )} />
        {open && <PolicyPanel key={open.id} of={open} close={() => set({ policy: undefined })} />}
      </div>
      {query.new === "policy" && writes && <PolicyForm close={() => set({ new: undefined, group: undefined }, { replace: true })} />}
    </div>
  );
}

const Mode = ({ of: p }: { of: Policy }) => <>{p.mode === "observe" && <Badge size="xs" variant="light" color="gray" ml={6}>only records</Badge>}{p.default && <Badge size="xs" variant="light" ml={6}>default</Badge>}{p.unbound && !p.allowance && <Badge size="xs" variant="light" color="orange" ml={6} title="This policy does not apply to any calls yet">not bound</Badge>}</>;

const columns: Column<Policy>[] = [
  { name: "Name", width: "minmax(9rem, 1fr)", cell: (p) => <><b className="who">{p.name || p.id}</b><Mode of={p} /></> },
  { name: "Rules", width: "minmax(8rem, 3fr)", cell: (p) => <span className="dim">{rules(p).join(" · ") || "No rules"}</span> },
];

export function PolicyPanel({ of: p, close }: { of: Policy; close: () => void }) {
  const me = useMe();
  const { id: account } = useAccount();
  const [doing, setDoing] = useState<"edit" | "delete">();
  const bound = useBindings(p.id!);
  const keys = bound.data?.keys ?? [], entities = bound.data?.entities ?? [], all = [...keys, ...entities];
  const unbind = useWarnedEdit("Unbind");
  // Only the binding that changes is sent: a plan has one for each customer.
  const unbinding = (id: string) => ({ ...put(["accounts", account, "policies", p.id!, "bindings"], noBindings), from: bindingOf(id) });
  // A customer leaves a plan by a change of plans, and not by an unbinding.
  const paged = usePaged("bindings", p.allowance ? [] : all);
  const nameOf = useDistinctNames(paged.rows);
  const isAccountWide = p.default || entities.includes(account);
  const says = rules({ ...p, default: isAccountWide });
  const edits = me.can("policy:write") && !p.read_only;
  const binds = me.can("policy:write") && isBindable(p);
  return (
    <Beside title={<>{p.name || p.id}<Mode of={p} /></>} sub={<code>{p.id}</code>} close={close}>
      <ul className="says">{says.map((s) => <li key={s}>{s}</li>)}{!says.length && <li className="dim">No rules.</li>}</ul>
      {isAccountWide && !!p.budgets?.length && <OnePot />}
      <Warnings of={p.warnings} />
      <div className="section"><h3>Applies to</h3></div>
      {p.default && <Text size="sm">This policy applies to every call in the account, after all other policies.</Text>}
      <Loading of={bound.data} error={bound.error ?? unbind.error} rows={2} />
      {unbind.question}
      {p.allowance && all.length > 0 && <To size="sm" page="customers" q={{ plan: p.id }}>{count(all.length, "customer")}</To>}
      {paged.pager}
      <dl className="parts">
        {paged.rows.map((id) => (
          <Binding
            key={id}
            id={id}
            isKey={keys.includes(id)}
            name={nameOf(id)}
            unbind={binds && !bound.data?.locked?.includes(id) ? () => unbind.mutate(unbinding(id)) : undefined}
          />
        ))}
      </dl>
      {bound.data && !all.length && !p.default && <Note>{me.holds("policy:read") ? `Nothing. It has no effect until ${p.allowance ? "you set it as a customer’s plan" : "you apply it to a team or a key"}.` : "This policy applies to no team or key that you can see."}</Note>}
      {binds && !p.allowance && <BindTo policy={p} />}
      {bound.data && <Replay id={p.id!} policy={p} bindings={bound.data} />}
      {edits && (
        <Group gap={8}>
          <Button variant="default" onClick={() => setDoing("edit")}>Edit</Button>
          <Button variant="light" color="red" leftSection={<IconTrash size={14} />} onClick={() => setDoing("delete")}>Delete</Button>
        </Group>
      )}
      {me.can("policy:write") && p.read_only && <Note>This policy belongs to another part of the account, so you cannot edit it.</Note>}
      {doing === "edit" && bound.data && <PolicyForm of={p} bindings={bound.data} close={() => setDoing(undefined)} />}
      {doing === "delete" && (
        <Confirm title={`Delete “${p.name || p.id}”?`} action="Delete" close={() => setDoing(undefined)} then={close} same={{ cli: `policy delete ${quote(account)} ${lastArgument(p.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/policies/${p.id}` } }}>
          <ul className="says">
            <li>
              {isAccountWide ? (
                "Its rules stop applying to the whole account."
              ) : all.length ? (
                <Bound keys={keys} entities={entities} />
              ) : (
                "It does not apply to any team or key."
              )}
            </li>
            {!!p.budgets?.length && <li>The budgets that it created are deleted too.</li>}
          </ul>
        </Confirm>
      )}
      <Same cli={`policy get ${quote(account)} ${lastArgument(p.id!)}`} call={{ method: "GET", path: `/v1/accounts/${account}/policies/${p.id}` }} />
    </Beside>
  );
}

const mostNamed = 3;

/** Whom a deleted policy leaves. */
function Bound({ keys, entities }: { keys: string[]; entities: string[] }) {
  const named = entities.slice(0, mostNamed);
  const nameOf = useDistinctNames(named);
  const parts = named.map(nameOf);
  if (entities.length > mostNamed) parts.push(`${(entities.length - mostNamed).toLocaleString("en")} more`);
  if (keys.length) parts.push(count(keys.length, "key"));
  return <>Its rules stop applying to <b>{new Intl.ListFormat("en").format(parts)}</b>{entities.length > 0 && ", with everything below them"}.</>;
}

function Binding({ id, name, isKey, unbind }: { id: string; name: string; isKey: boolean; unbind?: () => void }) {
  const may = useMay("policy:write", id);
  const reach = useAccount().id === id ? "everybody" : "and below";
  return (
    <div>
      <dt>
        {isKey ? (
          <To page="keys" q={{ key: id }} size="sm">
            {name}
          </To>
        ) : (
          <To page="budgets" q={{ entity: id }} size="sm">
            {name}
          </To>
        )}{" "}
        <small>{isKey ? "key" : reach}</small>
      </dt>
      <dd>{unbind && may && <RowButton aria-label={`Unbind ${name}`} onClick={unbind}>Unbind</RowButton>}</dd>
    </div>
  );
}

const parts = ["models", "tools", "ips", "members", "rate_limits", "concurrent", "budgets", "guardrails"] as const;

/** What applies to an entity, each rule with the policy it comes from. */
function EffectiveFor({ id }: { id: string }) {
  const name = useName(id);
  const nameOfPolicy = usePolicyName();
  const { data, error } = useAsk(["policies", "effective", id], (account) => get("/v1/accounts/{account}/policies/effective", { account }, id.startsWith("key_") ? { key: id } : { entity: id }));
  const rows = data ? parts.flatMap((part) => (data[part] ?? []).map((c) => ({ ...c, text: rules({ [part]: part === "rate_limits" || part === "budgets" || part === "guardrails" ? [c.value] : c.value }).join(" · ") }))) : [];
  return (
    <section className="card effective" aria-label={`Effective policy for ${name}`}>
      <header><h2>Effective policy for {name}</h2></header>
      <Failure error={error} />
      {data && !rows.length && <Text size="sm">No policy applies. Only budgets limit its calls.</Text>}
      {rows.length > 0 && (
        <div className="table-scroll" tabIndex={0}><table>
          <thead><tr><th scope="col">Rule</th><th scope="col" className="text">Policy</th><th scope="col" className="text">Bound to</th></tr></thead>
          <tbody>{rows.map((c, i) => (
            <tr key={i} className={c.decides ? "" : "dim"}>
              <th scope="row">{c.text}{!c.decides && <small> not in effect: another rule is stricter, or this policy is set to “Only record”</small>}</th>
              <td className="text">{isKeyRules(c.policy) ? "The key’s own rules" : <To page="policies" q={{ policy: c.policy, entity: id }}>{nameOfPolicy(c.policy)}</To>}</td><td className="text"><Name id={c.bound_to} /></td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
    </section>
  );
}
