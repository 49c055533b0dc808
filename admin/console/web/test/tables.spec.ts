// Tables have all their rows, and those add up to the ledger's total.
import type { Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { dollars, emptyAccount, join, unique } from "./company";
import { ask, day, expect, ingest, test, url, watch } from "./console";

const total = (page: Page) =>
  page
    .getByRole("row", { name: /^Total/ })
    .locator("data")
    .first();

async function exported(page: Page): Promise<string[][]> {
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export CSV" }).click();
  const lines = readFileSync(await (await saved).path(), "utf8")
    .trim()
    .split("\n");
  return lines.map((line) => line.split(","));
}

test("Explore lists, adds up and exports more than fifty spenders", async ({ open }) => {
  const [from, to] = [day(-15).toISOString(), day(-1).toISOString()];
  const ledger = (await ask(`/v1/accounts/acme/usage/top?group_by=spender&from=${from}&to=${to}`)) as {
    groups: number;
    total: { usage: { usd: number }; events: number };
  };
  expect(ledger.groups).toBeGreaterThan(50);
  const page = await open(`/acme/explore?by=spender&range=${from}..${to}`);
  await expect(page.getByText(`${ledger.groups} groups`, { exact: true })).toBeVisible();
  await expect(total(page)).toHaveAttribute("value", String(ledger.total.usage.usd));
  const [header, ...rows] = await exported(page);
  expect(header).toEqual(["spender", "name", "usd", "calls", "period", "from", "to"]);
  expect(rows.reduce((sum, row) => sum + Number(row.at(-4)), 0)).toBe(ledger.total.events);

  await page.getByLabel("Find a group").fill("payments-code");
  await expect(page.getByText(`1 of ${ledger.groups} groups`)).toBeVisible();
  await expect(page).toHaveURL(/search=payments-code/);
});

test("Teams sets budgets against spend, and has a row for what is outside them", async ({ open }) => {
  const account = await emptyAccount("board");
  const team = (id: string, name: string) => ({ id, name, type: "team", parent: "search" });
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [team("web", "=Web"), team("ops", "Ops")] });
  const budget = { entity: "web", capability: "usd", limit: dollars(10), cadence: "month", enforcement: "soft" };
  await ask(`/v1/accounts/${account}/assignments`, "PUT", { assignments: [budget] });
  for (const [entity, usd] of Object.entries({ web: 12, ops: 3, eng: 5 })) {
    await ingest({ id: entity, account, entities: [entity], usage: { usd: dollars(usd) } });
  }
  const page = await open(`/${account}/teams?sort=month`);
  await expect(page.getByRole("row", { name: /^Total/ })).toContainText("$10.00$20.00");
  const names = page.getByRole("grid", { name: "Teams" }).getByRole("rowgroup").getByRole("row");
  await expect(names).toHaveText([/^=Web/, /^Ops/, /^Outside teams.*\$5\.00/]);
  expect((await exported(page)).map((row) => row[0])).toEqual(['"Team"', `"'=Web"`, '"Ops"', '"Outside teams"']);

  await page.getByRole("combobox", { name: "Pace" }).click();
  await page.getByRole("option", { name: "Heading over budget" }).click();
  await expect(names).toHaveText([/^=Web/]);
});

test("a member finds what a session has cost, and sees nobody else's", async ({ page }) => {
  const faults = await watch(page);
  const account = await emptyAccount("sessions");
  const email = `${unique("ada")}@acme.test`;
  await join(page, account, email, { role: "member", entity: "search" });
  const calls = [
    [email, "mine", 3],
    [email, "mine", 4],
    ["other@acme.test", "theirs", 50],
  ] as const;
  for (const [i, [member, session, usd]] of calls.entries()) {
    await ingest({
      id: `e${i}`,
      account,
      entities: ["search"],
      member,
      subjects: { session },
      usage: { usd: dollars(usd) },
    });
  }
  await page.goto(`${url}/console/#/${account}/explore?by=subject:session`);
  await expect(total(page)).toHaveAttribute("value", String(dollars(7)));
  await page.getByRole("link", { name: "mine", exact: true }).click();
  await expect(page.getByRole("grid", { name: "Calls" })).toHaveAttribute("aria-rowcount", "4");
  await page.getByRole("row", { name: "$4.00" }).click();
  await expect(page.getByRole("complementary")).toContainText("mine");
  expect(faults).toEqual([]);
});
