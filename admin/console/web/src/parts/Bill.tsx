// A provider's bill is dropped in and compared with the ledger. The node compares and stores nothing.
import { Alert, Button, FileButton, Select, TagsInput, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { IconFileUpload } from "@tabler/icons-react";
import { useState } from "react";
import { To } from "../address";
import { decimalsOf, show } from "../api/amount";
import { post, type Schemas } from "../api/client";
import { base64, dateFormats } from "../api/csv";
import { shift } from "../api/decimal";
import { useAccount, useAsk } from "../api/queries";
import { billedIn, useSpentProviders } from "../api/spentProviders";
import { between } from "../api/time";
import { noun } from "../api/words";
import { Card } from "./Card";
import { Field } from "./controls";
import { Copyable, flags, quote, Same } from "./Same";
import { Failure, Waiting } from "./Say";
import { useMe } from "../api/me";
import { NewCostReport } from "./CostReports";
import { useKept } from "./useKept";

const maxBillBytes = 3_000_000; // in base64 it must fit into a request of 4 MiB
const columnHints = { date: /date|day|time/i, model: /model|item|sku/i, cost: /cost|amount|usd|charge/i };
const zones = [...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])];

type Dropped = { name: string; at: number; bytes?: Uint8Array }; // without bytes, the file is too large

export function Bill() {
  const { id: account } = useAccount();
  const [file, setFile] = useKept<Dropped | undefined>("bill", undefined);
  const addsReports = useMe().holds("provider:write");
  const [over, setOver] = useState(false);
  const read = async (f?: File | null) => { if (f) setFile({ name: f.name, at: Date.now(), bytes: f.size > maxBillBytes ? undefined : new Uint8Array(await f.arrayBuffer()) }); };
  return (
    <div className="sheet bill" data-over={over || undefined} onDragOver={(e) => { e.preventDefault(); setOver(true); }} onDragLeave={() => setOver(false)}
      onDrop={(e) => { e.preventDefault(); setOver(false); void read(e.dataTransfer.files[0]); }}>
      <Card title="The provider’s bill" note={file?.name ?? "Drop the bill here as a CSV or .xlsx file to compare it with the spend that Bursar recorded."}
        tools={<>
          {!file && addsReports && <NewCostReport />}
          {file && <Button variant="subtle" mr={8} onClick={() => setFile(undefined)}>Close</Button>}
          <FileButton key={file?.at} accept=".csv,.tsv,.txt,.gz,.xlsx,text/csv" onChange={(f) => void read(f)}>{(props) => <Button {...props} variant="default" leftSection={<IconFileUpload size={15} />}>Choose a file</Button>}</FileButton>
        </>}>
        {file && (file.bytes === undefined
          ? <><Text size="sm" role="alert" mb="xs">This file is larger than 3 MB. Use this command, which accepts any size:</Text><Copyable text={`bursar reconcile ${quote(account)} --provider-csv ${quote(file.name)}`} /></>
          : <Comparison key={file.at} {...file} bytes={file.bytes} />)}
      </Card>
    </div>
  );
}

