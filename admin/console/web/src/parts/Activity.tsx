// The cards of a person's history, the same on Home and on the page that an admin sees.
import { useMemo } from "react";
import { To } from "../address";
import type { Activity } from "../api/activity";
import { dollars, finePlaces } from "../api/amount";
import { useAccount } from "../api/queries";
import { codes, group, timesOf, useReason } from "../api/refusals";
import { fromNow, span } from "../api/time";
import { isEmpty, byModel, nameOfItem, toChart } from "../api/top";
import { count } from "../api/words";
import { Chart } from "../charts";
import { Amount } from "./Amount";
import { Card } from "./Card";
import { Note } from "./Say";

export function Spent({ name, usage, calls = 0 }: { name: string; usage: Record<string, number>; calls?: number }) {
  return <section className="tile" aria-label={name}><h2>{name}</h2><strong><Amount short capability="usd" value={usage.usd ?? 0} /></strong><span className="note">{count(Number(calls), "call")}</span></section>;
}

export function SpendByModel({ of: { last_30_days: top } }: { of: Activity }) {
  const { zone } = useAccount();
  const chart = useMemo(() => toChart(top, span("30d", zone), zone, "usd", byModel), [top, zone]);
  return (
    <Card title="Spend by model" note="last 30 days">
      {isEmpty(top.total) ? <Note>No calls in this period.</Note> : (
        <>
          <Chart label="Spend by model, last 30 days" height={180} times={chart.times} series={chart.series} format={dollars} />
          <ul className="legend">{top.items.map((item, i) => <li key={item.id ?? ""}><i style={{ background: chart.series[i]!.colour }} />{nameOfItem(item, "No model")}&nbsp;<Amount capability="usd" value={item.usage.usd ?? 0} /></li>)}</ul>
        </>
      )}
    </Card>
  );
}

export function RecentCalls({ of: { calls, member } }: { of: Activity }) {
  if (!calls.length) return null;
  return (
    <Card title="Recent calls" places={finePlaces} tools={<To page="ledger" q={{ member: member.email }} size="sm">All calls</To>}>
      <div className="table-scroll" tabIndex={0}><table aria-label="Recent calls">
        <thead><tr><th scope="col">Model</th><th scope="col" className="text">When</th><th scope="col" className="roomy">Tokens</th><th scope="col">Cost</th></tr></thead>
        <tbody>{calls.map((c) => (
          <tr key={c.event_id}>
            <th scope="row"><To plain page="ledger" q={{ event: c.event_id }}>{c.model || "No model"}</To> <small>{c.key_name}</small></th>
            <td className="text dim">{fromNow(c.at)}</td>
            <td className="roomy"><Amount capability="tokens" value={c.usage.tokens} /></td>
            <td><Amount capability="usd" value={c.usage.usd} /></td>
          </tr>
        ))}</tbody>
      </table></div>
    </Card>
  );
}

const refusalsOfActivity = 10; // as the node lists

export function RecentRefusals({ of: { refusals } }: { of: Activity }) {
  const refused = group(refusals, refusalsOfActivity);
  const reason = useReason(refused);
  if (!refused.length) return null;
  return (
    <Card title="Recent refusals">
      <ul className="decisions">
        {refused.map((r) => <li key={r.id}><To plain page="refusals" q={{ refusal: r.id }}><b>{timesOf(r)}</b><span>{codes[r.code] ?? r.code}<small>{[fromNow(r.at), reason(r)].filter(Boolean).join(" · ")}</small></span></To></li>)}
      </ul>
    </Card>
  );
}
