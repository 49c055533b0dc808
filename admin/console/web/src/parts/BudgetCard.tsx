// A budget with everything that is known of it, and its limit to be changed in place.
import { ActionIcon, Button, Group, Menu, Text, TextInput } from "@mantine/core";
import { IconArrowUp, IconBell, IconCoins, IconDots, IconPencil, IconTrash } from "@tabler/icons-react";
import { useState, type FormEvent } from "react";
import { To } from "../address";
import { decimalsOf, parseAmount, placesFor, roundUp, show, typed } from "../api/amount";
import { api, take } from "../api/client";
import { editBudget } from "../api/edit";
import { credited, hasCredits, isVendors } from "../api/credits";
import { useChain, useMay, useMayBudget, useMe } from "../api/me";
import { useNames } from "../api/names";
import { useAccount, useChange, type Balance } from "../api/queries";
import { between, fromNow, moment, periodOf } from "../api/time";
import { budgetName, noun } from "../api/words";
import { place } from "../place";
import { Amount, Precision } from "./Amount";
import { Bar, fullness, tone } from "./Bar";
import { Boundary } from "./Boundary";
import { Confirm, Held } from "./Confirm";
import { CreditForm, LowBalanceForm } from "./CreditForm";
import { CreditBalance, CreditHistory } from "./Credits";
import { SameBudget } from "./SameBudget";
import { forecast } from "./forecast";
import { LessAbove } from "./Inherited";
import { Overspend } from "./Overspend";
import { allocatable, Available, Guarantee, lacks, usePoolOf } from "./Pool";
import { RaiseForm, Raises } from "./RaiseForm";
import { Failure } from "./Say";
import { quote } from "./Same";
import { WhatIf } from "./WhatIf";

export const BudgetCard = ({ budget }: { budget: Balance }) => <Boundary name="This budget" box="budget"><BudgetDetails budget={budget} /></Boundary>;

