// What changed since the period before, and where the month is heading.
import type { Amount } from "./amount";
import { get } from "./client";
import { useAsk } from "./queries";
import { bucketAt, ranges, type Span } from "./time";
import type { TopQuery } from "./top";
import { count } from "./words";

const lengths = { minute: 60_000, hour: 3_600_000, day: 86_400_000 };

/** The span to compare with: as long, and at the same place of the month or the day. Its label follows "than". */
export function previous(s: Span, zone: string, now = Date.now()): Span {
  const start = s.from.getTime(), elapsed = Math.min(now, s.to?.getTime() ?? now) - start;
  const from = (at: Date, label: string): Span => ({ ...s, label, from: at, to: s.to && s.to.getTime() <= now ? s.from : new Date(Math.min(start, at.getTime() + elapsed)) });
  if (s.label === ranges.month || s.label === ranges.last_month) return from(bucketAt(new Date(start - 1), "month", zone)[0], s.to ? "the month before" : "the same time last month");
  const unit = s.bucket === "minute" ? "minute" : s.name !== "day" && bucketAt(s.from, "day", zone)[0].getTime() === start ? "day" : "hour";
  const n = Math.max(1, (s.to && s.to.getTime() <= now ? Math.round : Math.ceil)(elapsed / lengths[unit])); // a day may have 25 hours
  const at = unit === "day" ? bucketAt(new Date(start - (n - 0.5) * lengths.day), "day", zone)[0] : new Date(start - n * lengths[unit]);
  return from(at, n === 1 ? `the previous ${unit}` : `the previous ${count(n, unit)}`);
}

/** "+12%", "−3%", "new". */
export function changeText(now: Amount, before: Amount): string {
  if (!Number(before)) return Number(now) ? "new" : "0%";
  const percent = Math.round((Number(now) / Number(before) - 1) * 100);
  return `${percent > 0 ? "+" : percent < 0 ? "−" : ""}${Math.abs(percent).toLocaleString("en")}%`;
}

export function useForecast(query: Pick<TopQuery, "entity" | "model" | "capability">) {
  return useAsk(["forecast", query], (account) => get("/v1/accounts/{account}/usage/forecast", { account }, query), { refetchInterval: 60_000 });
}
