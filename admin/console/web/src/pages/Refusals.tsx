// Why was this refused? With the proof, the chain, and what ends it.
import { Alert, Badge, Button, Group, Select, Text } from "@mantine/core";
import { IconCheck, IconShieldCheck } from "@tabler/icons-react";
import { useMemo, useState, type ReactNode } from "react";
import { To, useAddress } from "../address";
import { costOfCall, placesOfCall, placesOfSum, show, typed } from "../api/amount";
import { hasCredits } from "../api/credits";
import { get, post } from "../api/client";
import { useMay, useMe } from "../api/me";
import { useName, useNames } from "../api/names";
import { isKeyRules } from "../api/policies";
import { useAccount, useAsk } from "../api/queries";
import { codes, useReason, useRefusals, whoWas, type Refused } from "../api/refusals";
import { fromNow, moment } from "../api/time";
import { budgetName, quantity } from "../api/words";
import { Amount, Precision } from "../parts/Amount";
import { Bar } from "../parts/Bar";
import { Beside } from "../parts/Beside";
import { Holder, placeOf, valueOf } from "../parts/BudgetCells";
import { Head } from "../parts/Card";
import { Field, SmallButton } from "../parts/controls";
import { EntityFilter } from "../parts/EntityFilter";
import { Grid, type Column } from "../parts/Grid";
import { Help } from "../parts/Help";
import { AskForMore } from "../parts/limit/AskForMore";
import { ChangeLimit } from "../parts/limit/ChangeLimit";
import { Name } from "../parts/Name";
import { CreditForm } from "../parts/CreditForm";
import { CreditBalance } from "../parts/Credits";
import { PolicyLink } from "../parts/PolicyLink";
import { quote, Same } from "../parts/Same";
import { Failure, Loading } from "../parts/Say";

export function Refusals() {
  const { query, set } = useAddress();
  const { zone } = useAccount();
  const { refused, error } = useRefusals({ entity: query.entity, key: query.key, code: query.code, request_id: query.request });
  const open = refused?.find((r) => r.id === query.refusal);
  const columns = useMemo(() => columnsOf(zone), [zone]);
  return (
    <div className="page fill">
      <Head title="Refusals" note="the most recent from the last 14 days">
        <EntityFilter />
        <Field size="xs" w={190} aria-label="Request ID" placeholder="Request ID" defaultValue={query.request} onChange={(text) => set({ request: text.trim() || undefined, refusal: undefined }, { replace: true })} />
        <Select size="xs" w={190} aria-label="Reason filter" placeholder="All reasons" clearable value={query.code ?? null} onChange={(v) => set({ code: v ?? undefined, refusal: undefined })} data={Object.entries(codes).map(([value, label]) => ({ value, label }))} />
      </Head>
      <div className={open ? "split open" : "split"}>
        <Grid label="Refusals" rows={refused} error={error} columns={columns} id={(r) => r.id} selected={(r) => r.id === open?.id} onSelect={(r) => set({ refusal: r?.id }, { replace: !!query.refusal })}
          phone={{ second: (r) => <>{moment(r.at, zone)}{r.times.length > 1 && ` · ${r.count} times`} · <Reason of={r} /></>, height: 72 }}
          empty={<div className="empty"><IconShieldCheck size={30} stroke={1.4} />
            <b>{query.entity || query.code || query.request ? "No refusals match" : "No refusals"}</b>
            <span>Nodes keep their refusals for 14 days.</span>
            {query.request && <To page="ledger" q={{ event: query.request }}>If the call was served, find it in the ledger</To>}</div>} />
        {open && <RefusalPanel key={open.id} of={open} close={() => set({ refusal: undefined })} />}
      </div>
    </div>
  );
}

const columnsOf = (zone: string): Column<Refused>[] => [
  { name: "Last seen", width: "8.6rem", mid: true, cell: (r) => <time dateTime={r.at}>{moment(r.at, zone)}</time> },
  { name: "Who", width: "minmax(5rem, 1fr)", cell: (r) => <><b className="who">{whoWas(r).length ? <Name id={whoWas(r)} /> : "A token"}</b>{r.observed && <Badge size="xs" variant="light" color="gray" ml={6}>recorded only</Badge>}</> },
  { name: "Reason", width: "minmax(6rem, 1fr)", cell: (r) => codes[r.code] ?? r.code },
  { name: "Decided by", width: "minmax(10rem, 2fr)", wide: true, cell: (r) => <Reason of={r} /> },
  { name: "Count", width: "4rem", right: true, mid: true, cell: (r) => r.count },
];

