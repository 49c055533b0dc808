// A month's credits in money: what was sold, earned and is still deferred, against what the calls cost.
import { Button, Group, SegmentedControl, Switch, Text } from "@mantine/core";
import { useState } from "react";
import { tidy, To } from "../../address";
import { download, type Problem, type Schemas } from "../../api/client";
import { grantName } from "../../api/credits";
import { namesakes, withID } from "../../api/names";
import { moneyText } from "../../api/plans";
import { useAccount } from "../../api/queries";
import { Card } from "../../parts/Card";
import { Name } from "../../parts/Name";
import { Loading, Note } from "../../parts/Say";
import { useCursor } from "../../parts/usePaged";
import { useRevenue } from "./useRevenue";
import "../../parts/credits.css";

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
  revenue: "Revenue",
  cost: "Model cost",
  margin: "Margin",
  total_margin: "Margin",
} as const;
type Figure = keyof typeof titles;

const ofFeatures: Figure[] = ["earned", "cost", "margin"];
const ofGrants: Figure[] = ["revenue", "cost", "total_margin"];
const ofGrantsInDetail = (Object.keys(titles) as Figure[]).filter((figure) => figure !== "margin");

export function CreditRevenue({ month, entity }: { month: string; entity?: string }) {
  const { id: account } = useAccount();
  const [by, setBy] = useState("customer");
  const [problem, setProblem] = useState<Problem>();
  const cursor = useCursor("revenue");
  const [isDetailed, setDetailed] = useState(false);
  function group(to: string) {
    setBy(to);
    cursor.restart();
  }
  const { data, error } = useRevenue(month, entity, by, cursor.after);
  function save() {
    const path = `/v1/accounts/${encodeURIComponent(account)}/credit-revenue/export?${new URLSearchParams(tidy({ month, by, entity }))}`;
    void download(path, "text/csv", `${entity ?? account}-${month}-revenue-by-${by}.csv`).then(
      () => setProblem(undefined),
      setProblem,
    );
  }
  const tools = (
    <Group gap={8}>
      {by !== "feature" && (
        <Switch
          size="xs"
          label="All columns"
          checked={isDetailed}
          onChange={(e) => setDetailed(e.currentTarget.checked)}
        />
      )}
      <SegmentedControl size="xs" aria-label="Group revenue by" value={by} onChange={group} data={groupings} />
      <Button variant="default" onClick={save}>
        Export revenue
      </Button>
    </Group>
  );
  return (
    <Card title="Revenue and margin" note="Lowest margin first" tools={tools} wide>
      <Loading of={data} error={error ?? problem} rows={4} />
      {data?.rows === 0 && <Note>No credits were sold or used in this month.</Note>}
      {!!data?.rows && <RevenueTable report={data} isDetailed={isDetailed} />}
      {cursor.pager(data?.next)}
      {!!data?.rows &&
        warningsOf(data).map((warning) => (
          <Text key={warning} size="sm" mt={8}>
            {warning}
          </Text>
        ))}
      {data && <Method report={data} />}
    </Card>
  );
}

/** What makes this report's figures incomplete. */
function warningsOf(report: Report): string[] {
  const warnings = [...(report.warnings ?? [])];
  if (report.total.prices !== "known")
    warnings.push(
      "Some credits have no sale price. Calls that were paid for with those credits add to the cost, but not to the revenue.",
    );
  return warnings;
}

const methodOfGrants =
  "Revenue = earned + lapsed + open overage. Earned is the value of used credits, and lapsed is the value of credits that expired unused. Open overage is usage beyond a plan’s allowance in a billing period that has not ended yet.";
const methodOfFeatures =
  "Each call is listed under the feature named in its “feature” tag or metadata field. A call that names none is listed under the priced feature that it used. Overage counts as revenue only after the billing period ends.";

function Method({ report }: { report: Report }) {
  const notes = [report.by === "feature" ? methodOfFeatures : methodOfGrants, ...(report.notes ?? [])];
  if (report.rows > report.items.length)
    notes.push(`The total and the export include all ${report.rows.toLocaleString("en")} rows.`);
  return (
    <details className="revenue-method">
      <summary>How these figures are calculated</summary>
      {notes.map((note) => (
        <Text key={note} size="sm" mt={8}>
          {note}
        </Text>
      ))}
      <Text size="sm" mt={8}>
        Customers that have never had a plan or credits are left out. Their model cost is not in the total, so your real
        margin is lower than shown.{" "}
        <To page="customers" q={{ metric: "usd" }} underline="always">
          See each customer’s cost this month
        </To>
      </Text>
    </details>
  );
}

function figuresOf(report: Report, isDetailed: boolean): Figure[] {
  if (report.by === "feature") return ofFeatures;
  return isDetailed ? ofGrantsInDetail : ofGrants;
}

function RevenueTable({ report, isDetailed }: { report: Report; isDetailed: boolean }) {
  const figures = figuresOf(report, isDetailed);
  const { zone } = useAccount();
  function cell(row: Row, figure: Figure) {
    const value = row[figure];
    if (value === undefined) return <span className="note">Unknown</span>;
    const text = moneyText(value, report.currency);
    const isLoss = figure.endsWith("margin") && text.startsWith("−");
    return isLoss ? <strong>{text}</strong> : text;
  }
  const customerOf = (row: Row) => (report.by === "customer" ? row.id : row.customer);
  const named = report.items.filter((row) => row.id).map((row) => ({ id: customerOf(row) ?? row.id, name: row.name }));
  const twins = namesakes(named);
  function nameOf(row: Row) {
    const customer = customerOf(row);
    const own = row.name || row.customer || row.id;
    const name = row.id && twins.has(customer ?? row.id) ? withID(own, customer ?? row.id) : own;
    return customer ? (
      <To plain page="customers" q={{ customer }}>
        {name}
      </To>
    ) : (
      name
    );
  }
  const line = (row: Row) => (
    <tr key={`${row.customer}/${row.id}`}>
      <th scope="row">
        {nameOf(row)}
        {row.customer && (
          <span className="note"> {row.id ? row.reason || grantName(row.id, zone) : <Name id={row.customer} />}</span>
        )}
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
