// Who did what to whom, in sentences that the node words. The chain of hashes is recomputed by a click.
import { Alert, Button, Menu, Select, Text } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { IconDownload, IconSearch, IconShieldCheck } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect } from "react";
import { tidy, useAddress } from "../address";
import { api, download, take, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { namedEntry } from "../api/pseudonyms";
import { live, useAccount, useAsk, useChange } from "../api/queries";
import { moment } from "../api/time";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { Field } from "../parts/controls";
import { Grid, type Column } from "../parts/Grid";
import { RangePicker, useSpan } from "../parts/RangePicker";
import { Failure } from "../parts/Say";
import { Copyable } from "../parts/Same";
import { usePaged } from "../parts/usePaged";
import { ActorFilter } from "./audit/ActorFilter";

type Entry = Schemas["AuditEntry"];

const actions = { "assignment.": "Budgets", "default.": "Default budgets", "key.": "Keys", "member.": "Members", "person.erase": "Erasures", "policy.": "Policies", "entity.": "Teams and structure", "token.": "Tokens", "account.": "The account", "provider.": "Providers", "prices.": "Price imports", "price_override.": "Price overrides", "ledger.": "The ledger", "statement.": "Statements", "node.": "Nodes" };

const formats = [
  { label: "This table, as CSV", accept: "text/csv", file: "audit.csv" },
  { label: "These changes, as NDJSON", accept: "application/x-ndjson", file: "audit-filtered.ndjson" },
  { label: "OCSF events, for a SIEM", accept: "application/x-ndjson; profile=ocsf", file: "audit-ocsf.ndjson" },
];
type Format = (typeof formats)[number];

export function Audit() {
  const { query, set, account } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const span = useSpan("30d");
  const withSignIns = query.actor && query.all !== "yes" ? true : undefined;
  const filter = { account: query.all === "yes" ? undefined : account, action: query.action, actor: query.actor, with_sign_ins: withSignIns, target: query.target, search: query.search, from: span.from.toISOString(), to: span.to?.toISOString() };
  const trail = useInfiniteQuery<Schemas["ListAuditEntry"], Problem, Entry[], unknown[], string | undefined>({
    queryKey: [account, "audit", filter], initialPageParam: undefined, getNextPageParam: (p) => p.next ?? undefined,
    queryFn: async ({ pageParam }) => (await take(api.GET("/v1/audit", { params: { query: { ...filter, after: pageParam, limit: 200 } }, headers: { Accept: "application/json" } }))) as Schemas["ListAuditEntry"],
    select: (d) => d.pages.flatMap((p) => p.items.map(namedEntry)), refetchInterval: !query.search && live * 3,
  });
  const search = useDebouncedCallback((text: string) => {
    set({ search: text.trim() || undefined, entry: undefined }, { replace: true });
  }, 300);
  // The node looks through a limited number of entries for one page, so a page of a search may be empty.
  const { hasNextPage, isFetching, isError, fetchNextPage } = trail;
  const looksFurther = hasNextPage && !isError && !trail.data?.length;
  useEffect(() => {
    if (looksFurther && !isFetching) void fetchNextPage();
  }, [looksFurther, isFetching, fetchNextPage, trail.dataUpdatedAt]);
  // The operators' account also lists the changes of what all accounts share, which only the cluster's chain covers.
  const listsShared = query.all === "yes" || (me.operator && !!trail.data?.some((e) => !e.account));
  const verify = useChange(() => (listsShared ? take(api.GET("/v1/audit/verify")) : take(api.GET("/v1/accounts/{account}/audit/verify", { params: { path: { account } } }))));
  const save = useChange((to: Format) => download(`/v1/audit?${new URLSearchParams(tidy({ ...filter, with_sign_ins: withSignIns && "true" }))}`, to.accept, `${account}-${to.file}`));
  // Only the account's own chain, whole and oldest first, can be verified.
  const saveWhole = useChange(() =>
    download(`/v1/accounts/${encodeURIComponent(account)}/audit?order=asc`, "application/x-ndjson", `${account}-audit.ndjson`),
  );
  const open = trail.data?.find((e) => String(e.seq) === query.entry);
  return (
    <div className="page fill">
      <Head title="Audit">
        <Field
          size="xs"
          w={170}
          type="search"
          aria-label="Search changes"
          placeholder="Search changes"
          maxLength={200}
          leftSection={<IconSearch size={14} />}
          defaultValue={query.search}
          onChange={(text) => search(text)}
        />
        <Select size="xs" w={150} aria-label="Kind of change" placeholder="All changes" clearable value={query.action ?? null} onChange={(v) => set({ action: v ?? undefined })} data={Object.entries(actions).map(([value, label]) => ({ value, label }))} />
        <ActorFilter seen={trail.data ?? []} />
        {me.everywhere && <Select size="xs" w={170} aria-label="Scope" value={query.all ?? "no"} onChange={(v) => set({ all: v === "yes" ? "yes" : undefined })} data={[{ value: "no", label: "This account" }, { value: "yes", label: "The whole cluster" }]} />}
        <RangePicker standard="30d" />
        <Button variant="default" leftSection={<IconShieldCheck size={15} />} loading={verify.isPending} onClick={() => verify.mutate(undefined)}>Verify</Button>
        <Menu position="bottom-end" shadow="md" width={300}>
          <Menu.Target><Button variant="default" leftSection={<IconDownload size={15} />} loading={save.isPending || saveWhole.isPending}>Export</Button></Menu.Target>
          <Menu.Dropdown>
            <Menu.Label>Every change of this account. You can verify this file.</Menu.Label>
            <Menu.Item onClick={() => saveWhole.mutate(undefined)}>The whole trail, as NDJSON</Menu.Item>
            <Menu.Divider />
            <Menu.Label>Only what matches the filters. These files cannot be verified, because each change’s hash depends on all earlier changes.</Menu.Label>
            {formats.map((to) => <Menu.Item key={to.file} onClick={() => save.mutate(to)}>{to.label}</Menu.Item>)}
          </Menu.Dropdown>
        </Menu>
      </Head>
      <Failure error={verify.error ?? save.error ?? saveWhole.error} />
      {verify.data && (
        <Alert role="status" mb="sm" p="sm" variant="light" color={verify.data.valid ? "teal" : "red"} withCloseButton closeButtonLabel="Close" onClose={() => verify.reset()}>
          {verify.data.valid ? "All changes are intact: none was altered or removed." : `The audit trail failed verification at change ${verify.data.broken_at}: a change may have been altered or removed. Before you rely on this node's audit trail, compare it with the copy on another node.`}
        </Alert>
      )}
      <div className={open ? "split open" : "split"}>
        <Grid label="Changes" rows={trail.data} error={trail.error} columns={columnsOf(zone)} id={(e) => String(e.seq)} more={() => { if (hasNextPage && !isFetching) void fetchNextPage(); }}
          selected={(e) => e === open}
          onSelect={(e) => set({ entry: e ? String(e.seq) : undefined }, { replace: !!query.entry })}
          empty={looksFurther ? "Searching the audit trail…" : "No changes match"}
          phone={{ second: (e) => moment(e.at, zone), height: 88 }} />
        {open && (
          <Beside
            title={open.sentence ?? open.action}
            sub={<>{moment(open.at, zone)} · <code>{open.action}</code></>}
            close={() => set({ entry: undefined })}
          >
            <dl className="parts">
              {open.reason && <div><dt>Refused</dt><dd>{open.reason}</dd></div>}
              <div><dt>Actor ID</dt><dd><code>{open.actor.id}</code></dd></div>
              {open.target && <div><dt>Target ID</dt><dd><code>{open.target}</code></dd></div>}
              {open.ip && <div><dt>IP address</dt><dd>{open.ip}</dd></div>}
            </dl>
            <Button variant="default" flex="none" onClick={() => set({ actor: open.actor.id })}>Filter by this actor</Button>
            <Difference key={open.seq} all={open.changes ?? []} />
            <Text size="xs" c="dimmed">Change {String(open.seq)} at log index {String(open.index)}. This hash covers the change and the change before it:</Text>
            <Copyable text={open.hash} />
          </Beside>
        )}
      </div>
    </div>
  );
}

const columnsOf = (zone: string): Column<Entry>[] => [
  { name: "Time", width: "10.6rem", mid: true, cell: (e) => <time dateTime={e.at} className="dim">{moment(e.at, zone)}</time> },
  {
    name: "What happened",
    width: "minmax(0, 1fr)",
    wraps: true,
    cell: (e) => (
      <span title={e.sentence} className={e.outcome === "refused" ? "warm" : undefined}>
        {e.sentence}
      </span>
    ),
  },
];

function Difference({ all }: { all: Schemas["ChangeWords"][] }) {
  const { rows, pager } = usePaged("changes", all);
  if (!all.length) return null;
  return (
    <>
      {pager}
      <table className="difference">
        <thead><tr><th scope="col">Setting</th><th scope="col">Before</th><th scope="col">After</th></tr></thead>
        <tbody>
          {rows.map((c, i) => (
            <tr key={i}>
              <th scope="row">{c.setting}</th>
              <td className="was">{c.from || "–"}</td>
              <td className="is">{c.to || "–"}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
