// What misses of prompt caches cost, by group. A group leads to its misses, and each of those to its ledger line.
import { Button, Select } from "@mantine/core";
import { To, useAddress } from "../../address";
import { costOfCall } from "../../api/amount";
import { causes, cheaperLifetime, percent, useCacheUsage } from "../../api/insight";
import type { CacheGroup, CacheMiss, CacheQuery } from "../../api/insight";
import { useOwnCalls, useScope } from "../../api/me";
import { useAccount } from "../../api/queries";
import { moment, type Span } from "../../api/time";
import { allGroups } from "../../api/top";
import { count } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Beside } from "../../parts/Beside";
import { CacheSummary } from "../../parts/CacheCost";
import { Head } from "../../parts/Card";
import { EntityFilter } from "../../parts/EntityFilter";
import { PlacePicker } from "../../parts/PlacePicker";
import { RangePicker, useSpan } from "../../parts/RangePicker";
import { Loading, Note } from "../../parts/Say";
import { Table, type TableColumn } from "../../parts/Table";

type Grouping = { value: string; name: string; only: (id: string) => CacheQuery };

const groupings: Grouping[] = [
  { value: "member", name: "Member", only: (member) => ({ member }) },
  { value: "cause", name: "Cause", only: (id) => ({ cause: id as CacheQuery["cause"] }) },
  { value: "key", name: "Key", only: (entity) => ({ entity }) },
  { value: "model", name: "Model", only: (model) => ({ model }) },
  { value: "provider", name: "Provider", only: (provider) => ({ provider }) },
  { value: "subject:session", name: "Session", only: (id) => ({ subject: `session:${id}` }) },
];

const listed = 100;

function labelOf(by: Grouping, g: CacheGroup): string {
  if (!g.id) return `No ${by.name.toLowerCase()}`;
  return by.value === "cause" ? (causes[g.id] ?? g.id) : g.name || g.id;
}

function amount(name: string, field: "misses" | "excess_usd" | "judged_usd"): TableColumn<CacheGroup> {
  const capability = field === "misses" ? "requests" : "usd";
  const cell = (g: CacheGroup) => <Amount capability={capability} value={g[field]} />;
  return { name, sort: field, width: "5.6rem", right: true, total: true, capability, value: (g) => g[field], cell };
}

function columnsOf(by: Grouping): TableColumn<CacheGroup>[] {
  const label = (g: CacheGroup) => labelOf(by, g);
  const advice = (g: CacheGroup) => cheaperLifetime(g)?.text;
  const ofAll = [
    { name: by.name, sort: "name", width: "minmax(7rem, 1.4fr)", value: label, cell: label },
    amount("Misses", "misses"),
    amount("Excess", "excess_usd"),
  ];
  if (by.value === "cause") return ofAll;
  return [
    ...ofAll,
    { ...amount("Analyzed", "judged_usd"), mid: true },
    { name: "Share", width: "3.6rem", right: true, mid: true, cell: (g) => percent(g.excess_usd, g.judged_usd) },
    { name: "Would cost", width: "minmax(13rem, 1fr)", wide: true, value: advice, cell: advice },
  ];
}

export function CacheMisses() {
  const { query, set } = useAddress();
  const span = useSpan("30d");
  const own = useOwnCalls();
  const filter = { entity: useScope("ledger:read"), member: own ?? query.member, model: query.model };
  const offered = groupings.filter((g) => g.value !== "member" || !filter.member);
  const by = offered.find((g) => g.value === query.by) ?? offered[0]!;
  const { data, error } = useCacheUsage(span, { ...filter, group_by: by.value, limit: allGroups });
  const open = data?.items.find((g) => g.id === query.group);
  const chips = (["member", "model"] as const).filter((name) => query[name] && query[name] !== own);
  return (
    <div className="page fill">
      <Head title="Cache misses" note={own && "your own calls"}>
        <To size="sm" page="explore" q={{ range: query.range, entity: query.entity }}>
          All spend
        </To>
        {chips.map((name) => (
          <Button key={name} size="compact-xs" variant="light" onClick={() => set({ [name]: undefined })}>
            {query[name]} ×
          </Button>
        ))}
        <PlacePicker permission="ledger:read" />
        <EntityFilter />
        <Select
          size="xs"
          w={140}
          aria-label="Group"
          value={by.value}
          onChange={(v) => set({ by: v!, group: undefined })}
          data={offered.map((g) => ({ value: g.value, label: `By ${g.name.toLowerCase()}` }))}
        />
        <RangePicker standard="30d" />
      </Head>
      {data && (
        <section className="card cache-summary" aria-label="Summary">
          <CacheSummary of={data.total} />
          <p className="note">
            Only coding agents’ calls are analyzed. The excess is the extra cost of repeated input that was not read
            from the cache. Misses after an overnight pause cannot be avoided.
            {data.groups > data.items.length && ` These are the first ${count(data.items.length, "row")}.`}
            {data.pending_lines > 0 && ` Still to be analyzed: ${count(data.pending_lines, "ledger line")}.`}
          </p>
        </section>
      )}
      <div className={open ? "split open" : "split"}>
        <Table
          label="Cache misses"
          noun={by.name.toLowerCase()}
          rows={data?.items}
          error={error}
          columns={columnsOf(by)}
          id={(g) => g.id ?? ""}
          texts={(g) => [g.id, labelOf(by, g)]}
          sortBy="excess_usd"
          empty="No coding agent had a prompt cache miss in this date range."
          selected={(g) => g === open}
          onSelect={(g) => set(g && !g.id ? { by: "key", group: undefined } : { group: g?.id ?? undefined })}
        />
        {open && (
          <Beside title={labelOf(by, open)} close={() => set({ group: undefined })}>
            {by.value !== "cause" && <CacheSummary of={open} />}
            <LatestMisses span={span} filter={{ ...filter, ...by.only(open.id!) }} />
          </Beside>
        )}
      </div>
    </div>
  );
}

function LatestMisses({ span, filter }: { span: Span; filter: CacheQuery }) {
  const { zone } = useAccount();
  const { data, error } = useCacheUsage(span, { ...filter, calls: listed });
  if (!data) return <Loading error={error} />;
  const { entity, member, model, subject } = filter;
  const lineOf = (m: CacheMiss) => ({ entity, member, model, subject, range: span.name, line: String(m.seq) });
  return (
    <>
      {data.total.misses > listed && (
        <Note size="xs">
          The latest {listed} of {data.total.misses.toLocaleString("en")}
        </Note>
      )}
      <ul className="decisions" aria-label="Latest misses">
        {data.calls?.map((m) => (
          <li key={m.seq}>
            <To plain page="ledger" q={lineOf(m)}>
              <span>
                {costOfCall(m.excess_usd)} · {causes[m.cause]}
                <small>
                  {[moment(m.at, zone), m.model, m.provider, !member && m.member].filter(Boolean).join(" · ")}
                </small>
              </span>
            </To>
          </li>
        ))}
      </ul>
    </>
  );
}
