// A month's credits in money: what was sold, earned and is still deferred, against what the calls cost.
import { Button, Group, SegmentedControl, Text } from "@mantine/core";
import { useState } from "react";
import { download, get, type Problem, type Schemas } from "../api/client";
import { useAccount, useAsk } from "../api/queries";
import { Card } from "./Card";
import { Loading } from "./Say";

type Report = Schemas["CreditRevenue"];
type Row = Schemas["RevenueRow"];

const groupings = [
  { value: "customer", label: "Customer" },
  { value: "plan", label: "Plan" },
  { value: "grant", label: "Grant" },
  { value: "feature", label: "Feature" },
];

const titles = {
  opening: "Opening",
  sold: "Sold",
  earned: "Earned",
  lapsed: "Lapsed",
  taken_back: "Taken back",
  deferred: "Deferred",
  open_overage: "Open overage",
  cost: "Model cost",
  margin: "Margin",
  total_margin: "Total margin",
} as const;
type Figure = keyof typeof titles;

const ofFeatures: Figure[] = ["earned", "cost", "margin"];
const ofGrants = (Object.keys(titles) as Figure[]).filter((figure) => figure !== "margin");

const shownRows = 20;

export function CreditRevenue({ month }: { month: string }) {
  const { id: account } = useAccount();
  const [by, setBy] = useState("customer");
  const [problem, setProblem] = useState<Problem>();
  const query = { month, by, limit: shownRows };
  // It reads every customer, so it does not refresh by itself.
  const { data, error } = useAsk(
    ["credit revenue", month, by],
    () => get("/v1/accounts/{account}/credit-revenue", { account }, query),
    { refetchInterval: false, placeholderData: undefined },
  );
  function save() {
    const path = `/v1/accounts/${encodeURIComponent(account)}/credit-revenue/export?${new URLSearchParams({ month, by })}`;
    void download(path, "text/csv", `${account}-${month}-revenue-by-${by}.csv`).then(
      () => setProblem(undefined),
      setProblem,
    );
  }
  const tools = (
    <Group gap={8}>
      <SegmentedControl size="xs" aria-label="Group revenue by" value={by} onChange={setBy} data={groupings} />
      <Button variant="default" onClick={save}>
        Export revenue
      </Button>
    </Group>
  );
  return (
    <Card title="Revenue and margin" note="Lowest margin first" tools={tools} wide>
      <Loading of={data} error={error ?? problem} rows={4} />
      {data && <RevenueTable report={data} />}
      {data &&
        notesOf(data).map((note) => (
          <Text key={note} size="xs" c="dimmed" mt={8}>
            {note}
          </Text>
        ))}
    </Card>
  );
}

function notesOf(report: Report): string[] {
  const notes = [...(report.warnings ?? []), ...(report.notes ?? [])];
  const isOfFeatures = report.by === "feature";
  if (!isOfFeatures)
    notes.push(
      "Total margin is earned, lapsed and open overage, less model cost. Unused credits lapse at their period's end.",
    );
  if (report.next) notes.push(`The total and the export have all ${report.rows.toLocaleString("en")} rows.`);
  if (report.total.prices !== "known") notes.push("Credits without a price add cost but no revenue.");
  if (isOfFeatures)
    notes.push("A call's feature is its tag or metadata of that name. It earns overage when that period ends.");
  return notes;
}

function RevenueTable({ report }: { report: Report }) {
  const figures = report.by === "feature" ? ofFeatures : ofGrants;
  const money = new Intl.NumberFormat("en", { style: "currency", currency: report.currency });
  function cell(row: Row, figure: Figure) {
    const value = row[figure];
    if (value === undefined) return <span className="note">Unknown</span>;
    const text = money.format(value).replace("-", "−");
    const isLoss = figure.endsWith("margin") && value < 0;
    return isLoss ? <strong>{text}</strong> : text;
  }
  const line = (row: Row) => (
    <tr key={`${row.customer}/${row.id}`}>
      <th scope="row">
        {row.name || row.customer || row.id}
        {row.customer && <span className="note"> {row.id || row.customer}</span>}
        {row.prices === "partly_unknown" && <span className="note"> some prices unknown</span>}
      </th>
      {figures.map((figure) => (
        <td key={figure}>{cell(row, figure)}</td>
      ))}
    </tr>
  );
  return (
    <div className="table-scroll" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <th>{groupings.find((g) => g.value === report.by)?.label}</th>
            {figures.map((figure) => (
              <th key={figure}>{titles[figure]}</th>
            ))}
          </tr>
        </thead>
        <tbody>{report.items.map(line)}</tbody>
        <tfoot>{line(report.total)}</tfoot>
      </table>
    </div>
  );
}
