// The ledger as its page shows it, for a spreadsheet: in dollars, in the account's time zone, and with names.
import { typed, type Amount } from "./amount";
import { openFile } from "./client";
import { saveCSV, type Cell } from "./csv";
import { parseExact } from "./json";
import { amountOf, flagsOf } from "./lines";
import { loadName } from "./names";
import { namedLine } from "./pseudonyms";
import { whoOf, type Line } from "./queries";
import { clock, isoDay } from "./time";

const ownColumns = ["usd", "input_tokens", "output_tokens"];

/** Yields the lines of an NDJSON export as they arrive, so that only their rows stay in memory. */
async function* linesOf(path: string): AsyncGenerator<Line[]> {
  const response = await openFile(path, "application/x-ndjson");
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    const texts = (rest + piece.value).split("\n");
    rest = texts.pop()!;
    yield texts.map((text) => namedLine(parseExact(text) as Line));
  }
}

function amountCell(capability: string, amount: Amount | undefined): Cell {
  return amount === undefined ? undefined : { number: typed(capability, amount).replace("−", "-") };
}

/** What a line counts besides dollars and tokens, such as "3 images". */
function otherUsage(line: Line): string {
  const isShown = (capability: string) => ownColumns.includes(capability) || /tokens$|^requests$/.test(capability);
  const others = Object.entries(line.usage).filter(([capability]) => !isShown(capability));
  return others.map(([capability, amount]) => `${typed(capability, amount)} ${capability}`).join(", ");
}

/** With a model, a call of several parts has that model's share. */
export async function saveCalls(account: string, path: string, zone: string, model?: string) {
  const names = new Map<string, string>();
  const name = (id: string | null | undefined) => (id ? (names.get(id) ?? id) : "");
  const heads = [
    `Time (${zone})`,
    "Member",
    "Charged to",
    "Key",
    "Model",
    "Input tokens",
    "Output tokens",
    "Cost (USD)",
  ];
  const rows: Cell[][] = [[...heads, "Other usage", "Notes", "Event ID"]];
  for await (const lines of linesOf(path)) {
    const ids = new Set(lines.flatMap((line) => [line.member, line.key, ...whoOf(line)]));
    const unnamed = [...ids].filter((id): id is string => !!id && !names.has(id));
    await Promise.all(unnamed.map(async (id) => names.set(id, (await loadName(account, id))?.name ?? id)));
    for (const line of lines) {
      const amount = (capability: string) => amountCell(capability, amountOf(line, capability, model));
      const models = new Set([line.model, ...(line.parts ?? []).map((part) => part.model)]);
      rows.push([
        `${isoDay(line.at, zone)} ${clock(line.at, zone)}`,
        name(line.member),
        whoOf(line).map(name).join(", "),
        name(line.key),
        [...models].filter(Boolean).join(" + "),
        amount("input_tokens"),
        amount("output_tokens"),
        amount("usd"),
        otherUsage(line),
        flagsOf(line)
          .map((flag) => flag.text)
          .join(", "),
        line.event_id,
      ]);
    }
  }
  saveCSV(`${account}-calls.csv`, rows, { withMark: true });
}
