// What "Change limit" does to calls.
import type { Page } from "@playwright/test";
import { as, dollars, emptyAccount, join, unique } from "./company";
import { ask, barriers, check, expect, ingest, test, url } from "./console";

type Key = { id: string; secret: string; member: string };

async function withTeam() {
  const account = await emptyAccount("limits");
  const path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "web", type: "team", name: "Web", parent: "search" }] });
  const budget = { entity: "web", capability: "usd", limit: dollars(500), cadence: "month", alert_thresholds: [70] };
  await ask(`${path}/assignments`, "PUT", { assignments: [budget] });
  const key = (await ask(`${path}/keys`, "POST", { name: "nightly", entity: "web" })) as Key;
  return { account, path, key };
}

const allows = async (key: Key, usd: number) =>
  ((await check({ key: key.secret, usage: { usd: dollars(usd) }, wait_ms: 9000 })) as { allowed: boolean }).allowed;

async function changeLimit(page: Page, to: { amount?: string; period?: string; choice?: string }, says: string) {
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Change limit" }).click();
  if (to.choice) await dialog.getByRole("radio", { name: to.choice }).check();
  if (to.amount) await dialog.getByLabel("New limit").fill(to.amount);
  if (to.period) {
    await dialog.getByRole("combobox", { name: "Period" }).click();
    await page.getByRole("option", { name: to.period }).click();
  }
  await expect(dialog).toContainText(says);
  await expect.poll(() => barriers(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toBeHidden();
}

test("a team's limit only warns, refuses again, and gets another period", async ({ open }) => {
  const { account, path, key } = await withTeam();
  await ingest({ id: "call", key: key.secret, usage: { usd: dollars(40) } });
  const page = await open(`/${account}/teams?team=web`);
  await changeLimit(page, { choice: "Only warn" }, "Calls over the limit are allowed");
  expect(await allows(key, 600)).toBe(true);
  await changeLimit(page, { choice: "Refuse calls" }, "$460.00 can still be spent");
  expect(await allows(key, 600)).toBe(false);
  await changeLimit(
    page,
    { amount: "900", period: "a year" },
    "Usage from earlier this year counts toward the new limit",
  );
  expect([await allows(key, 861), await allows(key, 860)]).toEqual([false, true]);
  expect(await ask(`${path}/assignments?entity=web`)).toMatchObject({ items: [{ alert_thresholds: [70] }] });
});

test("a total replaces what a default gives a person, and can be changed back", async ({ open, browser }) => {
  const { account, path } = await withTeam();
  const budgets = [{ capability: "usd", limit: dollars(100), cadence: "month" }];
  await ask(`${path}/defaults/each`, "PUT", { subject: "member", budgets });
  const hers = await (await browser.newContext()).newPage();
  await join(hers, account, `${unique("ada")}@acme.test`, { role: "member", entity: "web" });
  const key = await as<Key>(hers, `${path}/keys`, { name: "laptop", entity: "web" });
  const page = await open(`/${account}/members?person=${key.member}`);
  await changeLimit(page, { amount: "120" }, "The limit becomes $120.00/month");
  await changeLimit(page, { amount: "150", period: "in total" }, "Only calls from now on count");
  expect([await allows(key, 151), await allows(key, 150)]).toEqual([false, true]);
  await changeLimit(page, { amount: "200", period: "a month" }, "It replaces $150.00 in total");
  expect([await allows(key, 201), await allows(key, 200)]).toEqual([false, true]);
});

test("a new key expires on a day, and gets a total", async ({ open }) => {
  const { account, path } = await withTeam();
  const page = await open(`/${account}/keys?new=key&entity=web`);
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("contractor");
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Expires").fill("2099-04-01");
  await dialog.getByRole("button", { name: "Create" }).click();
  const key = { secret: await dialog.getByLabel("Secret").textContent() } as Key;
  await dialog.getByRole("button", { name: "Done" }).click();
  await changeLimit(page, { amount: "150", period: "in total" }, "The limit becomes $150.00 in total");
  expect([await allows(key, 151), await allows(key, 150)]).toEqual([false, true]);
  expect(JSON.stringify(await ask(`${path}/keys`))).toContain("2099-04-01T00:00:00Z");
});

test("an end user's limit is changed before their first call", async ({ open }) => {
  const { account, path } = await withTeam();
  const budgets = [{ capability: "usd", limit: dollars(2), cadence: "month" }];
  await ask(`${path}/defaults/users`, "PUT", { subject: "end_user", budgets });
  const page = await open(`/${account}/budgets?view=defaults&default=users`);
  await page.getByLabel("Find an end user").fill("u-1");
  await changeLimit(page, { amount: "9" }, "The limit becomes $9.00/month");
  const call = (end_user: string) =>
    check({ account, entities: ["web"], subjects: { end_user }, usage: { usd: dollars(5) }, wait_ms: 9000 });
  expect([await call("u-1"), await call("u-2")]).toMatchObject([{ allowed: true }, { allowed: false }]);
});

test("a team admin asks for more for the team, and has no button that leads nowhere", async ({ page }) => {
  const { account, path } = await withTeam();
  await join(page, account, `${unique("lee")}@acme.test`, { role: "project_admin", entity: "web" });
  await page.goto(`${url}/console/#/${account}/teams?team=web`);
  await page.getByRole("button", { name: "Ask for more" }).click();
  await expect(page.getByRole("button", { name: "Change limit" })).toHaveCount(0);
  await page.getByLabel("Amount").fill("75");
  await page.getByRole("button", { name: "Send request" }).click();
  await expect(page.getByRole("dialog")).toContainText("You asked for $75.00 more");
  expect(await ask(`${path}/requests`)).toMatchObject({ items: [{ entity: "web", amount: dollars(75) }] });
});

test("a rate limit from a form admits its rate at once or what is entered, and an edit keeps that", async ({
  open,
}) => {
  const { account, path, key } = await withTeam();
  const page = await open(`/${account}/keys?key=${key.id}`);
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Set rules" }).click();
  await dialog.getByRole("button", { name: "Add rate limit" }).click();
  await expect(dialog).toContainText("the most allowed in any one minute is 120 requests");
  await dialog.getByLabel("At once").fill("6");
  await expect(dialog).toContainText("the most allowed in any one minute is 66 requests");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toBeHidden();
  const start = Date.now();
  let allowed = 0;
  for (let i = 0; i < 30; i++) allowed += Number(await allows(key, 0));
  expect(allowed).toBeLessThanOrEqual(6 + Math.ceil((Date.now() - start) / 1000));

  await page.getByRole("button", { name: "Set rules" }).click();
  await dialog.getByLabel("Rate", { exact: true }).fill("120");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toBeHidden();
  expect(await ask(`${path}/policies/rules-${key.id}`)).toMatchObject({ rate_limits: [{ limit: 120, burst: 6 }] });
});

test("Overview sets this month's spend against the company's budget", async ({ open }) => {
  const { account, path, key } = await withTeam();
  const cap = { entity: account, capability: "usd", limit: dollars(1000), cadence: "month" };
  await ask(`${path}/assignments`, "PUT", { assignments: [cap] });
  await ingest({ id: "tiny", key: key.secret, usage: { usd: dollars(0.001) } });
  const tile = (await open(`/${account}/overview`)).getByRole("region", { name: "Spent this month" });
  await expect(tile).toContainText("<$0.01<1% of $1,000.00/month");
  await ingest({ id: "large", key: key.secret, usage: { usd: dollars(250) } });
  await expect(tile).toContainText("$250.0025% of $1,000.00/month");
});
