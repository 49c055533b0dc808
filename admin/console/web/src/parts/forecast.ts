import { creditTone, hasCredits, type Credits } from "../api/credits";
import { fromNow, hourMinute, isoDay, shortDate } from "../api/time";
import type { Balance } from "../api/queries";

type Forecast = { text: string; tone: "" | "warm" | "full" };

/** What becomes of a budget if its period goes on as it began. A budget that never resets has no period, and so no forecast. */
export function forecast(b: Pick<Balance, "limit" | "used" | "available" | "period_start" | "resets_at" | "refusing"> & Credits, zone: string, now = Date.now()): Forecast {
  const used = Number(b.used), limit = Number(b.limit);
  const end = b.resets_at ? new Date(b.resets_at).getTime() : Infinity;
  function day(at: number): string {
    if (at - now >= 86_400_000) return shortDate(new Date(at), zone);
    const isToday = isoDay(new Date(at), zone) === isoDay(new Date(now), zone);
    return `${isToday ? "" : "tomorrow "}${hourMinute(new Date(at), zone)}`;
  }
  if (hasCredits(b) && b.refusing && Number(b.credit_remaining) > 0) return { text: "too few credits", tone: "full" };
  if (hasCredits(b)) return { text: { full: "out of credits", warm: "low balance", "": "" }[creditTone(b)], tone: creditTone(b) };
  if (b.limit == null) return { text: "no limit", tone: "" };
  if (b.refusing) return { text: b.resets_at ? `exhausted until ${day(end)}` : "exhausted", tone: "full" };
  if (used >= limit) return { text: "over its limit", tone: "full" };
  if (!b.resets_at) return { text: "does not reset", tone: "" };
  const start = new Date(b.period_start).getTime();
  const elapsed = now - start;
  if (used <= 0 || elapsed < (end - start) / 50) return { text: `resets ${fromNow(b.resets_at, now)}`, tone: "" };
  const full = start + (elapsed * limit) / used;
  return full < end ? { text: `runs out ${day(full)}`, tone: "warm" } : { text: "on track", tone: "" };
}
