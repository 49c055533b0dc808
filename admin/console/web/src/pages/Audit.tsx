// Who did what, from → to; the chain of hashes is recomputed by a click.
import { Alert, Button, Select, Text } from "@mantine/core";
import { IconShieldCheck } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useAddress } from "../address";
import { show } from "../api/amount";
import { api, take, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { live, useAccount, useAsk, useChange } from "../api/queries";
import { moment, periodOf } from "../api/time";
import { Beside } from "../parts/Beside";
import { noun } from "../parts/BudgetCells";
import { Head } from "../parts/Card";
import { Grid, type Column } from "../parts/Grid";
import { RangePicker, useSpan } from "../parts/RangePicker";
import { Failure } from "../parts/Say";
import { Copyable } from "../parts/Same";

type Entry = Schemas["AuditEntry"];

const actions = { "assignment.": "Budgets", "key.": "Keys", "policy.": "Policies", "entity.": "Entities", "token.": "Tokens", "account.": "The account", "prices.": "Price imports", "price_override.": "Price overrides", "statement.": "Statements", "node.": "Nodes" };

export function Audit() {
  const { query, set, account } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const span = useSpan("30d");
  const filter = { account: query.all === "yes" ? undefined : account, action: query.action, actor: query.actor, target: query.target, from: span.from.toISOString(), to: span.to?.toISOString() };
  const trail = useInfiniteQuery<Schemas["ListAuditEntry"], Problem, Entry[], unknown[], string | undefined>({
    queryKey: [account, "audit", filter], initialPageParam: undefined, getNextPageParam: (p) => p.next ?? undefined,
    queryFn: async ({ pageParam }) => (await take(api.GET("/v1/audit", { params: { query: { ...filter, after: pageParam, limit: 200 } }, headers: { Accept: "application/json" } }))) as Schemas["ListAuditEntry"],
    select: (d) => d.pages.flatMap((p) => p.items), refetchInterval: live * 3,
  });
  const verify = useChange(() => (query.all === "yes" ? take(api.GET("/v1/audit/verify")) : take(api.GET("/v1/accounts/{account}/audit/verify", { params: { path: { account } } }))));
  // The trail has only the ids of people. The list of members has their names.
  const members = useAsk(["members"], (a) => take(api.GET("/v1/accounts/{account}/members", { params: { path: { account: a }, query: { limit: 1000 } } })), { enabled: me.sees("members"), refetchInterval: false });
  const names = new Map(members.data?.items.flatMap((m) => [m.id, m.person].map((id) => [id, m.email] as const)));
  const named = (id: string) => names.get(id) || id;
  const open = trail.data?.find((e) => String(e.seq) === query.entry);
  return (
    <div className="page fill">
      <Head title="Audit">
        <Select size="xs" w={150} aria-label="Kind of change" placeholder="All changes" clearable value={query.action ?? null} onChange={(v) => set({ action: v ?? undefined })} data={Object.entries(actions).map(([value, label]) => ({ value, label }))} />
        {me.everywhere && <Select size="xs" w={170} aria-label="Of" value={query.all ?? "no"} allowDeselect={false} onChange={(v) => set({ all: v === "yes" ? "yes" : undefined })} data={[{ value: "no", label: "This account" }, { value: "yes", label: "The whole cluster" }]} />}
        <RangePicker standard="30d" />
        <Button variant="default" leftSection={<IconShieldCheck size={15} />} loading={verify.isPending} onClick={() => verify.mutate(undefined)}>Verify</Button>
      </Head>
      {query.actor && <div className="chips"><Button size="compact-xs" variant="light" onClick={() => set({ actor: undefined })}>Only by {named(query.actor)} ×</Button></div>}
      <Failure error={verify.error} />
      {verify.data && (
        <Alert role="status" mb="sm" p="sm" variant="light" color={verify.data.valid ? "teal" : "red"} withCloseButton closeButtonLabel="Close" onClose={() => verify.reset()}>
          {verify.data.valid ? `All ${verify.data.entries.toLocaleString("en")} entries are as they were written, and none is missing: every hash follows from the one before.` : `The chain is broken at entry ${verify.data.broken_at}. Compare this node's disk with another's before you trust it.`}
        </Alert>
      )}
      <div className={open ? "split open" : "split"}>
        <Grid label="Changes" rows={trail.data} error={trail.error} columns={columnsOf(zone, named)} id={(e) => String(e.seq)} more={() => { if (trail.hasNextPage && !trail.isFetching) void trail.fetchNextPage(); }}
          selected={(e) => e === open} onSelect={(e) => set({ entry: e ? String(e.seq) : undefined }, { replace: !!query.entry })} empty="Nothing was changed in this time" />
        {open && (
          <Beside title={open.action} sub={`${moment(open.at, zone)}, by ${open.actor.name || named(open.actor.id)}`} close={() => set({ entry: undefined })}>
            <dl className="parts">
              <div><dt>What</dt><dd>{open.target}</dd></div>
              <div><dt>Who</dt><dd><Button variant="subtle" size="compact-xs" onClick={() => set({ actor: open.actor.id })}>{open.actor.type} {open.actor.name || named(open.actor.id)}</Button></dd></div>
              {open.ip && <div><dt>From</dt><dd>{open.ip}</dd></div>}
            </dl>
            <Difference from={open.from} to={open.to} />
            <Text size="xs" c="dimmed">Entry {String(open.seq)} at log index {String(open.index)}. Its hash covers it and the one before:</Text>
            <Copyable text={open.hash} />
          </Beside>
        )}
      </div>
    </div>
  );
}

const columnsOf = (zone: string, named: (id: string) => string): Column<Entry>[] => [
  { name: "Time", width: "8.6rem", cell: (e) => moment(e.at, zone) },
  { name: "Who", width: "minmax(6rem, 1fr)", mid: true, cell: (e) => <b className="who">{e.actor.name || named(e.actor.id)}</b> },
  { name: "Did", width: "minmax(5.5rem, 1fr)", cell: (e) => e.action },
  { name: "To", width: "minmax(5.5rem, 1.4fr)", cell: (e) => named(subject(e)) },
  { name: "Change", width: "minmax(9rem, 2.6fr)", wide: true, cell: (e) => <span className="dim">{changes(e.from, e.to).slice(0, 3).map(([k, a, b]) => (a === undefined ? `${k} ${b}` : `${k} ${a} → ${b ?? "gone"}`)).join(", ")}</span> },
];

/** What was changed, by the name that people have for it. */
function subject(e: Entry): string {
  const of = (e.to ?? e.from ?? {}) as { name?: string; entity?: string; capability?: string };
  if (of.capability && of.entity) return `${of.entity}: ${noun(of.capability)}`;
  return of.name || e.target;
}

const flat = (v: unknown): string | undefined => (v === undefined || v === null ? undefined : Array.isArray(v) && v.every((x) => typeof x !== "object") ? v.join(", ") || "none" : typeof v === "object" ? JSON.stringify(v, (_, x) => (typeof x === "bigint" ? x.toString() : x)) : String(v));

/** The fields that differ, as [name, before, after]. */
function changes(from: unknown, to: unknown): [string, string | undefined, string | undefined][] {
  const a = (from ?? {}) as Record<string, unknown>, b = (to ?? {}) as Record<string, unknown>;
  if (typeof a !== "object" || typeof b !== "object") return [["", flat(from), flat(to)]];
  const capability = String(b.capability ?? a.capability ?? "");
  const say = (k: string, v: unknown) => ((k === "limit" || k === "amount") && capability && (typeof v === "number" || typeof v === "bigint") ? show(capability, v) : k === "cadence" && v ? periodOf(v as { every: string }) : flat(v));
  return [...new Set([...Object.keys(a), ...Object.keys(b)])].map((k): [string, string | undefined, string | undefined] => [k, say(k, a[k]), say(k, b[k])])
    .filter(([k, x, y]) => x !== y && !["updated_at", "created_at", "id", "account", "num"].includes(k));
}

function Difference({ from, to }: { from: unknown; to: unknown }) {
  const all = changes(from, to);
  if (!all.length) return null;
  return (
    <table className="difference">
      <thead><tr><th scope="col">Field</th><th scope="col">Before</th><th scope="col">After</th></tr></thead>
      <tbody>{all.map(([k, a, b]) => <tr key={k}><th scope="row">{k}</th><td className="was">{a ?? "–"}</td><td className="is">{b ?? "–"}</td></tr>)}</tbody>
    </table>
  );
}
