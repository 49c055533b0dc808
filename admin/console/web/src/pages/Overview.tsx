// What is spent, by whom, on what, at what pace; what will run out and when; what needs attention.
import { Group, Select, Text } from "@mantine/core";
import { IconCircleCheck } from "@tabler/icons-react";
import { useMemo, type ReactNode } from "react";
import { To, useAddress, type Query } from "../address";
import { placeOfSpike, retirementDay, retirementUsers, says, spikeOf } from "../api/alerts";
import { costOfCall, dollars } from "../api/amount";
import { get } from "../api/client";
import { useUnsolved } from "../api/attention";
import { changeText, previous } from "../api/compare";
import { defaultText, each, useInheritedDefaults } from "../api/defaults";
import { useMe, useScope } from "../api/me";
import { useNames } from "../api/names";
import { useAccount, useAsk } from "../api/queries";
import { between, isoDay, periodParts, periodOf, type Span } from "../api/time";
import { timesOf, useReason, whoWas } from "../api/refusals";
import { isEmpty, byModel, toChart, top, totalOf } from "../api/top";
import { explain, useUncertain } from "../api/uncertain";
import { budgetName } from "../api/words";
import { Chart } from "../charts";
import { Amount } from "../parts/Amount";
import { Card, Head } from "../parts/Card";
import { forecast } from "../parts/forecast";
import { hasCredits } from "../api/credits";
import { Bar } from "../parts/Bar";
import { Boundary } from "../parts/Boundary";
import { Holder, placeOf } from "../parts/BudgetCells";
import { MonthTiles } from "../parts/ForecastTile";
import { PlacePicker } from "../parts/PlacePicker";
import { RangePicker, useSpan, useZoom } from "../parts/RangePicker";
import { Ranking } from "../parts/Ranking";
import { Empty, Failure, Loading, Waiting } from "../parts/Say";
import { AllObserving } from "../parts/Observing";
import { StopBesideBudgets } from "../parts/Stopped";
import { useTypesInUse } from "../parts/useTypes";
import { Tasks } from "../tasks";
import { grouping, only } from "./explore/groups";
import { Checklist } from "./setup/Checklist";
import { KnownBills } from "../parts/KnownBills";

/** Up to this day of a month, the page opens on the last 30 days, because the month has little to show. */
const earlyDays = 14;

export function Overview() {
  const { query } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const standard = Number(isoDay(new Date(), zone).slice(-2)) <= earlyDays ? "30d" : "month";
  const span = useSpan(standard, "minute");
  const entity = useScope("ledger:read");
  const models = useAsk(["top", "model", entity, span.name, span.from], (a) => top(a, span, { by: "model", entity, series: true, limit: 6 }), { enabled: me.can("ledger:read") });
  const chart = useMemo(() => models.data && toChart(models.data, span, zone, "usd", byModel), [models.data, span, zone]);
  const pick = useZoom(chart?.buckets, span.bucket);

  if (!me.can("ledger:read")) return <Page><Boundary name="Runs out first" box="card wide"><RunsOut /></Boundary></Page>;
  const total = models.data?.total;
  const ofCalls = BigInt(total?.usage.usd ?? 0) - BigInt(total?.usage.booked_usd ?? 0);
  const perCall = !!total?.events && `${costOfCall(ofCalls / BigInt(total.events))} each on average`;
  if (total && isEmpty(total) && !query.range) return <Page range={standard}><Checklist /></Page>;
  return (
    <Page range={standard}>
      <Failure error={models.error} />
      <div className="tiles">
        <MonthTiles entity={entity} />
        <Tile name="Spend" span={span} note={<Change span={span} now={total?.usage.usd} />}><Amount short capability="usd" value={total && (total.usage.usd ?? 0)} /></Tile>
        <Tile name="Calls" span={span} note={perCall}><Amount short capability="requests" value={total?.events} /></Tile>
      </div>
      <div className="overview">
        <Card title="Spend by model" wide>
          {chart ? (
            <Chart
              label={`Spend by model, ${span.label}`}
              height={296}
              times={chart.times}
              series={chart.series}
              format={dollars}
              onPick={pick}
            />
          ) : (
            !models.error && <Waiting rows={9} />
          )}
          {chart && <ul className="legend">{chart.series.map((s) => <li key={s.name}><i style={{ background: s.colour }} />{s.name}</li>)}</ul>}
        </Card>
        <Boundary name="Who spent most" box="card"><Spenders span={span} /></Boundary>
        {me.can("assignment:read") && <Boundary name="Runs out first" box="card wide"><RunsOut /></Boundary>}
        <Boundary name="Needs attention" box="card"><Decisions span={span} /></Boundary>
      </div>
    </Page>
  );
}