/** What a check from the console cannot repeat: it has no address, member, secret or provider. */
const unrepeatable = ["invalid_request", "ip_blocked", "member_blocked", "entity_blocked", "key_unknown", "model_unpriced", "no_provider", "provider_blocked", "tier_blocked", "provider_failed", "too_many_subjects", "guardrail_blocked", "guardrail_unavailable", "guardrail_unsupported"];

function Reason({ of: r }: { of: Refused }) {
  const reason = useReason([r]);
  return <span className="dim">{reason(r)}</span>;
}

function RefusalPanel({ of: r, close }: { of: Refused; close: () => void }) {
  const { zone } = useAccount();
  const me = useMe();
  const d = r.denied_by;
  const names = useNames([...whoWas(r), r.bound_to]);
  const known = names.details(whoWas(r)[0])?.id; // a call may name what does not exist
  const may = useMay("assignment:write", d?.entity), reads = useMay("assignment:read", d?.entity), checks = useMay("ledger:read", known) && !!known;
  const balances = useAsk(["balances", d?.entity, d?.subject], (account) => get("/v1/accounts/{account}/balances", { account }, { entity: d!.entity, subject: d!.subject }), { enabled: !!d && reads });
  const full = balances.data?.items.find((b) => b.assignment === d?.assignment);
  const ofHolder = balances.data?.items.filter((b) => b.entity === full?.entity && b.subject === full.subject);
  const needs = d && BigInt((full ?? d).used) + BigInt((full ?? d).reserved) + BigInt(d.requested);
  const [asking, setAsking] = useState(false);
  const asks = !!d?.assignment && !may && (!full || hasCredits(full)) && me.can("request:write"); // else ChangeLimit offers it
  const holder = useName(d?.subject ? valueOf(d.subject) : d?.entity);
  const name = whoWas(r).map(names.name).join(", ") || "A caller";
  // Once the limit is raised far enough, the button makes way. Its form would only propose the next raise.
  const raised = full && (full.limit == null || (full.limit > d!.limit && full.limit >= needs!));
  const remedy = raised && hasCredits(full) ? !hasCredits(d!) && <CreditBalance of={full} /> : raised ? <Text size="sm" mb={8}>The limit of <To page="budgets" q={placeOf(full)}><Holder of={full} /></To> is <b>{full.limit == null ? "lifted" : show(full.capability, full.limit)}</b> now.</Text> : (
    <>
      {full && may && hasCredits(full) && <section className="budget"><h3>Grant credits to <Holder of={full} /></h3><CreditForm key={String(full.limit)} budget={full} /></section>}
      <Group mb={8}>
        {full && !hasCredits(full) && <ChangeLimit of={{ name: holder, entity: full.entity, budgets: ofHolder }} refused={{ budget: full.assignment, needs: needs ?? undefined }} />}
        {asks && <Button onClick={() => setAsking(true)}>Ask for more</Button>}
      </Group>
      {asks && asking && <AskForMore budget={{ ...d, remaining: Math.max(0, Number(d.limit) - Number(d.used)) }} needs={needs ?? undefined} close={() => setAsking(false)} />}
    </>
  );
  return (
    <Beside title={`${codes[r.code] ?? r.code}: ${name}`} sub={`${r.times.length === 1 ? "Once" : `${r.count} times`}, last ${fromNow(r.at)}`} close={close}>
      <Text size="sm">
        {d ? (
          <>
            A call by <b>{name}</b> needed <b>{d.capability === "usd" ? costOfCall(d.requested) : quantity(d.capability, d.requested)}</b>{r.model && <> for {r.model}</>}. That is more than {r.code === "exceeds_limit" ? "the whole" : "what remained of the"} budget “{budgetName(d)}” of <b><Holder of={d} /></b>.
            {r.code !== "exceeds_limit" && d.resets_at && <> It resets {fromNow(d.resets_at)}.</>}
          </>
        ) : r.policy ? (
          <>It was refused by <PolicyLink id={r.policy} />{!isKeyRules(r.policy) && ` of ${names.name(r.bound_to)}`}{r.detail ? <>: {r.detail}</> : "."}</>
        ) : r.provider ? (
          <>A call for {r.model} failed at <b>{r.provider}</b>: {r.detail}. The latest failed call had the request ID {r.request_id}.</>
        ) : r.message}
      </Text>
      <Help />
      {d && hasCredits(d) && <CreditBalance of={full && hasCredits(full) ? full : d} />}
      {d && !hasCredits(d) && <Proof of={d} />}
      {checks && !unrepeatable.includes(r.code) ? <Now refusal={r}>{remedy}</Now> : remedy}
      <Failure error={balances.error} />
      <details className="proof"><summary>When</summary>{r.times.slice(0, 50).map((t) => <div key={t} className="note">{moment(t, zone)}</div>)}</details>
    </Beside>
  );
}

