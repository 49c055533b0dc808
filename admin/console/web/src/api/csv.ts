// Files for spreadsheets.
import { saveFile } from "./client";

/** A number is written as it is. */
export type Cell = string | { number: string } | undefined;

/** A text that a spreadsheet would run gets an apostrophe before it. */
function written(cell: Cell): string {
  if (typeof cell !== "string") return cell?.number ?? "";
  return `"${cell.replace(/^(\s*[=+\-@＝＋－＠]|[\t\r])/, "'$&").replaceAll('"', '""')}"`;
}

export function saveCSV(name: string, rows: Cell[][]) {
  const lines = rows.map((row) => `${row.map(written).join()}\n`);
  saveFile(name, new Blob(lines, { type: "text/csv" }));
}
