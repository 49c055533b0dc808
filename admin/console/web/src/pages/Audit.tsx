// Who did what, from → to; the chain of hashes is recomputed by a click.
import { Alert, Button, Menu, Select, Text } from "@mantine/core";
import { IconDownload, IconShieldCheck } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { tidy, useAddress } from "../address";
import { api, download, take, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useName } from "../api/names";
import { namedEntry } from "../api/pseudonyms";
import { live, useAccount, useAsk, useChange } from "../api/queries";
import { moment } from "../api/time";
import { noun } from "../api/words";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { Grid, type Column } from "../parts/Grid";
import { Name } from "../parts/Name";
import { RangePicker, useSpan } from "../parts/RangePicker";
import { Failure } from "../parts/Say";
import { Copyable } from "../parts/Same";

type Entry = Schemas["AuditEntry"];

const actions = { "assignment.": "Budgets", "default.": "Default budgets", "key.": "Keys", "member.": "Members", "person.erase": "Erasures", "policy.": "Policies", "entity.": "Entities", "token.": "Tokens", "account.": "The account", "prices.": "Price imports", "price_override.": "Price overrides", "statement.": "Statements", "node.": "Nodes" };

export function Audit() {
  const { query, set, account } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const span = useSpan("30d");
  const filter = { account: query.all === "yes" ? undefined : account, action: query.action, actor: query.actor, target: query.target, from: span.from.toISOString(), to: span.to?.toISOString() };
  const trail = useInfiniteQuery<Schemas["ListAuditEntry"], Problem, Entry[], unknown[], string | undefined>({
    queryKey: [account, "audit", filter], initialPageParam: undefined, getNextPageParam: (p) => p.next ?? undefined,
    queryFn: async ({ pageParam }) => (await take(api.GET("/v1/audit", { params: { query: { ...filter, after: pageParam, limit: 200 } }, headers: { Accept: "application/json" } }))) as Schemas["ListAuditEntry"],
    select: (d) => d.pages.flatMap((p) => p.items.map(namedEntry)), refetchInterval: live * 3,
  });
  const verify = useChange(() => (query.all === "yes" ? take(api.GET("/v1/audit/verify")) : take(api.GET("/v1/accounts/{account}/audit/verify", { params: { path: { account } } }))));
  const save = useChange((profile: string) => download(`/v1/audit?${new URLSearchParams(tidy(filter))}`, `application/x-ndjson${profile && `; profile=${profile}`}`, `${account}-audit${profile && `-${profile}`}.ndjson`));
  const open = trail.data?.find((e) => String(e.seq) === query.entry);
  return (
    <div className="page fill">
      <Head title="Audit">
        <Select size="xs" w={150} aria-label="Kind of change" placeholder="All changes" clearable value={query.action ?? null} onChange={(v) => set({ action: v ?? undefined })} data={Object.entries(actions).map(([value, label]) => ({ value, label }))} />
        <ActorFilter seen={trail.data ?? []} />
        {me.everywhere && <Select size="xs" w={170} aria-label="Scope" value={query.all ?? "no"} allowDeselect={false} onChange={(v) => set({ all: v === "yes" ? "yes" : undefined })} data={[{ value: "no", label: "This account" }, { value: "yes", label: "The whole cluster" }]} />}
        <RangePicker standard="30d" />
        <Button variant="default" leftSection={<IconShieldCheck size={15} />} loading={verify.isPending} onClick={() => verify.mutate(undefined)}>Verify</Button>
        <Menu position="bottom-end" shadow="md">
          <Menu.Target><Button variant="default" leftSection={<IconDownload size={15} />} loading={save.isPending}>Export</Button></Menu.Target>
          <Menu.Dropdown>
            <Menu.Label>Every entry that matches the filters</Menu.Label>
            <Menu.Item onClick={() => save.mutate("")}>NDJSON</Menu.Item>
            <Menu.Item onClick={() => save.mutate("ocsf")}>OCSF events, for a SIEM</Menu.Item>
          </Menu.Dropdown>
        </Menu>
      </Head>
      <Failure error={verify.error ?? save.error} />
      {verify.data && (
        <Alert role="status" mb="sm" p="sm" variant="light" color={verify.data.valid ? "teal" : "red"} withCloseButton closeButtonLabel="Close" onClose={() => verify.reset()}>
          {verify.data.valid ? `All ${verify.data.entries.toLocaleString("en")} entries are intact: none was changed or removed.` : `The chain is broken at entry ${verify.data.broken_at}. Compare this node's disk with another's before you trust it.`}
        </Alert>
      )}
      <div className={open ? "split open" : "split"}>
        <Grid label="Changes" rows={trail.data} error={trail.error} columns={columnsOf(zone)} id={(e) => String(e.seq)} more={() => { if (trail.hasNextPage && !trail.isFetching) void trail.fetchNextPage(); }}
          selected={(e) => e === open} onSelect={(e) => set({ entry: e ? String(e.seq) : undefined }, { replace: !!query.entry })} empty="No entries match" />
        {open && (
          <Beside title={actionText(open)} sub={<>{moment(open.at, zone)} · <code>{open.action}</code></>} close={() => set({ entry: undefined })}>
            <dl className="parts">
              <div><dt>Target</dt><dd><Target of={open} /><br /><small>{open.target}</small></dd></div>
              <div><dt>Actor</dt><dd><Button variant="subtle" size="compact-xs" aria-label="Filter by this actor" onClick={() => set({ actor: open.actor.id })}><Actor of={open} /></Button><small>{open.actor.type}</small></dd></div>
              {open.ip && <div><dt>IP address</dt><dd>{open.ip}</dd></div>}
            </dl>
            <Difference all={open.changes ?? []} />
            <Text size="xs" c="dimmed">Entry {String(open.seq)} at log index {String(open.index)}. Its hash covers it and the one before:</Text>
            <Copyable text={open.hash} />
          </Beside>
        )}
      </div>
    </div>
  );
}

