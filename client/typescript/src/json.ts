// Amounts are 64-bit integers, and a number is exact only up to 2^53: about $9 million in nano-dollars.

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

const encoder = new TextEncoder();

/** Returns the length of a text in UTF-8. */
export function byteLength(text: string): number {
  return /[^ -~]/.test(text) ? encoder.encode(text).length : text.length;
}

/** JSON.parse, with integers beyond Number.MAX_SAFE_INTEGER as bigint. */
export function parseJSON(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const mark = crypto.randomUUID(); // so that no string in the text passes for a number
  const marked = text.replace(stringOrNumber, (token) =>
    /^-?[1-9]\d*$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token,
  );
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

/** JSON.stringify, with bigint as an integer. It refuses a number that may have been rounded. */
export function stringifyJSON(value: unknown): string {
  let mark: string | undefined;
  const text = JSON.stringify(value, (name, v: unknown) => {
    if (typeof v === "number" && !(Math.abs(v) <= Number.MAX_SAFE_INTEGER)) {
      throw new RangeError(`${name} is ${v}: give a finite number, or a bigint beyond ${Number.MAX_SAFE_INTEGER}`);
    }
    return typeof v === "bigint" ? `${(mark ??= crypto.randomUUID())}${v}` : v;
  });
  return mark ? text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") : text;
}
