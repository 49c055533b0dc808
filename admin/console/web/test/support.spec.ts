// Support finds a customer, sees why it was refused, and makes amends.
import { readFile } from "node:fs/promises";
import { emptyAccount, join, unique } from "./company";
import { ask, barriers, expect, ingest, test, url, watch } from "./console";

test("a customer is found by its metadata, and gets goodwill and a refund", async ({ page }) => {
  const account = await emptyAccount("support");
  const put = (path: string, body: object) => ask(`/v1/accounts/${account}${path}`, "PUT", body);
  await put("/entities", {
    entities: [
      ...Array.from({ length: 600 }, (_, i) => ({ id: `a${i}`, type: "org" })),
      { id: "globex", type: "customer", metadata: { stripe_id: "cus_Q7x" } },
      { id: "gil", type: "user", parent: "globex" },
      { id: "initech", type: "customer" },
    ],
  });
  await put("/policies/pro", { allowance: { capability: "requests", amount: 500, cadence: "month", price: 25 } });
  await put("/invoice", { currency: "EUR", exchange_rate: "0.9" });
  await put("/entities/globex/plan", { plan: "pro" });
  await ingest({ account, id: "job-1", entities: ["gil"], usage: { requests: 120, usd: 7 } });

  await join(page, account, `${unique("support")}@acme.test`, { role: "support", entity: account });
  const faults = await watch(page);
  await page.goto(`${url}/console/#/${account}/overview`);
  await page.getByRole("link", { name: "Customers" }).click();
  const rows = page.getByRole("grid", { name: "Customers" }).locator("[data-id]");
  await expect(rows).toHaveText([/globex.*380/, /initech/]);
  await page.getByRole("combobox", { name: "Plan" }).click();
  await page.getByRole("option", { name: "pro" }).click();
  await expect(rows).toHaveCount(1);
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export CSV" }).click();
  expect(await readFile(await (await saved).path(), "utf8")).toMatch(/"stripe_id"\n"globex".*,120,380,"cus_Q7x"\n$/);
  await page.getByLabel("Find a customer").fill("cus_other");
  await expect(page.getByText("No customer matches")).toBeVisible();
  await page.getByLabel("Find a customer").fill("CUS_q7");
  await rows.click();

  await expect(page.getByRole("region", { name: "Who used what" })).toContainText(/gil\s*120/);
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Refund job-1" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Refund" }).click();
  await expect(page.getByRole("region", { name: "Calls" })).toContainText("Refunded");
  await expect(page.getByRole("region", { name: "Timeline" })).toContainText("Refunded on");
  await expect(page.getByRole("region", { name: "Timeline" })).toContainText("Plan changes are not shown");
  await page.getByRole("button", { name: "Grant credits" }).click();
  await page.getByLabel("Amount").fill("25");
  await expect(page.getByLabel("Price")).toHaveCount(0); // support gives only goodwill
  await page.getByRole("button", { name: "Grant", exact: true }).click();
  await expect(page.locator(".credit-balance strong")).toHaveText("525");
  await expect(page.getByRole("button", { name: /^(Change plan|More for the)/ })).toHaveCount(0);
  await page.getByRole("link", { name: "All customers" }).click();
  await page.getByRole("radiogroup", { name: "View" }).getByText("Plans").click();
  await expect(page.getByRole("row", { name: "pro" })).toContainText("€25.00");
  expect(faults).toEqual([]);
});
