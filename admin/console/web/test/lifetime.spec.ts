import { dollars, emptyAccount } from "./company";
import { ask, expect, ingest, signIn, test } from "./console";

async function accountWithSpend(cadence: string, used: number) {
  const account = await emptyAccount("lifetime");
  await ask(`/v1/accounts/${account}/assignments`, "PUT", { assignments: [{ entity: "search", capability: "usd", limit: dollars(100), cadence }] });
  await ingest({ id: "one", account, entities: ["search"], usage: { usd: used } });
  return account;
}

// A forecast from 1970 is beyond the last date that a browser has for the first amount, and a date in the future for the second.
for (const used of [dollars(0.0001), dollars(40)]) {
  test(`a lifetime budget with ${used / dollars(1)} of 100 dollars used has no forecast`, async ({ open }) => {
    const account = await accountWithSpend("never", used);
    const page = await open(`/${account}/overview?range=month`);
    const row = page.getByRole("region", { name: "Runs out first" }).getByRole("listitem");
    await expect(row.locator("data").first()).toHaveAttribute("value", String(used));
    await expect(row.locator(".soon-when")).toHaveText("does not reset");
    await row.getByRole("link").click();
    await expect(page.getByRole("complementary").locator(".soon-when")).toHaveText("does not reset");
    await page.getByRole("button", { name: /^Change/ }).click();
    await page.getByLabel("New limit").fill("200");
    await expect(page.locator(".what-if")).toContainText("calls so far");
  });
}

test("a card that throws takes only itself down, and can be tried again", async ({ page }) => {
  const account = await accountWithSpend("month", dollars(1));
  await page.route("**/tree?*", (route) => route.fulfill({ json: { items: [{ limit: 1, cadence: null }] } }));
  await signIn(page, `/${account}/overview?range=month`);
  const failed = page.getByRole("alert").filter({ hasText: "Runs out first could not be shown" });
  await expect(failed).toBeVisible();
  await expect(page.getByRole("region", { name: "Who spent most" })).toBeVisible();
  await expect(page.getByRole("link", { name: "Activity" })).toBeVisible();

  await page.unroute("**/tree?*");
  await failed.getByRole("button", { name: "Retry" }).click();
  await expect(page.getByRole("region", { name: "Runs out first" }).getByRole("listitem")).toHaveCount(1);
});

test("a time that is no date is shown as a dash", async ({ open, page }) => {
  const account = await emptyAccount("dates");
  await page.route("**/alerts?*", (route) => route.fulfill({ json: { items: [{ seq: 1, event: "key.created", entity: "search", at: "+292278994-08-17T07:12:55Z" }] } }));
  await open(`/${account}/alerts?alert=1`);
  await expect(page.getByRole("row", { name: "has a new key" }).locator("time")).toHaveText("–");
});
