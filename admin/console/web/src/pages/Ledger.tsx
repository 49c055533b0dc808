// Every call, found in a second, with what it cost and why; corrected from here.
import { Button, Menu, Select } from "@mantine/core";
import { IconDownload } from "@tabler/icons-react";
import { useMemo, useState } from "react";
import { To, useAddress } from "../address";
import { finePlaces } from "../api/amount";
import { saveCalls } from "../api/callsSheet";
import { download, type Problem, type Schemas } from "../api/client";
import { amountOf, useLines, useLinesTotal, type LineFilter } from "../api/lines";
import { useMe, useOwnCalls, useScope } from "../api/me";
import { ledger, useAccount, useAsk, whoOf, type Line } from "../api/queries";
import { moment } from "../api/time";
import { top } from "../api/top";
import { count, noun } from "../api/words";
import { Amount } from "../parts/Amount";
import { Head } from "../parts/Card";
import { SmallButton } from "../parts/controls";
import { EntityFilter } from "../parts/EntityFilter";
import { FirstStep } from "../parts/FirstStep";
import { Flags } from "../parts/Flags";
import { Grid, type Column } from "../parts/Grid";
import { LinePanel } from "../parts/LinePanel";
import { Name } from "../parts/Name";
import { PlacePicker } from "../parts/PlacePicker";
import { RangePicker, useSpan } from "../parts/RangePicker";
import { Failure } from "../parts/Say";
import { SubjectFilter } from "../parts/SubjectFilter";
import { WriteOffOffer, WrittenOffBetween } from "../parts/WrittenOff";
import { quote } from "../parts/Same";

const kinds: Record<string, string> = { uncertain: "Uncertain cost", unpriced: "Without a price", unattributed: "Unattributed" };

export function Ledger() {
  const { query, set } = useAddress();
  const { id: account, zone } = useAccount();
  const me = useMe();
  const span = useSpan("30d");
  const entity = useScope("ledger:read");
  const own = useOwnCalls();
  const filter = useMemo((): LineFilter => (query.event ? { event_id: query.event, entity, member: own } : {
    entity, key: query.key, model: query.model, member: own ?? query.member, subject: query.subject, capability: query.capability,
    uncertain: query.flag === "uncertain" || undefined, unpriced: query.flag === "unpriced" || undefined, unattributed: query.flag === "unattributed" || undefined,
    from: span.from.toISOString(), to: span.to?.toISOString(),
  }), [query.event, entity, own, query.key, query.model, query.member, query.subject, query.capability, query.flag, span]);
  const order = query.order === "asc" && !query.event ? "asc" : undefined;
  const sorted = { by: "time", ascending: !!order, choose: () => set({ order: order ? undefined : "asc" }) };
  const { lines, error, more, looking } = useLines(filter, !span.to && !query.event && !order, order);
  const total = useLinesTotal(filter, !span.to && !query.event);
  const models = useAsk(["models", entity, span.name, span.from], (a) => top(a, span, { by: "model", entity, member: own, limit: 50 }), { refetchInterval: false });
  // A colleague's link may name a line that is far down the list by now.
  const named = (l: Line) => String(l.seq) === query.line;
  const listed = lines?.find(named);
  const far = useAsk(["line", query.line], (a) => ledger(a, { entity, member: own, after: String(Number(query.line) + 1), limit: 1 }), { enabled: Number(query.line) > 0 && !!lines && !listed, refetchInterval: false });
  const open = query.line ? listed ?? far.data?.items.find(named) : query.event ? lines?.at(-1) : undefined;
  const shared = lines?.some((l) => l.parts) ? filter.model : undefined;
  const columns = useMemo(() => columnsOf(zone, shared), [zone, shared]);
  return (
    <div className="page fill">
      <Head title="Ledger" note={own && "your own calls"}>
        {query.event ? <Button variant="default" onClick={() => set({ event: undefined, line: undefined })}>Event {query.event.slice(0, 30)} · show all</Button> : (
          <>
            <PlacePicker permission="ledger:read" />
            <EntityFilter />
            <Select size="xs" aria-label="Model" placeholder="All models" clearable searchable w={165} value={query.model ?? null} onChange={(v) => set({ model: v ?? undefined, line: undefined })}
              data={[...new Set([query.model, ...(models.data?.items.map((i) => i.id) ?? [])].filter((m): m is string => !!m))]} />
            <SubjectFilter />
            <Select size="xs" aria-label="Kind of call" placeholder="All calls" clearable w={145} value={query.flag ?? null} onChange={(v) => set({ flag: v ?? undefined, line: undefined })}
              data={Object.entries(kinds).map(([value, label]) => ({ value, label }))} />
            <RangePicker standard="30d" />
          </>
        )}
        <Export account={account} zone={zone} filter={filter} />
      </Head>
      {(["key", "member", "subject", "capability"] as const).map((name) => query[name] && query[name] !== own && <div key={name} className="chips"><SmallButton onClick={() => set({ [name]: undefined })}><span>Only {name} <Name id={query[name]} /> ×</span></SmallButton></div>)}
      <WrittenOffBetween from={span.from} to={span.to} enabled={me.holds("ledger:read")} />
      <WriteOffOffer error={error} />
      <div className={open ? "split open" : "split"}>
        <Grid
          key={order}
          label="Calls"
          sorted={sorted}
          rows={lines}
          error={error ?? total.error}
          columns={columns}
          footer={lines?.length ? totalRow(total.data) : undefined}
          id={(l) => String(l.seq)}
          more={more}
          phone={{ second: (l) => <>{moment(l.at, zone)} · <Models line={l} /></> }}
          selected={(l) => l.seq === open?.seq} onSelect={(l) => set({ line: l ? String(l.seq) : undefined }, { replace: !!query.line })}
          empty={looking ? "Searching the ledger…" : <NoCalls filtered={Object.keys(query).length > 0} />} />
        {open && <LinePanel key={open.event_id} line={open} close={() => set({ line: undefined, event: undefined })} />}
      </div>
    </div>
  );
}

