// Closing a month, as the least privileged person who may.
import { readFileSync } from "node:fs";
import { emptyAccount, join, unique } from "./company";
import { ask, barriers, chooseExport, expect, ingest, test, url, watch } from "./console";

test("finance closes a month by cost center with a markup, and its cost is the ledger's", async ({ page }, info) => {
  const faults = await watch(page), account = await emptyAccount("close"), base = `/v1/accounts/${account}`;
  await ask(`${base}/entities`, "PUT", { entities: [
    { id: "eng", type: "org", name: "Engineering", metadata: { cost_center: "4200 Engineering" } },
    { id: "help", type: "project", parent: "eng", name: "Help desk", metadata: { cost_center: "4100 Support" } },
    { id: "labs", type: "org", name: "Labs" },
  ] });
  const now = new Date(), at = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - 1, 28)).toISOString(), month = at.slice(0, 7);
  await ask(`${base}/invoice`, "PUT", { close_lag_hours: 0, seller: { name: "Initech Platform" }, numbers: { prefix: "AI-", digits: 4 } });
  const calls = [["search", "gpt-4.1", 11_555_542_500], ["search", "gpt-4o-mini", 1_004_000_000], ["help", "gpt-4.1", 7_003_000_000], ["labs", "gpt-4.1", 403_000_000]] as const;
  for (const [i, [entity, model, usd]] of calls.entries()) await ingest({ account, id: `call-${i}`, entities: [entity], model, at, usage: { usd } });
  const lines = async () => ((await ask(`${base}/ledger`)) as { items: { usage: { usd: number } }[] }).items;
  await expect.poll(async () => (await lines()).length).toBe(calls.length);
  const ledger = (await lines()).reduce((sum, l) => sum + l.usage.usd, 0);

  await join(page, account, `${unique("finance")}@acme.test`, { role: "finance", entity: account });
  await page.goto(`${url}/console/#/${account}/statements?month=${month}`);
  const dialog = page.getByRole("dialog");
  await chooseExport(page, "Invoice settings");
  await dialog.getByRole("button", { name: "Add markup" }).click();
  await dialog.getByLabel("Percent").fill("15");
  await dialog.getByLabel("Tax rate").fill("19");
  await dialog.getByLabel("Tax name").fill("VAT");
  await dialog.getByRole("group", { name: "Buyer" }).getByLabel("Name").fill("Initech Ltd");
  await dialog.getByLabel("Note", { exact: true }).fill("Order 4711. Pay to DE02 1203 0000 0000 2020 51.");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog.getByText("Saved.")).toBeVisible();
  await dialog.getByRole("button", { name: "Close", exact: true }).click();
  await expect(dialog).toHaveCount(0);

  await page.getByLabel("Groups").and(page.locator("input")).click();
  await page.getByRole("option", { name: "By cost center" }).click();
  const subtotals = page.getByRole("table", { name: "Subtotals" });
  await expect(subtotals).toContainText("4100 Support");
  await page.getByRole("button", { name: "Finalize" }).click();
  await expect(dialog).toContainText("grouped by cost center");
  await expect(dialog).toContainText("BuyerInitech LtdInvoice numberAI-0001Note: Order 4711.");
  await expect(dialog).toContainText("Use your accounting system for those");
  await dialog.getByRole("button", { name: "Finalize" }).click();
  await expect(page.getByText(/^final since/)).toBeVisible();
  await expect(page.getByText("Invoice AI-0001")).toBeVisible();

  await expect(subtotals.locator("tbody th")).toHaveText(["Unassigned", "4100 Support", "4200 Engineering", "Rounding"]);
  await expect(subtotals.getByRole("row", { name: /^Net/ }).locator("data").first()).toHaveAttribute("value", String(ledger));
  await expect(subtotals.getByRole("row", { name: /^Rounding/ })).toContainText("$0.01");
  await expect(subtotals.getByRole("row", { name: /^Amount due/ })).toContainText("$27.32");
  await expect.poll(() => barriers(page)).toEqual([]);
  for (const [button, file, text] of [["PDF", "invoice.pdf", "%PDF"], ["FOCUS", "focus.csv", "4200 Engineering"]] as const) {
    const saved = page.waitForEvent("download");
    await chooseExport(page, button);
    await (await saved).saveAs(info.outputPath(file));
    expect(readFileSync(info.outputPath(file), "latin1")).toContain(text);
  }
  expect(await ask(`${base}/ledger/verify`)).toMatchObject({ valid: true, checked: { statements: 1 } });
  expect(faults).toEqual([]);
});

