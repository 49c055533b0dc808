// A team's lead, a member and an org's admin: each sees the money that is theirs to know, also on a phone.
import type { Page } from "@playwright/test";
import { as, dollars, emptyAccount, invite, join, unique } from "./company";
import { ask, check, chooseExport, expect, ingest, test, url, watch } from "./console";

const phone = { width: 390, height: 760 };

/** The cells of the list whose text does not fit. */
const cutOff = (page: Page) => page.locator("#main .row[data-index] > span:visible").evaluateAll((cells) => cells
  .filter((c) => c.scrollWidth > c.clientWidth + 1 || c.scrollHeight > c.clientHeight + 2 || c.getBoundingClientRect().right > c.closest(".grid")!.getBoundingClientRect().right).map((c) => c.textContent));

test("a team's lead sorts the members by spend, and reads the tables on a phone", async ({ page }) => {
  const faults = await watch(page), account = await emptyAccount("team"), path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "crawl", type: "team", parent: "search", name: "Crawl" }] });
  await ask(`${path}/defaults/each`, "PUT", { subject: "member", budgets: [{ capability: "usd", limit: dollars(20), cadence: "day", alert_thresholds: [80] }] });
  for (const [name, usd] of [["Bo", 3], ["Cy", 19.5]] as const) {
    const member = `${unique(name.toLowerCase())}@acme.test`;
    const { invitation } = await invite(account, member, name, { role: "member", entity: "crawl" });
    const body = JSON.stringify({ token: invitation.link.split("/").at(-1), name, password: "correct horse battery staple" });
    const accept = () => fetch(`${url}/v1/invitations/accept`, { method: "POST", headers: { "Content-Type": "application/json" }, body });
    if (name === "Cy") await expect.poll(async () => (await accept()).status, "a busy node says 429").toBe(200);
    await ingest({ id: name, account, entities: ["crawl"], member, model: "gpt-4o", usage: { usd: dollars(usd) } });
  }
  await join(page, account, `${unique("lead")}@acme.test`, { role: "team_lead", entity: "crawl" });
  const key = await as<{ secret: string }>(page, `${path}/keys`, { name: "cli", entity: "crawl", own: true });
  await check({ key: key.secret, usage: { usd: dollars(21) } });

  await page.goto(`${url}/console/#/${account}/members`);
  const names = page.locator("#main .row[data-index] .who");
  await expect(names).toHaveText(["Cy", "Bo", "Ada Lovelace"]);
  await expect(page.getByRole("row", { name: /^Cy/ })).toContainText(/\$19\.50.*\$19\.50.*97% of \$20\.00\/day.*(ago|now)/);
  // Bo has not accepted, and his budget may count calls elsewhere.
  await expect(page.getByRole("row", { name: /^Bo/ })).toContainText(/\$3\.00.*\$3\.00–/);
  await page.getByRole("button", { name: "Name" }).click();
  await expect(names).toHaveText(["Ada Lovelace", "Bo", "Cy"]);
  await expect(page.getByRole("columnheader", { name: "Name" })).toHaveAttribute("aria-sort", "ascending");

  await page.setViewportSize(phone);
  for (const [name, text] of [["members", "$20.00/day"], ["ledger", "$19.50"], ["alerts", "new key"], ["refusals", "Ada Lovelace (cli)"]] as const) {
    await page.goto(`${url}/console/#/${account}/${name}${name === "alerts" ? "?event=all" : ""}`);
    await expect(page.locator("#main h1")).toHaveText(name, { ignoreCase: true });
    await expect(page.locator("#main .row.stacked", { hasText: text }).first()).toBeVisible();
    await expect.poll(() => cutOff(page), name).toEqual([]);
  }
  expect(faults).toEqual([]);
});

test("an org's admin addresses its invoice, and its closed month stays as it is", async ({ page }) => {
  const faults = await watch(page), account = await emptyAccount("org"), path = `/v1/accounts/${account}`;
  const now = new Date(), at = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - 1, 15)).toISOString(), month = at.slice(0, 7);
  const markUp = (percent: string) => ask(`${path}/invoice`, "PUT", { close_lag_hours: 0, markups: [{ percent }] });
  await markUp("15");
  await ingest({ id: "call", account, entities: ["search"], at, model: "gpt-4o", usage: { usd: dollars(100) } });
  await join(page, account, `${unique("org")}@acme.test`, { role: "org_admin", entity: "eng" });
  await page.goto(`${url}/console/#/${account}/statements?month=${month}`);
  await chooseExport(page, "Invoice details");
  await page.getByRole("dialog").getByLabel("Name").fill("Initech Engineering LLC");
  await page.getByRole("button", { name: "Save" }).click();
  const sheet = page.locator(".sheet > header");
  await expect(sheet).toContainText(/preview.*Initech Engineering LLC.*\$115\.00/);
  await ask(`${path}/statements`, "POST", { month });
  await markUp("30");
  await page.reload();
  await expect(sheet).toContainText(/final since.*Initech Engineering LLC.*\$115\.00/);
  const [pdf] = await Promise.all([page.waitForEvent("download"), chooseExport(page, "PDF")]);
  expect(pdf.suggestedFilename()).toBe(`eng-${month}.pdf`);
  expect(faults).toEqual([]);
});
