import { ask, barriers, day, expect, signIn, test, watch } from "./console";

test("an hour is shown by minute and by two groups, and a sum opens its lines", async ({ open }) => {
  const [line] = (await ask("/v1/accounts/acme/ledger?entity=editor&order=asc&limit=1")).items;
  const [from, to] = [0, 1].map((n) => new Date(Math.floor(Date.parse(line.at) / 3_600_000 + n) * 3_600_000).toISOString());
  const { total } = await ask(`/v1/accounts/acme/usage/top?entity=editor&from=${from}&to=${to}`); // the stored sum of the hour
  const page = await open(`/acme/explore?range=${from}..${to}`);
  await expect(page.getByRole("combobox", { name: "Steps" })).toHaveValue("Minutes");
  await page.getByRole("combobox", { name: "Then by" }).click();
  await page.getByRole("option", { name: "Then by user" }).click();
  const sum = page.getByRole("row", { name: "Erin" }).locator("data").first();
  await expect(sum).toHaveAttribute("value", String(total.usage.usd));
  await sum.click();
  await expect(page.getByRole("grid", { name: "Calls" })).toHaveAttribute("aria-rowcount", String(total.events + 2));
  await expect(page.getByRole("row", { name: "Total of" }).locator("data").last()).toHaveAttribute("value", String(total.usage.usd));
});

test("a range of hours is chosen by hand", async ({ open }) => {
  const page = await open("/acme/explore?range=2026-03-01..2026-03-01");
  await page.getByRole("button", { name: /^Time:/ }).click();
  await page.getByLabel("Start time").fill("09:00");
  await page.getByLabel("End time").fill("11:30");
  await page.getByRole("button", { name: "Show these hours" }).click();
  await expect(page.getByRole("button", { name: /^Time:/ })).toContainText(/09:00 – .*11:30/);
});

test("a provider's bill is dropped in, and only its difference is listed", async ({ open }) => {
  const sums = await ask(`/v1/accounts/acme/usage?group_by=model&from=${day(-6).toISOString()}&to=${day(-3).toISOString()}`);
  const items = sums.items.filter((s: any) => !s.usage.booked_usd); // a provider bills calls, not what another vendor booked
  items.sort((a: any, b: any) => a.events - b.events); // on any date, the lines of the first fit one page of the ledger
  const csv = ["Day;Model;Cost", ...items.map((s: any, i: number) => `${s.bucket.slice(0, 10)};${s.group.model};${s.usage.usd + (i ? 0 : 1_250_000_000)}e-9`)].join("\n");
  const page = await open("/acme/statements");
  const bill = page.getByRole("region", { name: "The provider’s bill" });
  const dataTransfer = await page.evaluateHandle((text) => { const d = new DataTransfer(); d.items.add(new File([text], "bill.csv")); return d; }, csv);
  await bill.dispatchEvent("drop", { dataTransfer });
  await expect(bill).toContainText(`1 of ${items.length} daily sums differs`);
  const row = bill.getByRole("row", { name: items[0].group.model });
  await expect(row).toContainText("−$1.25");
  await expect.poll(() => barriers(page)).toEqual([]);
  await row.getByRole("link").click();
  await expect(page.getByRole("grid", { name: "Calls" })).toHaveAttribute("aria-rowcount", String(items[0].events + 2));
  await page.goBack();
  await expect(row).toContainText("−$1.25");
});

test("a bill in UTF-16 with unknown columns and euros is read once the rate is given", async ({ page }) => {
  const faults = await watch(page);
  await signIn(page, "/acme/statements");
  const bill = page.getByRole("region", { name: "The provider’s bill" });
  const buffer = Buffer.from("\ufeffDatum (day)\tModell\tCharge (€)\r\n14.03.2026\tmodèle\t2,50\r\nSumme\t\t2,50\r\n", "utf16le");
  await page.locator(".bill input[type=file]").setInputFiles({ name: "bill.txt", mimeType: "text/plain", buffer });
  await expect(bill).toContainText("EUR=RATE");
  await bill.getByPlaceholder("EUR=1.08").fill("EUR=1.2");
  await page.keyboard.press("Enter");
  await expect(bill.getByRole("row", { name: "modèle" })).toContainText("−$3.00");
  await expect(bill).toContainText("Skipped totals on line 3");
  const refused = expect.stringMatching(/status of 400 .*\/reconciliations$/);
  expect(faults).toEqual([refused, refused]); // the columns, then the currency
});

test("an invoice gets its seller and its numbers", async ({ open }) => {
  const page = await open("/acme/settings?show=invoice");
  await page.getByRole("group", { name: "Seller" }).getByLabel("Name").fill("Acme Platform");
  await page.getByLabel("Invoice number prefix").fill("AI-");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("Saved.")).toBeVisible();
  expect(await ask("/v1/accounts/acme/invoice")).toMatchObject({ seller: { name: "Acme Platform" }, numbers: { prefix: "AI-", next: 1 } });
});