/** The sum that passed the limit, with enough decimals to show both the call and the excess. */
function Proof({ of: d }: { of: NonNullable<Refused["denied_by"]> }) {
  const total = BigInt(d.used) + BigInt(d.reserved) + BigInt(d.requested);
  const places = Math.max(placesOfCall(d.requested), placesOfCall(total - BigInt(d.limit)));
  const amount = (value: number | bigint) => <Amount capability={d.capability} value={value} />;
  return (
    <Precision value={placesOfSum([d.used, d.reserved, d.requested], places)}>
      <table className="sum" aria-label="Proof">
        <tbody>
          <tr><th scope="row">Used</th><td>{amount(d.used)}</td></tr>
          {Number(d.reserved) > 0 && <tr><th scope="row">Reserved or in doubt</th><td>+ {amount(d.reserved)}</td></tr>}
          <tr><th scope="row">This call</th><td>+ {amount(d.requested)}</td></tr>
          <tr className="over"><th scope="row">Total</th><td>{amount(total)}</td></tr>
          <tr><th scope="row">Limit</th><td>{amount(d.limit)}</td></tr>
        </tbody>
      </table>
    </Precision>
  );
}

/** What a check has to name to meet a subject's budget. */
function subjectOf(subject?: string) {
  if (!subject) return {};
  const name = subject.split(":", 1)[0]!;
  return name === "member" ? { member: valueOf(subject) } : { subjects: { [name]: valueOf(subject) } };
}

/** The same call, asked again: would it pass now? Nothing is held, and no rate limit counts it. */
function Now({ refusal: r, children }: { refusal: Refused; children: ReactNode }) {
  const { id: account } = useAccount();
  const body = { entities: [...new Set([r.key, ...r.entities])].filter((e): e is string => !!e), usage: r.requested, model: r.model ?? undefined, ...subjectOf(r.denied_by?.subject) };
  const again = useAsk(["check", body], (a) => post("/v1/accounts/{account}/check", { account: a }, body));
  const d = again.data;
  return (
    <div>
      <div className="section"><h3>The same call now</h3><SmallButton loading={again.isFetching && !d} onClick={() => void again.refetch()}>Check again</SmallButton></div>
      <Loading of={d} error={again.error} rows={3} />
      {d && (d.allowed
        ? <Alert role="status" my={8} p="xs" color="teal" variant="light" icon={<IconCheck size={16} />}>The call would be allowed now.</Alert>
        : <Alert role="status" my={8} p="xs" color="red" variant="light">It would be refused again: {d.denied_by ? <>the budget of <Holder of={d.denied_by} /> is exceeded</> : d.detail || codes[d.code] || d.code}{d.code === "rate_limited" && d.retry_after_ms ? <>. Retry {fromNow(new Date(Date.now() + Number(d.retry_after_ms)))}</> : ""}.</Alert>)}
      {children}
      {!!d?.chain?.length && (
        <ul className="chain" aria-label="Budgets that apply">
          {d.chain.map((b, i) => (
            <li key={i} className={b.allowed ? "" : "stuck"}>
              <To plain="above" page="budgets" q={placeOf(b)}>
                <span><span><Holder of={b} /></span><small>{budgetName(b)}</small></span><Bar budget={{ ...b, in_doubt: 0, available: b.remaining }} />
                <span className="right">{b.remaining == null ? "Unlimited" : <><Amount capability={b.capability} value={b.remaining} /> left</>}</span>
              </To>
            </li>
          ))}
        </ul>
      )}
      <Same cli={r.denied_by?.subject ? undefined : `check ${quote(account)} ${body.entities.map(quote).join(" ")}${Object.entries(r.requested).map(([c, n]) => ` -u ${quote(c)}=${typed(c, n)}`).join("")}${r.model ? ` --model ${quote(r.model)}` : ""} --explain`} call={{ method: "POST", path: `/v1/accounts/${account}/check`, body }} />
    </div>
  );
}
