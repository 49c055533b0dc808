// A budget's use over its period, with its limit and the thresholds at which people are told: when each was passed is on the line.
import { Button, Group, TagsInput } from "@mantine/core";
import { useMemo, useState } from "react";
import { dollars, show, toUnits } from "../api/amount";
import { get } from "../api/client";
import { editBudget } from "../api/edit";
import { useMay } from "../api/me";
import { useName } from "../api/names";
import { useAccount, useAsk, useChange, type Balance } from "../api/queries";
import { bucketAt, hourMinute, shortDate } from "../api/time";
import { hasCredits, isVendors } from "../api/credits";
import { top } from "../api/top";
import { Chart } from "../charts";
import { Bar } from "./Bar";
import { SameBudget } from "./SameBudget";
import { Failure, Note, Waiting } from "./Say";

const day = 86_400_000;

export function Curve({ budget: b }: { budget: Balance }) {
  const { zone } = useAccount();
  const name = useName(b.entity);
  const terms = useAsk(["assignment", b.assignment], (account) => get("/v1/accounts/{account}/assignments/{id}", { account, id: b.assignment }));
  const start = b.resets_at ? b.period_start : terms.data?.created_at; // the period of a lifetime budget starts in 1970
  const from = b.resets_at ? new Date(b.period_start) : bucketAt(new Date(start ?? 0), "day", zone)[0];
  const drawable = useMay("ledger:read", b.entity) && !b.subject && !b.models?.length && !hasCredits(b); // the entity's sums are those of the budget
  const bucket = Date.now() - from.getTime() > 4 * day ? "day" : "hour";
  const course = useAsk(["curve", b.assignment, start], (a) => top(a, { name: "", label: "", bucket, from }, { by: "model", capability: b.capability, entity: b.entity, series: true, bucket, limit: 1 }), { enabled: drawable && !!start });
  const thresholds = terms.data?.alert_thresholds;
  const drawn = useMemo(() => {
    const series = course.data?.series ?? [];
    const all = series.reduce((sum, s) => sum + BigInt(s.total), 0n);
    let sum = BigInt(b.used) - all; // a budget counts from when it was made, so the curve is drawn back from what is used now
    const at = (when: Date | string) => (bucket === "day" ? shortDate(when, zone) : hourMinute(when, zone));
    const values = [sum, ...series.map((s) => (sum += BigInt(s.total)))].map((n) => toUnits(b.capability, n > 0n ? n : 0n));
    const times = ["", ...series.map((s) => at(s.bucket))];
    const limit = b.limit == null ? undefined : toUnits(b.capability, b.limit);
    const passed = (v: number) => { const i = values.findIndex((x) => x >= v); return i < 1 ? "" : `, ${times[i]}`; };
    const marks = limit === undefined ? [] : [
      ...(thresholds ?? []).filter((t) => t < 100).map((t) => ({ name: `${t} %${passed((limit * t) / 100)}`, value: (limit * t) / 100, colour: "#E69F00" })),
      { name: `limit ${show(b.capability, b.limit!)}${passed(limit)}`, value: limit, colour: "#D55E00" },
    ];
    return { times, marks, series: [{ name: "Used", colour: "#4c6ef5", values }] };
  }, [course.data, b.used, b.limit, b.capability, bucket, zone, thresholds]);
  const format = useMemo(() => (v: number) => (b.capability === "usd" ? dollars(v) : v.toLocaleString("en", { notation: "compact" })), [b.capability]);
  return (
    <div>
      <Failure error={course.error ?? terms.error} />
      {!drawable ? <Bar budget={b} big /> : course.data ? <Chart kind="line" label={`What ${name} has used since ${shortDate(from, zone)}, with its thresholds`} height={190} times={drawn.times} series={drawn.series} marks={drawn.marks} format={format} /> : <Waiting rows={6} />}
      {thresholds && <Thresholds key={thresholds.join()} budget={b} now={thresholds.map(String)} />}
    </div>
  );
}

function Thresholds({ budget: b, now }: { budget: Balance; now: string[] }) {
  const may = useMay("assignment:write", b.entity) && !isVendors(b);
  const [text, setText] = useState(now);
  const wrong = text.some((t) => !/^\d+$/.test(t) || Number(t) < 1);
  const change = { alert_thresholds: text.map(Number).sort((x, y) => x - y) };
  const save = useChange((_: void, account) => editBudget(account, b.assignment, change));
  if (!may || b.default || b.policy) return <Note>{now.length ? `Alerts at ${now.join("%, ")}%.` : "No alert thresholds."}</Note>;
  return (
    <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
      <Group gap={8} align="end" mt={8}><TagsInput size="xs" flex={1} label="Alert thresholds (%)" value={text} onChange={setText} error={wrong ? "Enter whole numbers, such as 80." : undefined} /><Button type="submit" variant="light" loading={save.isPending} disabled={wrong || text.join() === now.join()}>Save</Button></Group>
      <Failure error={save.error} />
      {!wrong && text.join() !== now.join() && <SameBudget id={b.assignment} change={change} />}
    </form>
  );
}
