// How amounts are shown. They are integers in the smallest unit of a capability, and stay so: bigint wherever they are added.

/** An amount as the client reads it: a bigint beyond 2^53. */
export type Amount = number | bigint;

const whole = new Intl.NumberFormat("en");
const short = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

/** The decimals of the built-in capabilities, and of those of this cluster once they are known. */
const units = new Map<string, { decimals: number; unit: string }>([["usd", { decimals: 9, unit: "USD" }]]);
export const learnUnits = (all: { id: string; decimals?: number; unit: string }[]) =>
  all.forEach((c) => units.set(c.id, { decimals: c.decimals ?? 0, unit: c.unit }));
export const decimalsOf = (capability: string) => units.get(capability)?.decimals ?? 0;

const builtinNames: Record<string, string> = {
  usd: "Dollars",
  booked_usd: "Booked dollars",
  booked_exempt_usd: "Exempt booked dollars",
};

/** What a person calls a capability. */
export const nameOf = (capability: string) =>
  builtinNames[capability] ?? capability.charAt(0).toUpperCase() + capability.slice(1).replaceAll("_", " ");

/** Every digit: 1500000000 usd → "1.5". */
export function exact(capability: string, amount: Amount): string {
  const decimals = decimalsOf(capability);
  const value = BigInt(amount);
  const abs = (value < 0n ? -value : value).toString().padStart(decimals + 1, "0");
  const fraction = decimals ? abs.slice(-decimals).replace(/0+$/, "") : "";
  const units = whole.format(BigInt(decimals ? abs.slice(0, -decimals) : abs));
  return `${value < 0n ? "−" : ""}${units}${fraction ? `.${fraction}` : ""}`;
}

/** The nearest whole number of steps, half away from zero. */
const stepsOf = (amount: bigint, step: bigint) => (amount + (amount < 0n ? -step : step) / 2n) / step;

/** Rounds to so many decimals, half away from zero. */
function rounded(amount: bigint, decimals: number, places: number): string {
  const abs = stepsOf(amount < 0n ? -amount : amount, 10n ** BigInt(decimals - places));
  const text = abs.toString().padStart(places + 1, "0");
  return `${amount < 0n ? "−" : ""}$${whole.format(BigInt(text.slice(0, -places)))}.${text.slice(-places)}`;
}

/** Dollars are in cents, unless `places` is given: "$1.50", "<$0.01", "1,234,567". */
export function show(capability: string, amount: Amount, places = 2): string {
  return capability === "usd" ? fixed(amount, places) : exact(capability, amount);
}

/** For a remainder in a column of cents. Half a cent rounds down, because the usage beside it rounds up. */
export function showRemaining(capability: string, amount: Amount): string {
  const roundsHalfDown = capability === "usd" && amount > 1;
  return show(capability, roundsHalfDown ? BigInt(amount) - 1n : amount);
}

/**
 * The fewest decimals, from `least` on, at which rounded dollars add up to their rounded sum, and the first does not
 * pass for the sum.
 */
export function placesOfSum(amounts: Amount[], least = 2): number {
  const parts = amounts.map(BigInt);
  const sum = parts.reduce((a, b) => a + b, 0n);
  for (let places = least; places < 9; places++) {
    const step = 10n ** BigInt(9 - places);
    const shownSum = stepsOf(sum, step);
    const addsUp = parts.reduce((steps, part) => steps + stepsOf(part, step), 0n) === shownSum;
    const firstReadsAsSum = parts[0] !== sum && stepsOf(parts[0]!, step) === shownSum;
    if (addsUp && !firstReadsAsSum) return places;
  }
  return 9;
}

type Usage = {
  capability: string;
  limit?: Amount | null;
  used?: Amount | null;
  reserved?: Amount | null;
  in_doubt?: Amount | null;
};

/** The decimals at which a budget's usage, reservations and remainder add up to its limit. */
export function placesOfBudget(b: Usage): number {
  const taken = [b.used, b.reserved, b.in_doubt].map((amount) => BigInt(amount ?? 0));
  const remaining = taken.reduce((rest, amount) => rest - amount, BigInt(b.limit ?? 0));
  return b.limit == null || remaining < 0n ? 2 : placesOfSum([...taken, remaining]);
}

