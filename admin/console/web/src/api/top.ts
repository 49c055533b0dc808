import { colourOfModel } from "../charts/colours";
import { palette, restColour } from "../theme";
import { toUnits, type Amount } from "./amount";
import { get, type Schemas } from "./client";
import { ownedName } from "./names";
import { bucketAt, hourMinute, isoDay, monthName, shortDate, type Bucket, type Span } from "./time";
import { count } from "./words";

export type Top = Schemas["Top"];
export type TopItem = Schemas["TopItem"];
type By = "entity" | "entity_type" | "key" | "member" | "spender" | "provider" | "model" | "tool" | `subject:${string}`;
export type TopQuery = { by: By; type?: string; capability?: string; limit?: number; entity?: string; model?: string; member?: string; subject?: string; series?: boolean; bucket?: Bucket; charted?: number; before?: Span };

/** Whether a sum has neither calls nor booked spend. */
export const isEmpty = (sum: Pick<TopItem, "events" | "usage">) => !Number(sum.events) && !Number(sum.usage.booked_usd ?? 0);

/** The most groups that a ranking has. A table sums any others in a row of their own. */
export const allGroups = 5_000;

/** The parameters of a ranking. A span of minutes asks for minutes even without a series, or the node would count whole hours. */
export const topQuery = (span: Span, q: TopQuery) => ({
  group_by: q.by, entity_type: q.type, capability: q.capability ?? "usd", limit: q.limit ?? 8, entity: q.entity, model: q.model, member: q.member, subject: q.subject,
  bucket: span.bucket === "minute" ? span.bucket : q.series ? (q.bucket ?? span.bucket) : ("none" as const), from: span.from.toISOString(), to: span.to?.toISOString(),
  exact: span.bucket === "minute" ? undefined : span.cutsHours,
  charted: q.charted, before_from: q.before?.from.toISOString(), before_to: q.before?.to?.toISOString(),
});

/** Who or what used most in a span. */
export const top = (account: string, span: Span, q: TopQuery) => get("/v1/accounts/{account}/usage/top", { account }, topQuery(span, q));

type Booked = Partial<Pick<TopItem, "booked_by" | "events">>;

/** Names a model's sum, with the vendors whose bills it has. */
export function withVendors(model: string | null | undefined, sum: Booked, none: string) {
  const vendors = sum.booked_by?.join(", ");
  if (!vendors) return model || none;
  if (Number(sum.events)) return `${model || none} (with ${vendors})`;
  return model ? `${model} (${vendors})` : vendors;
}

export const nameOfItem = (i: Pick<TopItem, "id" | "name" | "owner"> & Booked, none: string) => withVendors(ownedName(i) || i.id, i, none);

/** All that passes a ranking's filters, whether it is in a group or not. */
export const totalOf = (t: Top) => t.overall ?? t.total;

function remainderName(t: Top, none: string) {
  if (t.warning) return `${none}, or moved (Bursar cannot tell which, because the ledger lines are not available)`;
  return Number(t.remainder?.events) < 0 ? "Counted in two groups" : none;
}

/** Names the usage that is in no group, such as "No model". */
export const withoutGroup = (grouping: string) => `No ${grouping.toLowerCase()}`;

/** Rows for what the items of a ranking leave of its total: the groups that it does not list, and what is in none. */
export function remaindersOf(t: Top, none = "None"): TopItem[] {
  const rows: TopItem[] = [];
  if (t.remainder) rows.push({ ...t.remainder, name: remainderName(t, none) });
  if (t.groups > t.items.length) rows.unshift({ ...less(totalOf(t), [...t.items, ...rows]), name: count(t.groups - t.items.length, "other") });
  else if (!t.groups && !rows.length && !isEmpty(totalOf(t))) rows.push({ ...totalOf(t), name: none });
  return rows;
}

/** What some items leave of a total. */
export function less(total: TopItem, items: TopItem[]): TopItem {
  const left = (amount: (item: TopItem) => Amount | undefined) => items.reduce((sum, item) => sum - BigInt(amount(item) ?? 0), BigInt(amount(total) ?? 0)) as unknown as number; // as the API's large integers are
  const usage = Object.fromEntries(Object.keys(total.usage).map((id) => [id, left((item) => item.usage[id])]));
  return { id: null, name: "", usage, events: left((item) => item.events) };
}

/** How a chart names what is in no group, and colours a group. */
type Look = { none: string; colour: (item: TopItem, rank: number) => string };
export const byModel: Look = { none: "No model", colour: (item) => (item.id ? colourOfModel(item.id) : restColour) };
export const byRank: Look = { none: "None", colour: (_, rank) => palette[rank % palette.length]! };

/** The course of a ranking as a chart takes it, with every bucket of the span, empty ones too. */
export function toChart(t: Top, span: Span, zone: string, capability: string, { none, colour }: Look, bucket = span.bucket) {
  const buckets = fill(span, bucket, zone);
  const at = new Map(t.series.map((s) => [new Date(s.bucket).getTime(), s]));
  const units = (a: Amount | undefined) => toUnits(capability, a ?? 0);
  const charted = t.items.slice(0, t.series[0]?.amounts.length ?? 0);
  const series = charted.map((item, i) => ({
    name: nameOfItem(item, none),
    colour: colour(item, i),
    values: buckets.map((b) => units(at.get(b.getTime())?.amounts[i])),
  }));
  const outsideGroups = (s?: Top["series"][number]) => (s?.overall ? units(s.overall) - units(s.total) : 0);
  const rest = buckets.map((b) => units(at.get(b.getTime())?.rest) + outsideGroups(at.get(b.getTime())));
  const others = t.groups - charted.length;
  const nameless = t.items.find((item) => !item.id) ?? t.remainder ?? {};
  const restName = others <= 0 ? withVendors("", nameless, none) : t.remainder ? "All other" : count(others, "other");
  const unnamed = series.find((s) => s.name === restName); // both stand for usage without a name
  if (unnamed) unnamed.values = unnamed.values.map((v, i) => v + rest[i]!);
  else if (rest.some((v) => v > 0)) series.push({ name: restName, colour: restColour, values: rest });
  const label = (b: Date) => (bucket === "month" ? monthName(isoDay(b, zone).slice(0, 7)) : bucket === "day" ? shortDate(b, zone)
    : bucket === "hour" && buckets.length > 25 ? `${shortDate(b, zone)}, ${hourMinute(b, zone)}` : hourMinute(b, zone));
  return { buckets, times: buckets.map(label), series };
}

const maxBuckets = 2_500; // more than bucketsFor allows

/** Buckets without usage are not in the answer; a chart without them would bend time. */
function fill(span: Span, bucket: Bucket, zone: string): Date[] {
  const end = Math.min(span.to?.getTime() ?? Infinity, Date.now());
  const out: Date[] = [];
  for (let [at] = bucketAt(span.from, bucket, zone); at.getTime() < end && out.length < maxBuckets; [, at] = bucketAt(at, bucket, zone)) out.push(at);
  return out;
}

/** The grouping by priced feature, if some metric has such prices. */
export function featureGroupings(metrics: Schemas["Capability"][]): { value: string; label: string }[] {
  return metrics.some((c) => c.feature_rates) ? [{ value: "priced_feature", label: "Priced feature" }] : [];
}
