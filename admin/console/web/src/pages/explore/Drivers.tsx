// Why spend changed: a bar for each driver, to the right for a rise.
import { fixed, show } from "../../api/amount";
import { get } from "../../api/client";
import { previous } from "../../api/compare";
import { reasonOf } from "../../api/insight";
import { useAccount, useAsk } from "../../api/queries";
import type { Span } from "../../api/time";
import { Card } from "../../parts/Card";

const halfCent = 5_000_000;

type Props = { span: Span; filter: { entity?: string; member?: string; model?: string } };

export function Drivers({ span, filter }: Props) {
  const { zone } = useAccount();
  const { data } = useAsk(["change", filter, span.name, span.from], (account) => {
    const base = previous(span, zone);
    const query = {
      ...filter,
      from: span.from.toISOString(),
      to: span.to?.toISOString(),
      base_from: base.from.toISOString(),
      base_to: base.to?.toISOString(),
    };
    return get("/v1/accounts/{account}/usage/change", { account }, query);
  });
  const drivers = (data?.drivers ?? []).filter((d) => Math.abs(Number(d.usd)) >= halfCent);
  if (!data?.base_usd || !drivers.length) return null;
  drivers.sort((a, b) => Number(b.usd) - Number(a.usd));
  const lowest = Math.min(0, Number(drivers.at(-1)!.usd));
  const width = Math.max(0, Number(drivers[0]!.usd)) - lowest;
  const bar = (usd: number) => ({
    marginLeft: `${(100 * (Math.min(usd, 0) - lowest)) / width}%`,
    width: `${(100 * Math.abs(usd)) / width}%`,
    background: usd > 0 ? "var(--warm)" : "var(--used)",
  });
  return (
    <Card title="Why spend changed" note={`${show("usd", data.base_usd)} → ${show("usd", data.usd)}`}>
      <ol className="drivers">
        {drivers.map((d) => (
          <li key={d.id}>
            <span>{reasonOf(d.id, d.usd < 0)}</span>
            <i style={bar(Number(d.usd))} />
            <data value={String(d.usd)}>
              {d.usd > 0 && "+"}
              {fixed(d.usd, 2)}
            </data>
          </li>
        ))}
      </ol>
    </Card>
  );
}