test("finance bills in Australian dollars, and is warned until there is a rate", async ({ page }) => {
  const account = await emptyAccount("aud");
  await ask(`/v1/accounts/${account}/invoice`, "PUT", { currency: "AUD" });
  await ingest({ account, id: "call", entities: [account], model: "gpt-4.1", usage: { usd: 10_121_750_000_000 } });
  await expect.poll(() => ask(`/v1/accounts/${account}/ledger`)).toMatchObject({ items: [{}] });
  await join(page, account, `${unique("finance")}@acme.test`, { role: "finance", entity: account });
  await page.goto(`${url}/console/#/${account}/statements`);
  const warning = page.getByText("AUD has no exchange rate");
  await expect(warning).toBeVisible();

  const dialog = page.getByRole("dialog");
  await chooseExport(page, "Invoice settings");
  await dialog.getByLabel("Exchange rate (AUD for 1 USD)").fill("1.52");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(warning).toHaveCount(0);
  await dialog.getByRole("button", { name: "Close", exact: true }).click();
  await expect(page.getByText("1 USD = 1.52 AUD")).toBeVisible();
  await expect(page.getByRole("row", { name: /^Net/ })).toContainText("$10,121.75");
  await expect(page.getByRole("row", { name: /^Amount due/ })).toContainText("15,385.06");
  await expect(page.getByText("AUD 15,385.06")).toBeVisible();

  await chooseExport(page, "Invoice settings");
  await dialog.getByLabel("Currency").fill("eur"); // the rate of AUD must not stay
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog.getByText("EUR has no exchange rate").first()).toBeVisible();
});

test("an entity gets a cost center and keeps its other metadata", async ({ open }) => {
  const account = await emptyAccount("center"), entities = `/v1/accounts/${account}/entities`;
  await ask(entities, "PUT", { entities: [{ id: "eng", type: "org", name: "Engineering", metadata: { floor: "3" } }] });
  const page = await open(`/${account}/budgets?entity=eng`), dialog = page.getByRole("dialog");
  await page.getByRole("complementary").getByRole("button", { name: "More for Engineering" }).click();
  await page.getByRole("menuitem", { name: "Cost center" }).click();
  await dialog.getByRole("textbox", { name: "Cost center" }).fill("4200");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${entities}/eng`)).toMatchObject({ name: "Engineering", metadata: { floor: "3", cost_center: "4200" } });
});

test("finance skips a trial only by choice, and gets as HTML what the PDF cannot print", async ({ page }) => {
  const account = await emptyAccount("trial");
  const today = new Date();
  const monthsAgo = (n: number) => new Date(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - n, 15)).toISOString();
  await ask(`/v1/accounts/${account}/invoice`, "PUT", { buyer: { name: "株式会社" } });
  for (const n of [3, 2]) await ingest({ account, id: `call-${n}`, entities: [account], at: monthsAgo(n), usage: { usd: 1_000_000_000 } });
  await expect.poll(() => ask(`/v1/accounts/${account}/ledger`)).toMatchObject({ items: [{}, {}] });
  await join(page, account, `${unique("finance")}@acme.test`, { role: "finance", entity: account });
  await page.goto(`${url}/console/#/${account}/statements?month=${monthsAgo(2).slice(0, 7)}`);

  await page.getByRole("button", { name: "Finalize" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByRole("button", { name: "Finalize" })).toBeDisabled();
  await dialog.getByLabel("Never invoice the usage from before").check();
  await dialog.getByRole("button", { name: "Finalize" }).click();
  await expect(page.getByText("final since")).toBeVisible();

  await chooseExport(page, "PDF");
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "Download as HTML" }).click();
  expect((await download).suggestedFilename()).toMatch(/\.html$/);
});

test("a statement names the models only of the unpriced calls that no policy allows", async ({ page }) => {
  const account = await emptyAccount("unpriced");
  await ingest({ account, id: "call", entities: [account], usage: { usd: 1_000_000_000 } });
  await expect.poll(() => ask(`/v1/accounts/${account}/ledger`)).toMatchObject({ items: [{}] });
  // Real unpriced calls would show on the operator's page of prices, which other tests read.
  await page.route(/\/statements\/preview/, async (route) => {
    const draft = (await (await route.fetch()).json()) as object;
    await route.fulfill({ json: { ...draft, unpriced: { calls: 3, allowed: 2, models: ["newbie"] } } });
  });
  await join(page, account, `${unique("finance")}@acme.test`, { role: "finance", entity: account });
  await page.goto(`${url}/console/#/${account}/statements`);
  const notice = "1 call that had no price (newbie), and of 2 calls that a policy allows without a price.";
  await expect(page.getByText(notice)).toBeVisible();
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
