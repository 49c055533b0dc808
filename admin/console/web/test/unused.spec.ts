// What an account does not use is out of sight, and can still be found.
import type { Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { dollars, emptyAccount } from "./company";
import { ask, chooseAction, chooseExport, expect, ingest, test } from "./console";

async function search(page: Page, text: string, found: string) {
  await page.keyboard.press("Control+k");
  await page.getByRole("textbox", { name: "Search", exact: true }).fill(text);
  await page.getByRole("dialog").getByRole("button", { name: found }).click();
}

test("a statement without a markup has one column of amounts, and is exported as it is shown", async ({ open }) => {
  const account = await emptyAccount("table");
  const team = { id: "crawl", type: "team", parent: "search", name: "=1+1" };
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [team] });
  for (const model of ["gpt-4o", "o3"]) {
    await ingest({ account, id: model, model, entities: ["crawl"], usage: { usd: dollars(600.25) } });
  }
  const page = await open(`/${account}/statements`);
  await page.getByRole("combobox", { name: "Groups" }).click();
  await page.getByRole("option", { name: "By team" }).click();
  const rows = page.getByRole("table", { name: "Subtotals" }).getByRole("row");
  await expect(rows).toHaveText(["By teamUSD", "=1+1$1,200.50", "Total$1,200.50"]);
  const saved = page.waitForEvent("download");
  await chooseExport(page, "Table as shown (CSV)");
  expect(readFileSync(await (await saved).path(), "utf8")).toBe(`"By team","USD"\n"'=1+1",1200.5\n`);
});

test("a task that is done leaves Overview, and the search finds it and plans", async ({ open }) => {
  const account = await emptyAccount("done");
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "web", type: "team" }] });
  const page = await open(`/${account}/overview`);
  const tasks = page.getByRole("group", { name: "Tasks" }).getByRole("button");
  await expect(tasks).toHaveText(["Let leads approve", "Give everybody a coding agent"]);
  await search(page, "add a team", "Add a team");
  await page.getByRole("dialog", { name: "Add a team" }).getByRole("button", { name: "Cancel" }).click();
  await search(page, "plan", "New plan");
  await expect(page.getByRole("textbox", { name: "Allowance" })).toBeVisible();
});

test("Alerts reads past routine events, and lists them on request", async ({ open, page }) => {
  const account = await emptyAccount("routine");
  const alert = (seq: number, event: string) => ({ seq, event, entity: "search", at: new Date() });
  const pages: Record<string, unknown> = {
    first: { items: [alert(4, "key.created")], next: "4" },
    4: { items: [alert(3, "key.exposed")], next: "3" },
    3: { items: [alert(2, "member.invited")], next: "2" },
    2: { items: [alert(1, "member.locked")] },
  };
  await page.route("**/alerts?*", (route) => {
    const after = new URL(route.request().url()).searchParams.get("after");
    return route.fulfill({ json: pages[after ?? "first"] });
  });
  await open(`/${account}/alerts`);
  const rows = page.locator("#main .row[data-index]");
  await expect(rows).toHaveText([/exposed/, /locked out/]);
  await page.getByRole("combobox", { name: "Event" }).click();
  await page.getByRole("option", { name: "All events" }).click();
  await expect(rows).toHaveCount(4);
});

test("one form sets and removes a seller's discount and a provider's price factor", async ({ open }) => {
  const account = await emptyAccount("discount");
  const provider = `/v1/accounts/${account}/providers/eu`;
  const seller = "cohere/command-*";
  await ask(provider, "PUT", { kind: "demo", priority: 3 });
  const page = await open(`/${account}/overview`);
  const form = page.getByRole("dialog", { name: "Discounts" });
  for (const name of ["eu", seller]) {
    await search(page, "discount", "Discounts");
    await form.getByRole("combobox", { name: "Provider" }).fill(name);
    await form.getByRole("textbox", { name: "Discount" }).fill("12.5");
    await form.getByRole("button", { name: "Save" }).click();
    await expect(form).toBeHidden();
  }
  expect(await ask(provider)).toMatchObject({ price_factor: "0.875", priority: 3 });
  expect(await ask("/v1/prices/layers")).toMatchObject({ discounts: [{ name: seller, percent: "12.5" }] });
  await chooseAction(page, "Discounts");
  for (const name of ["eu", seller]) await form.getByRole("button", { name: `Remove the discount of ${name}` }).click();
  await expect(form).not.toContainText("12.5%");
  expect(await ask(provider)).not.toHaveProperty("price_factor");
});