const Page = ({ children, range }: { children: ReactNode; range?: string }) => (
  <div className="page">
    <Head title="Overview">
      <PlacePicker permission="ledger:read" />
      {range && <RangePicker standard={range} />}
    </Head>
    <StopBesideBudgets entity={useScope("ledger:read")} />
    <AllObserving />
    <KnownBills />
    <Tasks />
    {children}
  </div>
);

function Tile({ name, span, note, children }: { name: string; span: Span; note?: ReactNode; children: ReactNode }) {
  const { query } = useAddress();
  return <section className="tile" aria-label={name}><h2>{name} · {span.label}</h2><Boundary name={name}><strong><To plain page="ledger" q={{ range: span.name, entity: query.entity }}>{children}</To></strong><span className="note">{note}</span></Boundary></section>;
}

/** Against the period before, if calls were recorded all through it. */
function Change({ span, now }: { span: Span; now?: number }) {
  const { zone } = useAccount();
  const entity = useScope("ledger:read");
  const before = previous(span, zone);
  const was = useAsk(["before", entity, span.name, span.from], (a) => top(a, previous(span, zone), { by: "model", entity, limit: 1, series: true, bucket: "day" }), { refetchInterval: 60_000 }).data;
  const first = was?.series[0]?.bucket;
  if (!was?.total.usage.usd || now === undefined || !first || Date.parse(first) > before.from.getTime() + 2 * 86_400_000) return null;
  return <>{changeText(now, was.total.usage.usd)} vs. {before.label}</>;
}

/** Who spent most. Unless a level is chosen, it is the first that accounts for half of the spend. */
function Spenders({ span }: { span: Span }) {
  const { query, set } = useAddress();
  const entity = useScope("ledger:read");
  const types = useTypesInUse(query.who).map((t) => ({ value: t.id, label: t.name || t.id })).reverse();
  const users = types.filter((t) => t.value === "user");
  const levels = [{ value: "spender", label: "Member or key" }, ...users, { value: "member", label: "Member" }, { value: "key", label: "Key" }, ...types.filter((t) => t.value !== "user")];
  const tried = levels.map((l) => l.value).filter((l, _, all) => l === query.who || !all.includes(query.who ?? ""));
  const { data, error } = useAsk(["spenders", tried, entity, span.name, span.from], async (a) => {
    for (const [i, who] of tried.entries()) {
      const last = i === tried.length - 1;
      const found = await top(a, span, { ...grouping(who), entity, limit: 8 }).catch((e) => { if (last) throw e; });
      const hasHalf = !!found?.groups && 2 * Number(found.remainder?.usage.usd ?? 0) <= Number(totalOf(found).usage.usd ?? 0);
      if (found && (last || hasHalf)) return { ...found, who };
    }
  });
  const level = levels.find((l) => l.value === data?.who);
  return (
    <Card title="Who spent most"
      tools={<Select size="xs" w={140} aria-label="Level" value={data?.who ?? null} onChange={(v) => set({ who: v ?? undefined }, { replace: true })} data={levels} />}>
      <Loading of={data} error={error} />
      {data && <Ranking of={data} none={`No ${level?.label.toLowerCase()}`} lines={(item) => ({ entity, ...only(data.who, item), range: span.name })} />}
    </Card>
  );
}