function BudgetDetails({ budget: b }: { budget: Balance }) {
  const [editing, setEditing] = useState(false);
  const [deleting, setDeleting] = useState(false);
  const [raising, setRaising] = useState(false);
  const [granting, setGranting] = useState(false);
  const [alerting, setAlerting] = useState(false);
  const may = useMayBudget(b.entity, b.subject) && !isVendors(b);
  const prepaid = hasCredits(b);
  const takesCredits = !place.root && periodOf(b.cadence) === "never" && b.limit != null && !b.policy && b.unallocated == null;
  const isForCredits = prepaid || (takesCredits && Number(b.limit) === 0);
  const mayGrant = useMay("credit:grant", isForCredits ? b.entity : undefined) && !place.root;
  const ownLimit = BigInt(b.limit ?? 0) - credited(b);
  const { zone } = useAccount();
  const asks = useMe().can("request:write") && !may && b.limit != null && b.enforcement === "hard";
  const name = budgetName(b);
  const names = useNames([b.entity, ...b.scope]);
  const f = forecast(b, zone);
  const pool = usePoolOf(b);
  const raisable = b.limit != null && !lacks(pool, 1n);
  return (
    <section className="budget" aria-label={`${name} of ${b.subject ?? names.name(b.entity)}`}>
      <header>
        <b>{name}</b>
        <span className="note">{b.enforcement === "soft" ? "soft limit" : ""}{b.scope.length ? ` with ${b.scope.map(names.name).join(", ")}` : ""}</span>
        <span className={`soon-when ${f.tone}`}>{f.text}</span>
        {may && (!b.policy || raisable) && (
          <Menu position="bottom-end" shadow="md">
            <Menu.Target><ActionIcon variant="subtle" color="gray" size="sm" aria-label={`More for ${name}`}><IconDots size={16} /></ActionIcon></Menu.Target>
            <Menu.Dropdown>
              {!b.policy && <Menu.Item leftSection={<IconPencil size={15} />} onClick={() => setEditing(true)}>{b.default ? "Make an exception" : "Change the limit"}</Menu.Item>}
              {takesCredits && !pool && <Menu.Item leftSection={<IconCoins size={15} />} onClick={() => setGranting(true)}>Grant credits</Menu.Item>}
              {prepaid && <Menu.Item leftSection={<IconBell size={15} />} onClick={() => setAlerting(true)}>Alert on a low balance</Menu.Item>}
              {raisable && <Menu.Item leftSection={<IconArrowUp size={15} />} onClick={() => setRaising(true)}>Raise temporarily</Menu.Item>}
              {!b.default && !b.policy && <Menu.Item leftSection={<IconTrash size={15} />} color="red" onClick={() => setDeleting(true)}>Delete</Menu.Item>}
            </Menu.Dropdown>
          </Menu>
        )}
      </header>
      {b.default && place.root && <div className="note">From a default for everyone</div>}
      {b.default && !place.root && <div className="note">From the default budget <To page="budgets" q={{ view: "defaults", default: b.default }} underline="always">{b.default}</To></div>}
      {b.subject && !b.default && <div className="note">An exception. Delete it to return to the default.</div>}
      {b.policy && <div className="note">From the policy <To page="policies" q={{ policy: b.policy }} underline="always">{b.policy}</To></div>}
      {prepaid ? <CreditBalance of={b} /> : <Bar budget={b} big />}
      {prepaid && b.limit != null && ownLimit > 0n && <Text size="sm" c="dimmed">It may be overdrawn by {show(b.capability, ownLimit)}.</Text>}
      {prepaid && Number(b.in_doubt) > 0 && <Text size="sm" c="dimmed">{show(b.capability, b.in_doubt)} cannot be spent while a node is down.</Text>}
      {isForCredits && mayGrant && !granting && <Button variant="light" size="compact-xs" mt={6} onClick={() => setGranting(true)}>Grant credits</Button>}
      {granting && <CreditForm budget={b} close={() => setGranting(false)} />}
      {alerting && <LowBalanceForm budget={b} close={() => setAlerting(false)} />}
      {prepaid && <CreditHistory budget={b} may={may} />}
      {!prepaid && <Precision value={placesFor([b.limit, b.used])}><dl className="parts">
        <div>
          <dt>
            <i className={`used ${tone(fullness(b))}`} />
            Used
          </dt>
          <dd>
            <To plain page="ledger" q={callsOf(b)}>
              <Amount capability={b.capability} value={b.used} />
            </To>
          </dd>
        </div>
        {Number(b.reserved) > 0 && <div><dt><i className="held" />Reserved</dt><dd><Amount capability={b.capability} value={b.reserved} /></dd></div>}
        {Number(b.in_doubt) > 0 && <div><dt><i className="doubt" />In doubt</dt><dd><To plain page="cluster"><Amount capability={b.capability} value={b.in_doubt} /></To></dd></div>}
        <div><dt><i className="free" />Remaining</dt><dd>{b.available == null ? "Unlimited" : <Amount capability={b.capability} value={b.available} />}</dd></div>
        {b.unallocated != null && <div><dt>Unallocated</dt><dd><Amount capability={b.capability} value={b.unallocated} /></dd></div>}
        <div><dt>Limit</dt><dd>
          {b.limit == null ? "None" : <Amount capability={b.capability} value={b.limit} />}
          {asks && !raising && <Button variant="subtle" size="compact-xs" ml={6} onClick={() => setRaising(true)}>Request more</Button>}
          {may && !editing && !b.policy && <Button variant="subtle" size="compact-xs" ml={6} onClick={() => setEditing(true)} aria-label={`Change ${name}`}>Change</Button>}
        </dd></div>
      </dl></Precision>}
      <LessAbove budget={b} />
      {b.entity !== place.root && <Guarantee pool={b} />}
      <Overspend budget={b} />
      <Raises budget={b} may={may} />
      {b.resets_at && <Text size="xs" c="dimmed">Resets {fromNow(b.resets_at)}, {moment(b.resets_at, zone)}</Text>}
      {editing && may && <LimitForm budget={b} close={() => setEditing(false)} />}
      {raising && <RaiseForm budget={b} pool={may ? pool : undefined} give={may} close={() => setRaising(false)} />}
      {deleting && <Delete budget={b} name={name} close={() => setDeleting(false)} />}
    </section>
  );
}

