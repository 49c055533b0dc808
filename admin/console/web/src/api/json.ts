// Amounts are 64-bit integers on the wire, and a double is exact only to 2^53: $9,007,199.25 in nano-dollars.

type Context = { source?: string };

/** A text without the characters that would reverse the words after it. */
const withoutOverrides = (text: string) => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, "");

/** Fields that pages put into sentences. Ids and subjects stay exact, because requests repeat them. */
const worded = /(^|_)(name|reason|detail|message|title)$/;

/** JSON.parse, with integers beyond 2^53 as bigint, and with names that keep their direction to themselves. */
export function parseExact(text: string): unknown {
  if (text === "") return undefined;
  const read = (key: string, value: unknown, context?: Context) => {
    if (typeof value === "string") return worded.test(key) ? withoutOverrides(value) : value;
    const isLarge = typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? "");
    return isLarge ? BigInt(context!.source!) : value;
  };
  return JSON.parse(text, read as (key: string, value: unknown) => unknown);
}