/** A budget's usage, to stand beside its limit: "$0.027" of $0.030. */
export const showUsed = (b: Usage) => show(b.capability, b.used ?? 0, placesOfBudget(b));

/** A budget's limit, with the decimals of the usage beside it. */
export const showLimit = (b: Usage) => show(b.capability, b.limit ?? 0, placesOfBudget(b));

/** The decimals that give a single call's cost two significant digits, or cents. */
export const placesOfCall = (amount: Amount) => Math.min(9, Math.max(2, 11 - String(amount).replace("-", "").length));

/** "$1.50", "$0.05", "$0.0043". */
export const costOfCall = (amount: Amount) => fixed(amount, placesOfCall(amount)).replace(/(\.\d\d\d*?)0*$/, "$1");

/** The decimals of a column of single calls or of prices, where fractions of a cent matter. */
export const finePlaces = 4;

/** An amount that would round to nothing is "<$0.01". */
export function fixed(amount: Amount, places: number): string {
  const value = BigInt(amount);
  const step = 10n ** BigInt(9 - places);
  const vanishes = value !== 0n && 2n * (value < 0n ? -value : value) < step;
  return vanishes ? `${value < 0n ? "−" : ""}<${rounded(step, 9, places)}` : rounded(value, 9, places);
}

/** For figures at a glance: "$12,345", "26.4M". */
export function brief(capability: string, amount: Amount): string {
  if (capability !== "usd") return decimalsOf(capability) || BigInt(amount) < 100_000n ? exact(capability, amount) : short.format(amount);
  return BigInt(amount) >= 100_000_000_000_000n ? rounded(BigInt(amount), 9, 2).slice(0, -3) : show(capability, amount);
}

/** For charts only, which draw doubles. */
export const toUnits = (capability: string, amount: Amount) => Number(amount) / 10 ** decimalsOf(capability);

/** Dollars on a chart. An axis may have steps such as $0.015, and has no need of ".00". */
export const dollars = (v: number) => costOfCall(BigInt(Math.round(v * 1e9))).replace(/\.00$/, "");

/** The smallest step that an axis may have, so that `format` gives each of its ticks another label. */
export function finestStep(format: (value: number) => string): number {
  const steps = Array.from({ length: 10 }, (_, i) => Number(`1e${i - 9}`));
  return steps.find((step) => new Set([0, 1, 2, 3].map((i) => format(i * step))).size === 4) ?? 1;
}

/** What a person types, in whole units: "250", "1,200.50". Undefined: not an amount of this capability. A comma only groups thousands, so "7,50" is not 750. */
export function parseAmount(capability: string, text: string): bigint | undefined {
  const decimals = decimalsOf(capability);
  const match = /^\$?(\d+|[1-9]\d{0,2}(?:,\d{3})+)(?:\.(\d+))?$/.exec(text.replace(/[_\s]/g, ""));
  if (!match || (match[2]?.length ?? 0) > decimals) return undefined;
  const value = BigInt(match[1]!.replaceAll(",", "") + (match[2] ?? "").padEnd(decimals, "0"));
  return value <= 10n ** 18n ? value : undefined;
}

/** As a field is filled with it: no separators. */
export const typed = (capability: string, amount: Amount) => exact(capability, amount).replace(/,/g, "");

/** JSON.stringify for bodies with amounts, which may be bigint: every digit is sent. */
export function toJSON(body: unknown): string {
  const raw = (JSON as unknown as { rawJSON(s: string): unknown }).rawJSON;
  return JSON.stringify(body, (_, v) => (typeof v !== "bigint" ? v : v <= Number.MAX_SAFE_INTEGER ? Number(v) : raw(v.toString())));
}

/** To a number that people say: three digits at most. */
export function roundUp(capability: string, amount: bigint): bigint {
  const unit = 10n ** BigInt(decimalsOf(capability));
  const digits = (amount / unit).toString().length;
  const step = digits > 2 ? unit * 10n ** BigInt(digits - 2) : unit;
  return ((amount + step - 1n) / step) * step;
}
