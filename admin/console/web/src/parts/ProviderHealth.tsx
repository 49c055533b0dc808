// How requests to a provider, an MCP server, a guardrail or a log export have gone in the last hour, as cells of its row.
import { Badge, Text } from "@mantine/core";
import type { Health } from "../api/providers";
import { useAccount } from "../api/queries";
import { dayAndTime, fromNow } from "../api/time";
import { count as counted } from "../api/words";

const statuses = { ok: { label: "Healthy", color: "teal" }, failing: { label: "Failing", color: "red" }, paused: { label: "Paused", color: "orange" }, stopped: { label: "Skipped", color: "red" } };

const count = new Intl.NumberFormat("en"), percent = new Intl.NumberFormat("en", { style: "percent", maximumSignificantDigits: 2 });

const duration = (ms: number) => (ms < 1000 ? `${ms}\u00a0ms` : `${(ms / 1000).toFixed(1)} s`);

export const healthHeads = (
  <>
    <th scope="col" className="text">Status</th><th scope="col">Requests</th><th scope="col">Errors</th><th scope="col">Latency p50 / p95</th>
  </>
);

type Shown = Omit<Health, "provider"> & { dropped?: number };

/** The same in one cell, for a table with little room. `unit` is what the service is sent, as a singular and a plural. */
export function HealthCell({ of: h, unit = ["request", "requests"] }: { of?: Shown; unit?: [string, string] }) {
  if (!h) return <td className="text dim">No {unit[1]}</td>;
  const errors = Number(h.errors);
  const numbers = [counted(Number(h.requests), ...unit), errors > 0 && counted(errors, "error"), h.latency_p50_ms > 0 && duration(Number(h.latency_p50_ms))];
  if (h.dropped) numbers.push(`${counted(Number(h.dropped), "record")} dropped`);
  return <td className="text"><Status of={h} /><Text size="xs" c="dimmed" mt={2}>{numbers.filter(Boolean).join(" · ")}</Text></td>;
}

/** Why gateways skip a provider, and until when. */
export const skipText = (stop: NonNullable<Health["stop"]>, zone: string) => `${stop.reason}${stop.until ? ` It resets on ${dayAndTime(stop.until, zone)}.` : ""}`;

function Status({ of: h }: { of: Shown }) {
  const { zone } = useAccount();
  return (
    <>
      <Badge size="sm" variant="light" color={statuses[h.status].color} miw="max-content">{statuses[h.status].label}</Badge>
      {h.stop && <Text size="xs" className="skip-reason" maw="14rem" mt={2}>{skipText(h.stop, zone)}</Text>}
      {h.paused_until && <Text span size="xs" c="dimmed"> tried last; back {fromNow(h.paused_until)}</Text>}
      {h.last_error && h.last_error_at && <Text size="xs" className="last-error" maw="22rem" mt={2} style={{ whiteSpace: "normal" }}>Last error, {fromNow(h.last_error_at)}: {h.last_error}</Text>}
    </>
  );
}

export function HealthCells({ of: h }: { of?: Shown }) {
  if (!h) return <><td className="text dim">No requests</td><td /><td /><td /></>;
  const requests = Number(h.requests), errors = Number(h.errors);
  return (
    <>
      <td className="text"><Status of={h} /></td>
      <td>{count.format(requests)}</td>
      <td>{errors ? `${count.format(errors)} (${percent.format(errors / requests)})` : "0"}</td>
      <td>{h.latency_p50_ms ? `${duration(Number(h.latency_p50_ms))} / ${duration(Number(h.latency_p95_ms))}` : ""}</td>
    </>
  );
}
