// No figure stands under the wrong label.
import { dollars, emptyAccount } from "./company";
import { amountIn, ask, day, expect, ingest, test } from "./console";

async function accountWithCalls() {
  const account = await emptyAccount("labels");
  const call = (model: string, usd: number, at: Date) =>
    ingest({ id: model, account, entities: ["search"], model, usage: { usd: dollars(usd) }, at });
  await call("gpt-4o", 3, day(-1));
  await call("o3", 40, day(-20));
  return account;
}

test("an earlier query's figures are dimmed, and a failed refresh says so", async ({ open }) => {
  const page = await open(`/${await accountWithCalls()}/explore?range=week`);
  const total = page.getByRole("row", { name: /^Total/ });
  await expect(total).toContainText("$3.00");
  let release = () => {};
  const held = new Promise<void>((resolve) => (release = resolve));
  await page.route("**/usage/top?*", (route) => held.then(() => route.fallback()));
  await page.getByRole("button", { name: /^Time:/ }).click();
  await page.getByRole("menuitem", { name: "Last 90 days" }).click();
  await expect(page.getByRole("status", { name: "Loading" })).toContainText("out of date");
  await expect(total).toHaveCSS("opacity", "0.3");
  release();
  await expect(total).toContainText("$43.00");
  await expect(total).toHaveCSS("opacity", "1");

  await page.route("**/usage/change?*", (route) =>
    route.fulfill({ status: 429, json: { status: 429, code: "overloaded" } }),
  );
  const failed = page.getByRole("status", { name: "Not up to date" });
  await expect(failed).toBeVisible();
  await page.unroute("**/usage/change?*");
  await expect(failed).toBeHidden();
});

test("an earlier query's figures do not return while a failed one is asked again", async ({ open }) => {
  const page = await open(`/${await accountWithCalls()}/explore?range=week`);
  const total = page.getByRole("row", { name: /^Total/ });
  await expect(total).toContainText("$3.00");
  await page.route("**/usage/top?*", (route) =>
    route.fulfill({ status: 429, json: { status: 429, code: "overloaded" } }),
  );
  await page.getByRole("button", { name: /^Time:/ }).click();
  await page.getByRole("menuitem", { name: "Last 90 days" }).click();
  const failed = page.getByRole("status", { name: "Not up to date" });
  await expect(failed).toBeVisible();
  await new Promise((asked) => void page.route("**/usage/top?*", asked)); // and never answered
  await expect(failed).toBeVisible();
  await expect(total).toBeHidden();
});

test("a model keeps its colour, whatever its rank", async ({ open }) => {
  const account = await accountWithCalls();
  const page = await open(`/${account}/overview?range=week`);
  const colour = await page.locator(".legend i").evaluate((e) => getComputedStyle(e).backgroundColor);
  await open(`/${account}/explore`);
  await expect(page.getByRole("row", { name: "gpt-4o" }).locator("i")).toHaveCSS("background-color", colour);
  await expect(page.getByRole("row", { name: "o3" }).locator("i")).not.toHaveCSS("background-color", colour);
});

test("half an hour into a month, Overview has the last 30 days", async ({ open, page }) => {
  const account = await emptyAccount("early");
  const month = day(0).setUTCDate(1);
  await ingest({
    id: "call",
    account,
    entities: ["search"],
    usage: { usd: dollars(7) },
    at: new Date(month - 86_400_000),
  });
  await page.clock.setSystemTime(month + 30 * 60_000);
  await open(`/${account}/overview`);
  await expect(amountIn(page, "Spend")).toHaveText("$7.00");
  await page.getByRole("button", { name: "Time: Last 30 days" }).click();
  await page.getByRole("menuitem", { name: "This month" }).click();
  await expect(amountIn(page, "Spend")).toHaveText("$0.00");
});

test("Budgets and the team's page agree on a team's limit", async ({ open }) => {
  const account = await emptyAccount("limit");
  const daily = { capability: "usd", limit: dollars(20), cadence: "day" };
  await ask(`/v1/accounts/${account}/entities`, "PUT", {
    entities: [{ id: "web", type: "team", parent: "eng", name: "Web" }],
  });
  await ask(`/v1/accounts/${account}/defaults/all`, "PUT", {
    subject: "member",
    budgets: [daily],
    team_limits: [{ ...daily, entity: "web", limit: dollars(50) }],
  });
  const page = await open(`/${account}/budgets?entity=web`);
  await expect(page.getByRole("row", { name: "Web" })).toContainText("Each member: $50.00/day");
  await expect(page.getByRole("complementary")).toContainText("Each member: $50.00/day");
  await expect(page.getByRole("row", { name: "Initech" })).toContainText("Each member: $20.00/day");
  await expect(page.getByRole("row", { name: "Search" })).toContainText("Default budgets apply");
  await open(`/${account}/teams?team=web`);
  await expect(page.getByText("Each member gets $50.00/day")).toBeVisible();
});