function Comparison({ name, at, bytes }: Required<Dropped>) {
  const { id: account } = useAccount();
  const [columns, setColumns] = useKept<string[]>(`bill ${at} columns`, []);
  const [file] = useState(() => base64(bytes));
  const [map, setMap] = useKept<Record<string, string | null>>(`bill ${at} map`, {}); // empty until the node says that it does not know the columns
  const known = Object.keys(map).length === 0;
  const [mark, setMark] = useKept<"point" | "comma" | null>(`bill ${at} mark`, null);
  const [rates, setRates] = useKept<string[]>(`bill ${at} rates`, []);
  const [dates, setDates] = useKept<string | null>(`bill ${at} dates`, null);
  const [timezone, setTimezone] = useKept(`bill ${at} timezone`, "UTC");
  const [aliases, setAliases] = useKept<string[]>(`bill ${at} aliases`, []);
  const [chosenProviders, setProviders] = useKept<string[] | undefined>(`bill ${at} chosenProviders`, undefined);
  const [format, setFormat] = useKept(`bill ${at} format`, "");
  const spentAt = useSpentProviders();
  const providers = chosenProviders ?? billedIn(format, spentAt);
  const [only, setOnly] = useKept<string[]>(`bill ${at} only`, []);
  const [typed, setTyped] = useKept(`bill ${at} typed`, "0.01");
  const [tolerance] = useDebouncedValue(typed, 400);
  const how = {
    map: Object.entries(map).flatMap(([key, column]) => (column ? [`${key}=${column}`] : [])),
    date_format: dates ?? undefined, decimal: mark ?? undefined,
    exchange_rates: rates, timezone, aliases, only, tolerance, providers,
  };
  const ready = known || !!(map.date && map.cost);
  const { data, error } = useAsk(["bill", at, how], (a) => post("/v1/accounts/{account}/reconciliations", { account: a }, { file, ...how }),
    { enabled: ready, refetchInterval: false, refetchOnWindowFocus: false, placeholderData: undefined });
  const [needsHelp, setNeedsHelp] = useKept(`bill ${at} needsHelp`, false); // a bill that the node recognizes needs no field
  if (error && !needsHelp) setNeedsHelp(true);
  if (data?.format && !format) setFormat(data.format);
  const offered = [...new Set(error?.columns)].filter(Boolean);
  if (known && offered.length > 1) {
    setColumns(offered);
    setMap(Object.fromEntries(Object.entries(columnHints).map(([key, hint]) => [key, offered.find((c) => hint.test(c)) ?? null])));
  }
  return (
    <>
      <details open={needsHelp}>
        <Text component="summary" size="sm" mb="xs">{providers.length ? `Compared with ${providers.join(", ")}` : "Compared with all providers"}. Change the providers or how the file is read</Text>
        <div className="fields">
          <TagsInput size="xs" label="Provider" placeholder={providers.length ? "" : "All"} data={spentAt} value={providers} onChange={setProviders} />
          {Object.keys(map).map((key) => <Select key={key} size="xs" label={`Column of the ${key}`} clearable data={columns} value={map[key]} onChange={(v) => setMap({ ...map, [key]: v })} />)}
          <Select size="xs" label="Date format" placeholder="Detect from the file" clearable data={dateFormats} value={dates} onChange={setDates} />
          <Select size="xs" label="Decimal separator" placeholder="Detect from the file" clearable data={["point", "comma"]} value={mark} onChange={(v) => setMark(v as typeof mark)} />
          <TagsInput size="xs" label="Exchange rate" placeholder="EUR=1.08" value={rates} onChange={setRates} />
          <TagsInput size="xs" label="Only these models" placeholder="gpt-*" value={only} onChange={setOnly} />
          <TagsInput size="xs" label="Model aliases" placeholder="gpt-4o-2024*=gpt-4o" value={aliases} onChange={setAliases} />
          <Select size="xs" label="Time zone of the bill" searchable limit={20} data={zones} value={timezone} onChange={(v) => setTimezone(v!)} />
          <Field size="xs" label="Ignore differences up to" unit="usd" value={typed} onChange={setTyped} />
        </div>
      </details>
      <Failure error={error} />
      {!ready && <Text size="sm" role="status">Choose the columns that hold the date and the cost.</Text>}
      {ready && !data && !error && <Waiting rows={4} />}
      {data && <Differences of={data} />}
      <Same cli={`reconcile ${quote(account)}${flags({ "provider-csv": name, provider: providers, map: how.map.join(), "date-format": dates, decimal: mark, "exchange-rate": rates, timezone: timezone !== "UTC" && timezone, alias: aliases, only, tolerance })}`}
        call={{ method: "POST", path: `/v1/accounts/${account}/reconciliations`, body: { file: "…", ...how } }} />
    </>
  );
}

type Side = "ours" | "theirs" | "difference";

function Differences({ of: r }: { of: Schemas["Reconciliation"] }) {
  return (
    <>
      <Alert role="status" p="xs" variant="light" color={r.beyond_tolerance ? "orange" : "teal"}>
        {r.beyond_tolerance ? `${r.beyond_tolerance} of ${r.compared} daily sums ${r.beyond_tolerance === 1 ? "differs" : "differ"}.` : r.compared ? "The bill agrees with the ledger." : "The bill had no rows that could be compared with the ledger."}
        {r.items.length < r.beyond_tolerance && ` The first ${r.items.length} are listed.`}{r.left_out > 0 && ` Rows of the bill that were left out: ${r.left_out}.`}
      </Alert>
      {r.notes?.map((note) => <Text key={note} size="xs" c="dimmed" mt={4}>{note}</Text>)}
      <div className="table-scroll" tabIndex={0}>
        <table aria-label="Differences">
          <thead><tr><th scope="col">Day</th><th scope="col" className="text">Model</th><th scope="col">Ledger</th><th scope="col">Bill</th><th scope="col">Ledger − bill</th></tr></thead>
          <tbody>
            {r.items.map(({ amounts: a, ...d }) => (
              <tr key={`${d.day} ${d.model} ${a.capability}`}>
                <th scope="row">{d.day}</th>
                <td className="text">{d.model || "none named"} <small>{a.capability !== "usd" && noun(a.capability)} {d.only && (d.only === "ours" ? "not on the bill" : "not in the ledger")}</small></td>
                <td><To plain page="ledger" q={{ range: between(d.from, d.to), model: d.our_models.length > 1 ? undefined : d.our_models[0] ?? d.model }}>{decimal(a, "ours")}</To></td>
                <td>{decimal(a, "theirs")}</td><td className="warm">{decimal(a, "difference")}</td>
              </tr>
            ))}
          </tbody>
          <tfoot>{r.totals.map((a) => <tr key={a.capability}><th scope="row" colSpan={2}>All {noun(a.capability)} compared</th><td>{decimal(a, "ours")}</td><td>{decimal(a, "theirs")}</td><td>{decimal(a, "difference")}</td></tr>)}</tfoot>
        </table>
      </div>
    </>
  );
}

/** An amount that the node sends as decimal text. */
function decimal(a: Schemas["BillAmounts"], side: Side) {
  const units = BigInt(shift(a[side], decimalsOf(a.capability)).split(".")[0]!);
  return <data value={a[side]} title={a[side]}>{show(a.capability, units)}</data>;
}