function Models({ line: l }: { line: Line }) {
  const others = new Set(l.parts?.map((p) => p.model).filter((m) => m && m !== l.model));
  return <>{l.model ?? <span className="dim">none</span>}{others.size > 0 && <small> + {[...others].join(", ")}</small>}</>;
}

/** Usage without dollars shows what it does count, unless other columns have that. */
function OtherUsage({ usage }: { usage: Line["usage"] }) {
  const other = Object.keys(usage).sort((a, b) => Number(a === "requests") - Number(b === "requests")).find((c) => !("input_tokens" in usage || "output_tokens" in usage) || !/tokens$|^requests$/.test(c));
  return other ? <><Amount short capability={other} value={usage[other]} /> <small>{noun(other)}</small></> : <span className="dim">–</span>;
}

function Cost({ line: l, model }: { line: Line; model?: string }) {
  const usd = amountOf(l, "usd", model);
  if (usd === undefined) return <OtherUsage usage={l.usage} />;
  return <><Amount capability="usd" value={usd} />{BigInt(usd) !== BigInt(l.usage.usd!) && <small> of <Amount capability="usd" value={l.usage.usd} /></small>}</>;
}

/** With a model, calls of several parts show that model's share, so that the rows add up to the sum that led here. */
const columnsOf = (zone: string, model?: string): Column<Line>[] => [
  { name: "Time", sort: "time", width: "8.6rem", mid: true, cell: (l) => <time dateTime={l.at}>{moment(l.at, zone)}</time> },
  { name: "Who", width: "minmax(5rem, 1.5fr)", cell: (l) => <><b className="who">{l.member ? <Name id={l.member} /> : whoOf(l).length ? <Name id={whoOf(l)} /> : "Unattributed"}</b>{l.member && <small className="beside-name"> <Name id={whoOf(l)} bare /></small>}<Flags line={l} /></> },
  { name: "Model", width: "minmax(7rem, 1.3fr)", mid: true, cell: (l) => <Models line={l} /> },
  { name: "Input", width: "5.5rem", right: true, wide: true, cell: (l) => <Amount capability="input_tokens" value={amountOf(l, "input_tokens", model)} /> },
  { name: "Output", width: "5.5rem", right: true, wide: true, cell: (l) => <Amount capability="output_tokens" value={amountOf(l, "output_tokens", model)} /> },
  { name: "Cost", width: "8rem", right: true, places: finePlaces, cell: (l) => <Cost line={l} model={model} /> },
];

/** The cells below the columns. The label is under "Who", which a phone shows too. */
function totalRow(total: Schemas["LedgerTotal"] | null | undefined) {
  if (total === undefined) return [null, "Total"];
  if (total === null) return [null, "For a total, choose a shorter time"];
  const { usage } = total;
  return [
    null,
    `Total of ${count(total.events, "call")}`,
    total.lacks_written_off && "without the lost lines",
    <Amount key="input" short capability="input_tokens" value={usage.input_tokens} />,
    <Amount key="output" short capability="output_tokens" value={usage.output_tokens} />,
    usage.usd === undefined ? <OtherUsage key="cost" usage={usage} /> : <Amount key="cost" capability="usd" value={usage.usd} />,
  ];
}

function NoCalls({ filtered }: { filtered: boolean }) {
  const me = useMe();
  if (filtered) return <>No calls match. <To page="ledger">Show all</To></>;
  return <div className="empty"><span>No call has been recorded yet.</span>{me.dataPlane && me.can("ledger:read") && <FirstStep to="call" />}</div>;
}

/** The lines that the page shows, all of them, as a file. */
function Export({ account, zone, filter }: { account: string; zone: string; filter: LineFilter }) {
  const [error, setError] = useState<Problem>();
  const [busy, setBusy] = useState(false);
  const q = new URLSearchParams(Object.entries(filter).filter(([, v]) => v !== undefined).map(([k, v]) => [k, String(v)]));
  const path = `/v1/accounts/${encodeURIComponent(account)}/ledger?${q}`;
  const save = (saving: Promise<void>) => {
    setBusy(true);
    void saving.then(() => setError(undefined), setError).then(() => setBusy(false));
  };
  const asShown = () => save(saveCalls(account, path, zone, filter.model));
  const allFields = () => save(download(`${path}&spreadsheet=true`, "text/csv", `${account}-ledger.csv`));
  const asJSON = () => save(download(path, "application/x-ndjson", `${account}-ledger.ndjson`));
  return (
    <>
      <Menu position="bottom-end" shadow="md" width={290}>
        <Menu.Target><Button variant="default" leftSection={<IconDownload size={15} />} loading={busy}>Export</Button></Menu.Target>
        <Menu.Dropdown>
          <Menu.Item onClick={asShown}>CSV as shown, in dollars</Menu.Item>
          <Menu.Item onClick={allFields}>CSV for programs, in nano-dollars</Menu.Item>
          <Menu.Item onClick={asJSON}>NDJSON</Menu.Item>
          <Menu.Label>For millions of lines or for Parquet, run: bursar ledger export {quote(account)} FILE</Menu.Label>
        </Menu.Dropdown>
      </Menu>
      <Failure error={error} />
    </>
  );
}
