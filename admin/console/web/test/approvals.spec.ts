// A call that waits for approval, the lead who decides on a phone, and a member's page.
import type { Browser } from "@playwright/test";
import { as, dollars, emptyAccount, invite, join, unique, type Held } from "./company";
import { ask, barriers, chooseAction, expect, ingest, test, url, watch } from "./console";

/** An account in which every member has a dollar a day, and Ada has made a key of her own. */
async function adaHasADollar(browser: Browser) {
  const account = await emptyAccount("approvals"), base = `/v1/accounts/${account}`, email = `${unique("ada")}@acme.test`;
  await ask(`${base}/defaults/everybody`, "PUT", { subject: "member", budgets: [{ capability: "usd", limit: dollars(1), cadence: "month" }], approval_limits: { usd: dollars(5) } });
  const ada = await (await browser.newContext()).newPage();
  await join(ada, account, email, { role: "member", entity: "search" });
  const key = await as<{ id: string; secret: string }>(ada, `${base}/keys`, { name: "laptop", entity: "search", own: true });
  return { account, base, email, ada, key };
}

async function chat(secret: string) {
  const { gateway_url } = (await ask("/v1/me")) as { gateway_url: string };
  const body = JSON.stringify({ model: "demo", max_tokens: 5, messages: [{ role: "user", content: "Hello" }] });
  return (await fetch(`${gateway_url}/v1/chat/completions`, { method: "POST", headers: { Authorization: `Bearer ${secret}` }, body })).status;
}

test("a call waits at its limit, the member's lead approves on a phone, and it goes on", async ({ browser }) => {
  const { account, base, ada, key } = await adaHasADollar(browser);
  await ask(`${base}/policies/ask`, "PUT", { default: true, wait_for_approval_ms: 140_000 });
  const phone = await (await browser.newContext({ viewport: { width: 390, height: 844 }, hasTouch: true })).newPage();
  const faults = await watch(phone);
  await join(phone, account, `${unique("lead")}@acme.test`, { role: "project_admin", entity: "search" });
  await expect.poll(() => chat(key.secret)).toBe(200);
  await ingest({ id: "all", key: key.secret, usage: { usd: dollars(1) } });
  await expect.poll(async () => ((await (await ada.request.get(`${url}${base}/me`)).json()) as { budgets: { used: number }[] }).budgets[0]!.used).toBeGreaterThan(dollars(1));

  let waiting = chat(key.secret);
  void waiting.then((status) => { if (status === 200) waiting = chat(key.secret); }); // a node may still have had a lease
  const pending = async () => ((await ask(`${base}/requests?state=pending`)) as { items: { id: string }[] }).items;
  await expect.poll(pending).toHaveLength(1);
  const last = waiting;
  await ada.goto(`${url}/console/#/${account}/home`);
  await expect(ada.getByText(/The request was sent to Ada Lovelace/)).toBeVisible(); // everybody who joins has that name

  await phone.goto(`${url}/console/#/${account}/requests?request=${(await pending())[0]!.id}`);
  await expect(phone.getByText("As their lead, you can approve up to $5.00")).toBeVisible();
  expect(await pending(), "the link alone approves nothing").toHaveLength(1);
  await expect.poll(() => barriers(phone)).toEqual([]);
  await phone.getByRole("button", { name: "Approve" }).tap();
  expect(await last).toBe(200);
  expect(faults).toEqual([]);
});

test("a member is found by name, and one button on their page stops their key", async ({ browser, open }) => {
  const { account, email, key } = await adaHasADollar(browser);
  await invite(account, `${unique("bob")}@acme.test`, "Bob", { role: "member", entity: "search" });
  await expect.poll(() => chat(key.secret)).toBe(200);
  const page = await open(`/${account}/members`);
  await page.getByLabel("Find a member").fill("lovel");
  await expect(page.locator("#main .row[data-index]")).toHaveCount(1);
  const id = await page.locator("#main .row[data-index]").getAttribute("data-id");
  await page.goto(`${url}/console/#/${account}/members?person=${id}`);
  await expect(page.getByText(email).first()).toBeVisible();
  await expect(page.getByRole("region", { name: "Recent calls" })).toContainText("laptop");
  await expect.poll(() => barriers(page)).toEqual([]);
  await chooseAction(page, "Suspend");
  await page.getByRole("dialog").getByRole("button", { name: "Suspend" }).click();
  await expect.poll(() => chat(key.secret)).toBe(401);
});

test("a pasted list of addresses is invited to a team", async ({ open }) => {
  const account = await emptyAccount("many");
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "crawl", type: "team", parent: "search" }] });
  const page = await open(`/${account}/members?new=member`);
  await page.getByLabel("Email").fill(["a", "b", "c"].map((name) => `${unique(name)}@acme.test`).join(", "));
  await page.getByRole("combobox", { name: "At" }).fill("crawl");
  await page.getByRole("button", { name: "Invite 3" }).click();
  await expect(page.getByRole("dialog")).toContainText("3 people invited");
  await expect.poll(async () => ((await ask(`/v1/accounts/${account}/members`)) as { items: { roles: Held[] }[] }).items.map((m) => m.roles[0]!.entity)).toEqual(["crawl", "crawl", "crawl"]);
});