const shownChanges = 3;

/** The first changes of an entry in one line, limits before the others. */
function summary(changes: Schemas["ChangeWords"][]): string {
  const isLimit = (c: Schemas["ChangeWords"]) => Number(c.setting.startsWith("limit"));
  const shown = [...changes].sort((a, b) => isLimit(b) - isLimit(a)).slice(0, shownChanges);
  const text = shown.map((c) => (c.from ? `${c.setting} ${c.from} → ${c.to || "removed"}` : `${c.setting} ${c.to}`)).join(", ");
  return changes.length > shownChanges ? `${text}, and ${changes.length - shownChanges} more` : text;
}

const columnsOf = (zone: string): Column<Entry>[] => [
  { name: "Time", width: "8.6rem", cell: (e) => moment(e.at, zone) },
  { name: "Actor", width: "minmax(4rem, 1fr)", cell: (e) => <b className="who"><Actor of={e} /></b> },
  { name: "Action", width: "minmax(5.5rem, 1fr)", cell: (e) => <span title={e.action}>{actionText(e)}</span> },
  { name: "Target", width: "minmax(5.5rem, 2.4fr)", mid: true, cell: (e) => <Target of={e} /> },
  { name: "Change", width: "minmax(9rem, 2.6fr)", wide: true, cell: (e) => <span className="dim">{summary(e.changes ?? [])}</span> },
];

/** The trail has only the ids of people. */
const Actor = ({ of: e }: { of: Entry }) => <>{e.actor.name === "BURSAR_ROOT_TOKEN" ? "Root token" : e.actor.name || <Name id={e.actor.id} />}</>;

const things: Record<string, string> = { assignment: "budget", default: "default budget", totp: "authenticator", keyset: "signing keys", invoice: "invoice settings" };
const phrases: Record<string, string> = { "member.roles": "Change roles", "entity.policies": "Change policies", "session.create": "Sign in", "session.delete": "Sign out", "session.fail": "Failed sign-in", "account.sign_in": "Change sign-in rules", "account.gateway": "Change gateway settings", "account.embed_origins": "Change embedding sites" };

/** An action such as assignment.put, in words: "Create budget". */
function actionText({ action, from }: Entry): string {
  const [thing = "", verb = ""] = action.split(".");
  const text = phrases[action] ?? `${verb === "put" ? (from ? "change" : "create") : verb} ${things[thing] ?? thing}`.replaceAll("_", " ").trim();
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** What was changed, by the name that people have for it. */
function Target({ of: e }: { of: Entry }) {
  const of = (e.to ?? e.from ?? {}) as { name?: string; entity?: string; capability?: string };
  if (e.title) return <>{e.title}</>;
  if (of.capability && of.entity) return <><Name id={of.entity} />: {noun(of.capability)}</>;
  return <>{of.name || <Name id={e.target} />}</>;
}

/** Members, and whoever else is in the list. Sign-ins are recorded under the person, and all else under the member. */
function ActorFilter({ seen }: { seen: Entry[] }) {
  const { query, set } = useAddress();
  const members = useAsk(["members"], (account) => take(api.GET("/v1/accounts/{account}/members", { params: { path: { account }, query: { limit: 1000 } } })), { enabled: useMe().sees("members"), refetchInterval: false });
  const chosen = useName(query.actor);
  const all = new Map([
    ...(query.actor ? [[query.actor, chosen] as const] : []),
    ...seen.flatMap((e) => (e.actor.name ? [[e.actor.id, `${e.actor.name} (${e.actor.type})`] as const] : [])),
    ...members.data?.items.flatMap((m) => (m.person ? [[m.id!, m.name || m.email!] as const, [m.person, `${m.name || m.email} (sign-ins)`] as const] : [])) ?? [],
  ]);
  return (
    <Select size="xs" w={190} aria-label="Actor" placeholder="All actors" clearable searchable limit={50} value={query.actor ?? null} onChange={(v) => set({ actor: v ?? undefined, entry: undefined })}
      data={[...all].map(([value, label]) => ({ value, label })).sort((a, b) => a.label.localeCompare(b.label))} />
  );
}

function Difference({ all }: { all: Schemas["ChangeWords"][] }) {
  if (!all.length) return null;
  return (
    <table className="difference">
      <thead><tr><th scope="col">Setting</th><th scope="col">Before</th><th scope="col">After</th></tr></thead>
      <tbody>{all.map((c, i) => <tr key={i}><th scope="row">{c.setting}</th><td className="was">{c.from || "–"}</td><td className="is">{c.to || "–"}</td></tr>)}</tbody>
    </table>
  );
}
