// A month's revenue and margin at a glance, and how the revenue compares with earlier months.
import { useCallback, useMemo } from "react";
import { useAddress } from "../../address";
import type { Schemas } from "../../api/client";
import { moneyText } from "../../api/plans";
import { monthName } from "../../api/time";
import { Chart } from "../../charts";
import { Card } from "../../parts/Card";
import { Failure } from "../../parts/Say";
import { palette } from "../../theme";
import { useEarlierRevenue, useRevenue } from "./useRevenue";

type Report = Schemas["CreditRevenue"];
type Props = { month: string; entity?: string };

const chartHeight = 180;

/** Six such names fit on a phone. */
const shortMonth = new Intl.DateTimeFormat("en", { month: "short", timeZone: "UTC" });

const tiles = [
  { figure: "revenue", title: "Revenue", note: "From credits used or expired, and overage" },
  { figure: "cost", title: "Model cost", note: "Of customers with a plan or credits" },
  { figure: "total_margin", title: "Margin", note: "Revenue less model cost" },
  { figure: "deferred", title: "Deferred", note: "Sold, and not used yet" },
] as const;

export function RevenueHeadline({ month, entity }: Props) {
  // The table below asks for the same report, and shows its error.
  const { data: report, error } = useRevenue(month, entity);
  if (error) return null;
  function text(figure: (typeof tiles)[number]["figure"]): string {
    if (!report) return "–";
    const value = report.total[figure];
    return value === undefined ? "Unknown" : moneyText(value, report.currency);
  }
  return (
    <div>
      <div className="tiles">
        {tiles.map(({ figure, title, note }) => (
          <section key={figure} className="tile" aria-label={title}>
            <h2>{title}</h2>
            <strong>{text(figure)}</strong>
            <span className="note">{note}</span>
          </section>
        ))}
      </div>
      <Card title="Revenue by month" wide>
        {report ? <RevenueChart report={report} entity={entity} /> : <div style={{ height: chartHeight }} />}
      </Card>
    </div>
  );
}

function RevenueChart({ report, entity }: { report: Report; entity?: string }) {
  const { set } = useAddress();
  const { month, currency } = report;
  const { revenue } = report.total;
  const { data: earlier, error } = useEarlierRevenue(month, entity);
  const chart = useMemo(() => {
    const months = [...(earlier ?? []), { month, revenue }];
    const format = (value: number) => moneyText(value, currency);
    const spoken = months.map(
      (m) => `${monthName(m.month)}: ${m.revenue === undefined ? "unknown" : format(m.revenue)}`,
    );
    return {
      label: `Revenue by month. ${spoken.join(", ")}`,
      times: months.map((m) => shortMonth.format(new Date(m.month))),
      series: [{ name: "Revenue", colour: palette[0]!, values: months.map((m) => m.revenue ?? 0) }],
      format,
    };
  }, [earlier, month, revenue, currency]);
  const openMonth = useCallback((i: number) => earlier?.[i] && set({ month: earlier[i].month }), [earlier, set]);
  if (error) return <Failure error={error} />;
  if (!earlier) return <div style={{ height: chartHeight }} />;
  return <Chart {...chart} height={chartHeight} onPick={openMonth} />;
}