/** The budgets that are fullest, and when they will be full if it goes on so. */
function RunsOut() {
  const { zone } = useAccount();
  const subtree = useScope("assignment:read");
  const me = useMe();
  const { data, error } = useAsk(["fullest", subtree], (account) => get("/v1/accounts/{account}/tree", { account }, { subtree, subjects: true, live_keys: true, sort_by: "utilization", order: "desc", limit: 30 }));
  const rows = data?.items.filter((r) => r.limit != null && !["minute", "hour"].includes(periodParts(periodOf(r.cadence)).every)).slice(0, 7);
  const defaults = useInheritedDefaults(rows?.length === 0).data?.items; // nobody has used one yet, or they are set from above
  const isPartial = !me.holds("assignment:read");
  return (
    <Card
      title="Runs out first"
      wide
      tools={<To page="budgets" q={{ view: "fullest" }} size="sm">All budgets</To>}
    >
      <Loading of={rows} error={error} rows={6} />
      {rows?.length === 0 && !!defaults?.length && (
        <Empty title="Default budgets apply">
          {defaults.slice(0, 5).map((d) => (
            <To
              key={d.id}
              page="budgets"
              q={isPartial ? { entity: subtree } : { view: "defaults", default: d.id }}
              size="sm"
            >
              Each {each(d)}: {defaultText(d)}
            </To>
          ))}
        </Empty>
      )}
      {rows?.length === 0 && defaults?.length === 0 && <Empty title="No budget has a limit yet">{me.can("assignment:write") && <To page="budgets" q={{ new: "budget" }} size="sm">Create a budget</To>}</Empty>}
      <ul className="soon">
        {rows?.map((r) => {
          const f = forecast(r, zone);
          return (
            <li key={r.assignment}>
              <To plain page="budgets" q={placeOf(r)}>
                <span className="soon-name"><span><Holder of={r} /></span><small>{budgetName(r)}</small></span>
                <Bar budget={r} />
                <span className="soon-numbers">{!hasCredits(r) && <><Amount capability={r.capability} value={r.used} /> <small>of <Amount capability={r.capability} value={r.limit} /></small></>}</span>
                <span className={`soon-when ${f.tone}`}>{f.text}</span>
              </To>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

/** What only a person can fix. */
function Decisions({ span }: { span: Span }) {
  const me = useMe();
  const { zone } = useAccount();
  const uncertain = useUncertain(span.from, useScope("ledger:read"));
  const { strange, rejected, pending, spikes, retiring, failing, enforced, ...services } = useUnsolved(span);
  const { sinks } = services;
  const toSinks = { page: "settings", q: { show: "sinks" } };
  const broken = [
    ...services.providers.map((h) => ({ h: { ...h, id: h.provider }, kind: "provider", page: "providers", q: {} })),
    ...services.guardrails.map((h) => ({ h, kind: "guardrail", page: "policies", q: { view: "guardrails" } })),
    ...services.mcpServers.map((h) => ({ h, kind: "MCP server", page: "providers", q: {} })),
    ...sinks.filter((h) => h.status !== "ok").map((h) => ({ h, kind: "log export", ...toSinks })),
  ];
  const failed = enforced.filter((r) => r.code === "provider_failed");
  const refused = enforced.filter((r) => !failed.includes(r)).sort((a, b) => b.times.length - a.times.length).slice(0, 3);
  const { name } = useNames(refused.flatMap(whoWas));
  const reason = useReason(refused);
  const { calls = 0, more, reason: commonest, models = [] } = uncertain.data ?? {};
  const since = span.to ? between(span.from) : span.name; // these are counted up to now
  const lost = Object.values(rejected.data?.codes ?? {}).reduce((n, c) => n + Number(c), 0);
  const all: { n: string; what: string; why: string; page: string; q: Query }[] = [];
  if (pending.length) all.push({ n: String(pending.length), what: `${pending.length === 1 ? "request" : "requests"} for more`, why: `${pending[0]!.by_name || pending[0]!.budget_name || pending[0]!.entity}: ${pending[0]!.reason || (pending[0]!.by_call ? "calls are waiting" : "no reason given")}`, page: "requests", q: { request: pending[0]!.id! } });
  const largest = spikes.toSorted((a, b) => Number(spikeOf(b)!.spent) - Number(spikeOf(a)!.spent)).slice(0, 3);
  for (const a of largest) all.push({ n: "↑", what: `Unusual spend: ${spikeOf(a)!.who}`, why: says(a, zone).replace("has spent ", ""), ...placeOfSpike(a) });
  for (const a of retiring) {
    const what = `The model ${a.target} is retired on ${retirementDay(a)}`;
    all.push({ n: "!", what, why: retirementUsers(a), page: "keys", q: {} });
  }
  for (const { h, kind, ...where } of broken) all.push({ n: "!", what: `The ${kind} ${h.id} is failing`, why: h.last_error ?? "", ...where });
  for (const h of sinks.filter((h) => h.dropped)) {
    const what = `${Number(h.dropped) === 1 ? "record" : "records"} not exported to ${h.id}`;
    all.push({ n: String(h.dropped), what, why: "dropped in the last hour", ...toSinks });
  }
  for (const provider of new Set(failed.map((r) => r.provider))) {
    const there = failed.filter((r) => r.provider === provider);
    const n = there.flatMap((r) => r.times).length;
    all.push({ n: String(n), what: `${n === 1 ? "call" : "calls"} failed at ${provider}`, why: there[0]!.detail ?? "", page: "refusals", q: { code: "provider_failed" } });
  }
  if (failing.length) all.push({ n: String(failing.length), what: `alert ${failing.length === 1 ? "channel is" : "channels are"} failing`, why: `${failing[0]!.id}: ${failing[0]!.failing}`, page: "alerts", q: { view: "channels", channel: failing[0]!.id } });
  for (const r of refused) {
    all.push({ n: timesOf(r), what: `${whoWas(r).map(name).join(", ") || "A call"} refused`, why: reason(r), page: "refusals", q: { refusal: r.id } });
  }
  if (calls) all.push({ n: `${calls}${more ? "+" : ""}`, what: `${calls === 1 ? "call" : "calls"} with an uncertain cost`, why: commonest ? explain(commonest) : "", page: "ledger", q: { flag: "uncertain", range: since } });
  if (models.length) {
    const names = `${models.slice(0, 2).map((m) => m || "no model named").join(", ")}${models.length > 2 ? "…" : ""}`;
    const where = me.holds("ledger:read") && models.some(Boolean) ? { page: "prices", q: {} } : { page: "ledger", q: { flag: "unpriced", range: since } };
    all.push({ n: String(models.length), what: `${models.length === 1 ? "model" : "models"} without a price`, why: `${names}: ${me.operates ? "set a price, then reprice the calls" : "an operator can set prices"}`, ...where });
  }
  if (Number(strange.data?.events))
    all.push({
      n: String(strange.data!.events),
      what: `unattributed ${Number(strange.data!.events) === 1 ? "call" : "calls"}`,
      why: `${strange
        .data!.items.slice(0, 2)
        .map((i) => i.entity ?? "unnamed")
        .join(", ")}: no such customer or team, so none was charged. Create the customer or team, or correct the name that the client sends`,
      page: "ledger",
      q: { flag: "unattributed", range: span.name },
    });
  const unknown = strange.data?.unknown_names ?? [];
  if (unknown.length)
    all.push({
      n: String(unknown.length),
      what: `unknown ${unknown.length === 1 ? "name" : "names"} in calls`,
      why: `${unknown
        .slice(0, 2)
        .map((i) => i.entity)
        .join(", ")}: no such user or team, so at most a default limit applied to them. Create the user or team, or correct the name that the client sends`,
      page: "ledger",
      q: { entity: unknown[0]!.entity!, range: span.name },
    });
  if (lost) all.push({ n: String(lost), what: "events rejected", why: rejected.data!.items[0]?.detail ?? "", page: "settings", q: { show: "rejected" } });
  const waiting = strange.isLoading || uncertain.isLoading || rejected.isLoading;
  return (
    <Card title="Needs attention">
      <Failure error={uncertain.error} />
      {waiting && <Waiting rows={4} />}
      {!waiting && !uncertain.error && all.length === 0 && <Group gap={8} c="dimmed" py="xs"><IconCircleCheck size={18} color="var(--mantine-color-teal-6)" /><Text size="sm">Nothing.{uncertain.data && " Every call has a price and an owner."}</Text></Group>}
      <ul className="decisions">
        {withKeys(all).map((d) => (
          <li key={d.key}>
            <To plain page={d.page} q={d.q}><b>{d.n}</b><span>{d.what}<small>{d.why}</small></span></To>
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** Keys rows by where they lead, so that a link which has the focus stays the same link when a row arrives above it. */
function withKeys<Row extends { page: string; q: Query }>(rows: Row[]): (Row & { key: string })[] {
  const counts = new Map<string, number>();
  return rows.map((row) => {
    const target = JSON.stringify([row.page, row.q]);
    const earlier = counts.get(target) ?? 0;
    counts.set(target, earlier + 1);
    return { ...row, key: `${target} ${earlier}` };
  });
}
