// Files for spreadsheets.
import { saveFile } from "./client";

/** A number is written as it is. */
export type Cell = string | { number: string } | undefined;

/** A text that a spreadsheet would run gets an apostrophe before it. */
function written(cell: Cell): string {
  if (typeof cell !== "string") return cell?.number ?? "";
  return `"${cell.replace(/^(\s*[=+\-@＝＋－＠]|[\t\r])/, "'$&").replaceAll('"', '""')}"`;
}

/** With a byte order mark, Excel reads the file as UTF-8. */
export function saveCSV(name: string, rows: Cell[][], { withMark = false } = {}) {
  const lines = rows.map((row) => `${row.map(written).join()}\n`);
  saveFile(name, new Blob(withMark ? ["\ufeff", ...lines] : lines, { type: "text/csv" }));
}

/** A file as a request carries it. */
export function base64(bytes: Uint8Array) {
  let binary = "";
  for (let i = 0; i < bytes.length; i += 8192) binary += String.fromCharCode(...bytes.subarray(i, i + 8192));
  return btoa(binary);
}

/** The forms of dates that a file may leave open. */
export const dateFormats = ["DD.MM.YYYY", "DD/MM/YYYY", "MM/DD/YYYY", "DD.MM.YY", "DD/MM/YY", "MM/DD/YY"];