/** What holds the entity's calls once its own budget is gone. */
function Delete({ budget: b, name, close }: { budget: Balance; name: string; close: () => void }) {
  const { id: account } = useAccount();
  const chain = useChain(b.entity);
  const left = chain.data?.items.flatMap((k) => k.budgets).filter((x) => x.assignment !== b.assignment && x.capability === b.capability && x.available != null && x.enforcement === "hard")
    .sort((x, y) => Number(x.available) - Number(y.available));
  const names = useNames([b.entity, left?.[0]?.entity]);
  const remove = useChange((_: void, a) => take(api.DELETE("/v1/accounts/{account}/assignments/{id}", { params: { path: { account: a, id: b.assignment } } })));
  return (
    <Confirm title={`Delete “${name}” of ${b.subject ?? names.name(b.entity)}?`} action="Delete" close={close} change={remove}
      same={{ cli: `budget delete ${quote(account)} ${quote(b.assignment)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/assignments/${b.assignment}` } }}>
      <ul className="says">
        <li>{hasCredits(b) ? "Its credit grants must be spent or voided first." : b.limit == null ? "It has no limit." : <><b>{show(b.capability, b.used)}</b> of {show(b.capability, b.limit)} is used.</>} If a default budget covers it, that one applies again.</li>
        {left && <li>{left[0] ? <>Of the other budgets that apply, {names.name(left[0].entity)} has the least remaining: <b>{show(b.capability, left[0].available!)}</b>.</> : <b>No other budget shown here limits its {noun(b.capability)}.</b>}</li>}
        <li><Held budgets={[b]} /> The ledger keeps every line.</li>
      </ul>
    </Confirm>
  );
}

/** The new limit, what it means for what is used already, and the same as a command. With needs, it proposes one that has room for so much. */
export function LimitForm({ budget: b, needs, close }: { budget: Balance; needs?: bigint; close?: () => void }) {
  const onTop = BigInt(b.raised ?? 0) + BigInt(b.carried ?? 0) + credited(b); // the limit itself is what is changed here
  const now = BigInt(b.limit ?? 0) - onTop;
  const taken = BigInt(b.used) + BigInt(b.reserved) + BigInt(b.in_doubt);
  const suggestions = [...new Set([needs && needs > now + now / 4n ? needs : undefined, now + now / 4n, now * 2n].filter((s): s is bigint => s !== undefined && s > now).map((s) => roundUp(b.capability, s)))];
  const [text, setText] = useState(typed(b.capability, (needs && suggestions[0]) || now));
  const limit = parseAmount(b.capability, text);
  const pool = usePoolOf(b);
  const most = pool && allocatable(pool) + now;
  const save = useChange((to: bigint, account) => editBudget(account, b.assignment, { limit: to as unknown as number }), close);
  const submit = (e: FormEvent) => { e.preventDefault(); if (limit !== undefined) save.mutate(limit); };
  return (
    <form className="limit" onSubmit={submit} onKeyDown={(e) => { if (e.key === "Escape" && close) { e.stopPropagation(); close(); } }}>
      <TextInput label={hasCredits(b) ? "Permitted overdraft" : "New limit"} description={b.default && "An exception. Changes to the default no longer affect it."} value={text} onChange={(e) => setText(e.currentTarget.value)} autoFocus={!needs} leftSection={b.capability === "usd" ? "$" : undefined} inputMode="decimal"
        error={limit === undefined ? `Enter a number${decimalsOf(b.capability) ? "" : " without decimals"}, such as 250` : undefined} />
      <Group gap={6} mt={6}>{suggestions.filter((s) => most === undefined || s <= most).map((s) => <Button key={s.toString()} variant="default" size="compact-xs" onClick={() => setText(typed(b.capability, s))}>{show(b.capability, s)}</Button>)}</Group>
      {limit !== undefined && (
        <Text size="sm" mt={8} role="status">
          {limit + onTop <= taken && b.enforcement === "hard"
            ? <>That much is <b>already used</b>, so calls are refused{b.resets_at ? ` until the budget resets ${fromNow(b.resets_at)}` : ""}.</>
            : <>{show(b.capability, limit + onTop - taken)} would remain{limit > now ? `, ${show(b.capability, limit - now)} more than now` : ""}.</>}
        </Text>
      )}
      {limit !== undefined && limit !== now && b.enforcement === "hard" && !b.subject && !hasCredits(b) && <WhatIf of={{ entity: b.entity, capability: b.capability, cadence: b.cadence, scope: b.scope, models: b.models, limit, since: b.period_start }} />}
      {pool && <Available pool={pool} most={most!} asked={limit} />}
      <Failure error={save.error} />
      <Group gap={8} mt={10}><Button type="submit" loading={save.isPending} disabled={limit === undefined || limit === now || (most !== undefined && limit > most)}>Save</Button>{close && <Button variant="default" onClick={close}>Cancel</Button>}</Group>
      <SameBudget id={b.assignment} change={{ limit: (limit ?? now) as unknown as number }} />
    </form>
  );
}

/** The ledger's filter for the calls of a budget's present period. */
function callsOf({ entity, subject, period_start }: Balance) {
  const whose = subject?.startsWith("member:") ? { member: subject.slice("member:".length) } : { subject };
  const start = new Date(Math.max(0, Date.parse(period_start) || 0));
  return { entity, ...whose, range: between(start) };
}
