// What people were told, when and by whom: thresholds on the budget's own curve, channels, and every delivery.
import { Button, SegmentedControl, Select, Text } from "@mantine/core";
import { IconBell, IconPlus } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect } from "react";
import { To, useAddress } from "../address";
import { events, needsAttention, says, placeOfSpike, spikeOf, toneOf, type Alert } from "../api/alerts";
import { get, type Problem, type Schemas } from "../api/client";
import { mostDrawn } from "../api/lists";
import { useChain, useMe } from "../api/me";
import { live, useAccount } from "../api/queries";
import { fromNow, moment } from "../api/time";
import { Beside } from "../parts/Beside";
import { Holder, placeOf } from "../parts/BudgetCells";
import { Channels } from "../parts/Channels";
import { Curve } from "../parts/Curve";
import { EntityFilter } from "../parts/EntityFilter";
import { Grid, type Column } from "../parts/Grid";
import { Head } from "../parts/Card";
import { RefreshPrices } from "../parts/RefreshPrices";
import { Failure, Note, Waiting } from "../parts/Say";
import { place } from "../place";

const everyEvent = "all";
const choices = { [everyEvent]: "All events", ...events };

export function Alerts() {
  const { query, set, account } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const channels = query.view === "channels";
  const filter = { entity: query.entity, event: query.event === everyEvent ? undefined : query.event };
  const list = useInfiniteQuery<Schemas["ListAlert"], Problem, Alert[], unknown[], string | undefined>({
    queryKey: [account, "alerts", filter], initialPageParam: undefined, getNextPageParam: (p) => p.next ?? undefined, enabled: !channels,
    queryFn: ({ pageParam }) => get("/v1/accounts/{account}/alerts", { account }, { ...filter, after: pageParam as never, limit: pageParam ? 1000 : 200 }),
    select: (d) => d.pages.flatMap((p) => p.items),
    refetchInterval: (q) => live * (q.state.data?.pages.length ?? 1),
  });
  const open = list.data?.find((a) => String(a.seq) === query.alert);
  const rows = query.event ? list.data : list.data?.filter((a) => needsAttention(a) || a === open);
  // The invitations of one import can fill whole pages.
  const { hasNextPage, isFetching, isError, fetchNextPage } = list;
  const looksFurther = !!rows && rows.length < mostDrawn && hasNextPage && !isError;
  useEffect(() => {
    if (looksFurther && !isFetching) void fetchNextPage();
  }, [looksFurther, isFetching, fetchNextPage, list.data]);
  return (
    <div className="page fill">
      <Head title="Alerts">
        {!channels && !place.root && <EntityFilter />}
        {!channels && (
          <Select
            size="xs"
            w={190}
            aria-label="Event"
            placeholder="Needs attention"
            clearable
            value={query.event ?? null}
            onChange={(v) => set({ event: v ?? undefined, alert: undefined })}
            data={Object.entries(choices)
              .filter(([id]) => !place.root || /^(all$|budget\.|credit\.)/.test(id))
              .map(([value, label]) => ({ value, label }))}
          />
        )}
        {!place.root && <SegmentedControl size="xs" aria-label="View" value={query.view ?? "alerts"} onChange={(v) => set({ view: v === "alerts" ? undefined : v, alert: undefined, channel: undefined })} data={[{ value: "alerts", label: "Events" }, { value: "channels", label: "Channels" }]} />}
        {me.can("alert:write") && !place.root && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ view: "channels", new: "channel" })}>New channel</Button>}
      </Head>
      {channels ? <Channels /> : (
        <div className={open ? "split open" : "split"}>
          <Grid label="Alerts" rows={looksFurther && !rows.length ? undefined : rows} error={list.error} columns={columnsOf(zone)} id={(a) => String(a.seq)} more={() => { if (list.hasNextPage && !list.isFetching) void list.fetchNextPage(); }}
            phone={{ second: (a) => moment(a.at, zone), height: 78 }}
            selected={(a) => a === open} onSelect={(a) => set({ alert: a ? String(a.seq) : undefined }, { replace: !!query.alert })}
            empty={<div className="empty"><IconBell size={30} stroke={1.4} /><b>{query.entity || query.event ? "No alerts match" : "Nothing needs attention"}</b><span>An alert is raised when a budget reaches a threshold, runs out or is on pace to{place.root ? "." : ", and when a member requests more. Channels deliver alerts by email, Slack or webhook."}</span></div>} />
          {open && <AlertPanel key={String(open.seq)} of={open} close={() => set({ alert: undefined })} />}
        </div>
      )}
    </div>
  );
}

const spenderOf = (a: Alert) => (a.event === "cache.failing" ? a.target_name : spikeOf(a)?.who);

function Who({ of: a }: { of: Alert }) {
  const namesEntity = a.customer === a.entity && !a.subject;
  const namesCustomer = !!a.customer && !namesEntity && !place.root;
  return <><bdi dir="ltr">{spenderOf(a) ?? <Holder of={a} />}</bdi>{namesCustomer && ` (${a.customer_name || a.customer})`}</>;
}

const columnsOf = (zone: string): Column<Alert>[] => [
  { name: "Time", width: "8.6rem", mid: true, cell: (a) => <time dateTime={a.at}>{moment(a.at, zone)}</time> },
  { name: "Event", width: "minmax(12rem, 3fr)", wraps: true, cell: (a) => <><b className="who"><Who of={a} /></b> <span className={toneOf(a)}>{says(a, zone)}</span></> },
];

function AlertPanel({ of: a, close }: { of: Alert; close: () => void }) {
  const { zone } = useAccount();
  const chain = useChain(a.assignment ? a.entity : undefined);
  const budget = chain.data?.items.at(-1)?.budgets.find((b) => b.assignment === a.assignment);
  const same = budget && a.period_start && new Date(budget.period_start).getTime() === new Date(a.period_start).getTime();
  return (
    <Beside title={<><Who of={a} /> {says(a, zone)}</>} sub={`${moment(a.at, zone)}, ${fromNow(a.at)}`} close={close}>
      {a.assignment && <Failure error={chain.error} />}
      {a.assignment && chain.isLoading && <Waiting rows={6} />}
      {budget && <Curve budget={budget} />}
      {budget && !same && <Note>The chart shows the current period; the alert is from an earlier one.</Note>}
      {a.assignment && chain.data && !budget && !a.subject && <Note>The budget has been deleted.</Note>}
      {a.event === "cache.failing" && <To size="sm" page="explore" q={{ view: "cache", range: "week" }}>View the cache misses</To>}
      {a.event === "price.missing" && <RefreshPrices />}
      <Text size="sm">{a.event.startsWith("price.") ? <To page="prices">View the prices</To> : a.event === "key.owner_left" ? <To page="keys" q={{ owner: "left" }}>View the keys</To> : a.event === "trust.unsafe" ? <To page="settings" q={{ show: "trusts" }}>View the trusts</To> : a.event === "summary.weekly" ? <To page="teams">View the teams</To> : spikeOf(a) ? <To {...placeOfSpike(a)}>View the spend</To> : <To page="budgets" q={placeOf(a)}>View budgets</To>}{a.event.startsWith("request.") && <> · <To page="requests" q={{ request: a.target }}>View request</To></>}</Text>
      {!!a.also?.length && <Note>Usage also crossed {a.also.join("%, ")}% at the same time. This alert covers those thresholds too.</Note>}
    </Beside>
  );
}
