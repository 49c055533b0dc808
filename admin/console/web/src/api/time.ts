// Time as the console speaks of it: in the account's zone, in which usage is summed, and by the 24-hour clock.

export const ranges = {
  hour: "Last hour", day: "Last 24 hours", today: "Today", yesterday: "Yesterday", week: "Last 7 days", month: "This month",
  last_month: "Last month", "30d": "Last 30 days", "90d": "Last 90 days",
} as const;
export type RangeName = keyof typeof ranges;
export type Bucket = "minute" | "hour" | "day" | "month";
export type Span = { name: string; from: Date; to?: Date; label: string; bucket: Bucket; cutsHours?: boolean };

const minute = 60_000, hour = 3_600_000;

type Parts = Record<"year" | "month" | "day" | "hour" | "minute" | "second", number>;
const formats = new Map<string, Intl.DateTimeFormat>();
function formatter(zone: string, options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat {
  const key = zone + JSON.stringify(options);
  let f = formats.get(key);
  if (!f) formats.set(key, (f = new Intl.DateTimeFormat("en-GB", { ...options, timeZone: zone })));
  return f;
}

function partsOf(at: Date, zone: string): Parts {
  const f = formatter(zone, { year: "numeric", month: "numeric", day: "numeric", hour: "numeric", minute: "numeric", second: "numeric", hourCycle: "h23" });
  return Object.fromEntries(f.formatToParts(at).map((p) => [p.type, Number(p.value)])) as Parts;
}

/** The moment at which a zone's clocks show what those of UTC show at wanted. */
function inZone(wanted: number, zone: string): number {
  let at = wanted;
  for (let i = 0; i < 2; i++) { // the second time around, the offset is that of the moment found
    const p = partsOf(new Date(at), zone);
    at += wanted - Date.UTC(p.year, p.month - 1, p.day, p.hour, p.minute, p.second);
  }
  return at;
}

/** The moment at which a day begins in a zone. Days and months beyond their ends roll over. */
function midnight(year: number, month: number, day: number, zone: string): Date {
  const at = inZone(Date.UTC(year, month - 1, day), zone);
  return new Date(partsOf(new Date(at), zone).hour === 23 ? at + hour : at); // where the clock skips midnight, the day begins at one
}

/** The moment of a day ("2026-12-01") and a time of day ("14:30") in a zone. */
export const momentOn = (day: string, time: string, zone: string) => new Date(inZone(Date.parse(`${day}T${time}Z`), zone));

/** What a range means now. A custom one is "2026-12-01..2026-12-14", the last day included, or what `between` returns. */
export function span(name: string, zone: string, now = new Date()): Span {
  return { name, ...spanOf(name, zone, now) };
}

function spanOf(name: string, zone: string, now: Date): Omit<Span, "name"> {
  const { year: y, month: m, day: d } = partsOf(now, zone);
  const day = (n: number) => midnight(y, m, d + n, zone);
  const wholeHour = now.getTime() - ((now.getTime() - day(0).getTime()) % hour); // of the zone, as the sums are
  const label = ranges[name as RangeName];
  switch (name) {
    case "hour": return { from: new Date((Math.floor(now.getTime() / minute) - 59) * minute), label, bucket: "minute" };
    case "day": return { from: new Date(wholeHour - 23 * hour), label, bucket: "hour" };
    case "today": return { from: day(0), label, bucket: "hour" };
    case "yesterday": return { from: day(-1), to: day(0), label, bucket: "hour" };
    case "week": return { from: day(-6), label, bucket: "day" };
    case "30d": return { from: day(-29), label, bucket: "day" };
    case "90d": return { from: day(-89), label, bucket: "day" };
    case "last_month": return { from: midnight(y, m - 1, 1, zone), to: midnight(y, m, 1, zone), label, bucket: "day" };
  }
  const [begin, end] = /^(.+Z)\.\.(.+Z)?$/.exec(name)?.slice(1).map((t) => (Date.parse(t) >= 0 ? new Date(t) : undefined)) ?? [];
  if (begin) {
    const hours = ((end ?? now).getTime() - begin.getTime()) / hour;
    const at = (t: Date) => `${shortDate(t, zone)}, ${hourMinute(t, zone)}`;
    return { from: begin, to: end, cutsHours: true, label: end ? `${at(begin)} – ${hours <= 1 ? hourMinute(end, zone) : at(end)}` : `Since ${at(begin)}`, bucket: hours <= 1 ? "minute" : hours <= 48 ? "hour" : hours <= 2400 ? "day" : "month" };
  }
  const custom = /^(\d{4})-(\d\d)-(\d\d)\.\.(\d{4})-(\d\d)-(\d\d)$/.exec(name)?.slice(1).map(Number) as [number, number, number, number, number, number] | undefined;
  if (!custom) return { from: midnight(y, m, 1, zone), label: ranges.month, bucket: "day" };
  const from = midnight(custom[0], custom[1], custom[2], zone);
  const to = midnight(custom[3], custom[4], custom[5] + 1, zone);
  const days = (to.getTime() - from.getTime()) / (24 * hour);
  const one = date(from, zone), last = date(new Date(to.getTime() - 1), zone);
  return { from, to, label: one === last ? one : `${one} – ${last}`, bucket: days <= 2 ? "hour" : days <= 100 ? "day" : "month" };
}

/** Names the range from one moment to another, or until now: "2026-12-24T10:00Z..2026-12-24T11:00Z". */
export const between = (from: Date | string, to?: Date | string) => [from, to].map((t) => (t ? new Date(t).toISOString().replace(/(:00)?\.000Z/, "Z") : "")).join("..");

/** The steps in which a span can be drawn. The node adds up minutes for 25 hours at most. */
export function bucketsFor(s: Span): Bucket[] {
  if (s.bucket === "minute") return ["minute"]; // it need not begin with an hour
  const hours = ((s.to?.getTime() ?? Date.now()) - s.from.getTime()) / hour;
  return (["minute", "hour", "day", "month"] as const).slice(hours <= 25 ? 0 : hours <= 2400 ? 1 : hours <= 2400 * 24 ? 2 : 3);
}

/** The start and the end of the bucket that contains a moment. */
export function bucketAt(at: Date, bucket: Bucket, zone: string): [Date, Date] {
  const p = partsOf(at, zone);
  if (bucket === "month") return [midnight(p.year, p.month, 1, zone), midnight(p.year, p.month + 1, 1, zone)];
  if (bucket === "day") return [midnight(p.year, p.month, p.day, zone), midnight(p.year, p.month, p.day + 1, zone)];
  const start = (Math.floor(at.getTime() / minute) - (bucket === "hour" ? p.minute : 0)) * minute;
  return [new Date(start), new Date(start + (bucket === "hour" ? hour : minute))];
}

/** The day of a moment, as an address names it. */
export function isoDay(at: Date | string, zone: string): string {
  if (!valid(at)) return "";
  const p = partsOf(new Date(at), zone);
  return `${p.year}-${String(p.month).padStart(2, "0")}-${String(p.day).padStart(2, "0")}`;
}

/** Whether a browser can show a moment. Its formatters throw at one that it cannot. */
const valid = (at: Date | string) => !Number.isNaN(new Date(at).getTime());
const noDate = "–";
const format = (at: Date | string, zone: string, options: Intl.DateTimeFormatOptions) => (valid(at) ? formatter(zone, options).format(new Date(at)) : noDate);

export const date = (at: Date | string, zone: string) => format(at, zone, { day: "numeric", month: "short", year: "numeric" });
export const shortDate = (at: Date | string, zone: string) => format(at, zone, { day: "numeric", month: "short" });
export const clock = (at: Date | string, zone: string) => format(at, zone, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
export const hourMinute = (at: Date | string, zone: string) => format(at, zone, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

/** "7 Jan, 00:00": when something ends. */
export const dayAndTime = (at: Date | string, zone: string) => `${shortDate(at, zone)}, ${hourMinute(at, zone)}`;

/** "today 14:02:11", "yesterday 09:10:00", "3 Dec 09:10:00": short where it can be. */
export function moment(at: Date | string, zone: string, now = new Date()): string {
  if (!valid(at)) return noDate;
  const day = isoDay(at, zone);
  if (day === isoDay(now, zone)) return clock(at, zone);
  const isNear = Math.abs(new Date(at).getTime() - now.getTime()) < 180 * 24 * hour; // in January, December needs no year
  return `${isNear ? shortDate(at, zone) : date(at, zone)}, ${clock(at, zone)}`;
}

const relative = new Intl.RelativeTimeFormat("en", { numeric: "auto" });
/** "in 3 days", "2 minutes ago". */
export function fromNow(at: Date | string, now = Date.now()): string {
  if (!valid(at)) return noDate;
  const seconds = Math.round((new Date(at).getTime() - now) / 1000);
  for (const [unit, size] of [["day", 86_400], ["hour", 3_600], ["minute", 60]] as const) {
    if (Math.abs(seconds) >= size * (unit === "day" ? 2 : 1)) return relative.format((unit === "hour" ? Math.round : Math.trunc)(seconds / size), unit);
  }
  return relative.format(seconds, "second");
}

const suffixes: Record<string, string> = { minute: "m", hour: "h", day: "d", week: "w", month: "mo", quarter: "q", year: "y" };

/** A period as commands take it: "month", or with a count "5h". */
export const periodOf = (cadence: string | { every: string; count?: number }) =>
  typeof cadence === "string" ? cadence : (cadence.count ?? 1) > 1 ? `${cadence.count}${suffixes[cadence.every]}` : cadence.every;

/** The reverse of periodOf. */
export function periodParts(period: string): { every: string; count?: number } {
  const [, count, suffix] = /^(\d+)([a-z]+)$/.exec(period) ?? [];
  const every = Object.keys(suffixes).find((unit) => suffixes[unit] === suffix);
  return every ? { every, count: Number(count) } : { every: period };
}

/** "2026-11" as a person says it. */
export const monthName = (id: string) => (valid(`${id}-15T00:00:00Z`) ? new Date(`${id}-15T00:00:00Z`).toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" }) : id);

/** The months that a person may mean: this one, and those before it. */
export function monthsUntil(now: string, n = 13): string[] {
  const [y, m] = now.split("-").map(Number) as [number, number];
  return Array.from({ length: n }, (_, i) => new Date(Date.UTC(y, m - 1 - i, 15)).toISOString().slice(0, 7));
}

/** When the day in a date field begins: null for an empty field, and undefined while its year is 0002, then 0020. */
export function startOfTyped(day: string, zone: string): string | null | undefined {
  if (!day) return null;
  return /^[2-9]\d{3}-/.test(day) ? momentOn(day, "00:00", zone).toISOString() : undefined;
}
