// Prices are decimal text, and stay text: a double would change their last digits.

/** Multiplies a plain decimal by a power of ten: ("0.0000025", 6) is "2.5". */
export function shift(decimal: string, power: number): string {
  const sign = decimal.startsWith("-") ? "-" : "";
  const [whole = "", fraction = ""] = decimal.slice(sign.length).split(".");
  const zeros = "0".repeat(Math.abs(power) + 1);
  const digits = zeros + whole + fraction + zeros, point = zeros.length + whole.length + power;
  return sign + `${digits.slice(0, point).replace(/^0+(?=\d)/, "")}.${digits.slice(point)}`.replace(/\.?0*$/, "");
}

/** The exact product of a plain decimal and quantity / 10^decimals. */
export function times(decimal: string, quantity: bigint, decimals: number): string {
  const [whole = "", fraction = ""] = decimal.split(".");
  return shift((quantity * BigInt(whole + fraction)).toString(), -decimals - fraction.length);
}

/** Reads "2.50", ".5" or "$3". A comma is refused, since it means a decimal point to some and thousands to others. */
export function parseDecimal(text: string): string | undefined {
  const digits = /^\$?(\d+\.?\d*|\.\d+)$/.exec(text.trim())?.[1];
  return digits && shift(digits, 0);
}

/** The decimals of a column of exact dollars: those of its longest amount. */
export function exactPlacesFor(column: (string | undefined)[]): number {
  const lengths = column.map((decimal) => decimal?.split(".")[1]?.length ?? 0);
  return Math.max(2, ...lengths);
}

/** Every digit, and at least so many decimals: "$2.50", "$0.075". */
export function money(decimal: string, places = 2): string {
  const [whole = "", fraction = ""] = decimal.replace("-", "").split(".");
  return `${decimal.startsWith("-") ? "−" : ""}$${BigInt(whole).toLocaleString("en")}.${fraction.padEnd(places, "0")}`;
}
