import { Button, Group, Menu } from "@mantine/core";
import { IconCalendar, IconChevronDown } from "@tabler/icons-react";
import { useCallback, useMemo, useState } from "react";
import { useAddress } from "../address";
import { useAccount } from "../api/queries";
import { between, bucketAt, isoDay, momentOn, ranges, span, type Bucket, type Span } from "../api/time";
import { Field } from "./controls";

/** The span of time in the address. It moves on with the clock, a step at a time. A list begins anew with each step. */
export function useSpan(standard = "month", step: "hour" | "minute" = "hour"): Span {
  const { query } = useAddress();
  const { zone } = useAccount();
  const name = query.range ?? standard;
  const tick = Math.floor(Date.now() / (step === "hour" ? 3_600_000 : 60_000));
  // eslint-disable-next-line react-hooks/exhaustive-deps
  return useMemo(() => span(name, zone), [name, zone, tick]);
}

/** A click on a bar opens it: a month shows its days, a day its hours, an hour its minutes, and a minute its calls. */
export function useZoom(starts: Date[] | undefined, bucket: Bucket) {
  const { query: { entity, model }, set, go } = useAddress();
  const { zone } = useAccount();
  return useCallback((i: number) => {
    if (!starts?.[i]) return;
    const [from, to] = bucketAt(starts[i], bucket, zone);
    if (bucket === "minute") go("ledger", { range: between(from, to), entity, model });
    else set({ bucket: undefined, range: bucket === "hour" ? between(from, to) : `${isoDay(from, zone)}..${isoDay(new Date(to.getTime() - 1), zone)}` });
  }, [starts, bucket, zone, entity, model, set, go]);
}

export function RangePicker({ standard = "month" }: { standard?: string }) {
  const { set } = useAddress();
  const { zone } = useAccount();
  const now = useSpan(standard);
  const [from, setFrom] = useState(() => isoDay(now.from, zone));
  const [to, setTo] = useState(() => isoDay(now.to ? new Date(now.to.getTime() - 1) : new Date(), zone));
  const [fromTime, setFromTime] = useState(""), [toTime, setToTime] = useState("");
  const byHours = from && to && (fromTime || toTime) ? [momentOn(from, fromTime || "00:00", zone), toTime ? momentOn(to, toTime, zone) : span(`${to}..${to}`, zone).to!] as const : undefined;
  const ordered = byHours ? byHours[0] < byHours[1] : from <= to;
  const choose = (range: string) => set({ range: range === standard ? undefined : range, line: undefined });
  return (
    <Menu position="bottom-end" width={284} shadow="md" withinPortal>
      <Menu.Target>
        <Button variant="default" leftSection={<IconCalendar size={15} />} rightSection={<IconChevronDown size={14} />} aria-label={`Time: ${now.label}`}>{now.label}</Button>
      </Menu.Target>
      <Menu.Dropdown>
        {Object.entries(ranges).map(([id, label]) => <Menu.Item key={id} onClick={() => choose(id)} fw={id === now.name ? 650 : undefined}>{label}</Menu.Item>)}
        <Menu.Divider />
        <form data-filter className="custom-range" onSubmit={(e) => { e.preventDefault(); if (ordered) choose(byHours ? between(...byHours) : `${from}..${to}`); }}>
          <Group gap={6} grow>
            <Field size="xs" type="date" label="From" value={from} max={to} onChange={setFrom} required />
            <Field size="xs" type="date" label="To" value={to} min={from} onChange={setTo} required />
          </Group>
          <Group gap={6} mt={6} grow>
            <Field size="xs" type="time" aria-label="Start time" value={fromTime} onChange={setFromTime} />
            <Field size="xs" type="time" aria-label="End time" value={toTime} error={!ordered} onChange={setToTime} />
          </Group>
          <Button type="submit" mt={8} fullWidth variant="light" disabled={!ordered}>{byHours ? "Show these hours" : "Show these days"}</Button>
          <div className="note">Times are optional, and in {zone}.</div>
        </form>
      </Menu.Dropdown>
    </Menu>
  );
}
