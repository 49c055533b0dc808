// The ledger as a spreadsheet.
import { readFileSync } from "node:fs";
import { emptyAccount } from "./company";
import { ask, chooseExport, expect, ingest, test } from "./console";

test("the calls are exported in dollars, with names, and text stays text", async ({ open }) => {
  const account = await emptyAccount("sheet");
  await ask(`/v1/accounts/${account}/entities`, "PUT", {
    entities: [{ id: "odd", type: "project", parent: "eng", name: '=SUM("é")' }],
  });
  const call = { account, model: "m" };
  await ingest({ ...call, id: "a", entities: ["odd"], usage: { usd: 7_317_620_350, input_tokens: 1200 } });
  await ingest({ ...call, id: "b", entities: ["search"], usage: { usd: 1 } });
  await ask(`/v1/accounts/${account}/adjustments`, "POST", { event_id: "b", kind: "void", reason: "a test" });
  const page = await open(`/${account}/ledger`);
  const saved = page.waitForEvent("download");
  await chooseExport(page, "CSV as shown, in dollars");
  const rows = readFileSync(await (await saved).path(), "utf8").split("\n");
  expect(rows[0]).toContain('"Cost (USD)"');
  const withoutTimeAndCredits = (row: string) => row.replace(/^"[\d :-]+",/, "").replace(/"[^"]+ credits"/, '""');
  expect(rows.slice(1).map(withoutTimeAndCredits)).toEqual([
    '"","Search","","m",,,-0.000000001,"","void","b"',
    '"","Search","","m",,,0.000000001,"","","b"',
    `"","'=SUM(""é"")","","m",1200,,7.31762035,"","","a"`,
    "",
  ]);
});
