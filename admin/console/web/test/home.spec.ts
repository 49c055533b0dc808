import { dollars, emptyAccount, invite, join, unique } from "./company";
import { amountIn, ask, barriers, check, expect, ingest, test, url, watch } from "./console";

test("a member joins, makes a key, sees what is left, and gets the amount that they request", async ({ page, browser }) => {
  const faults = await watch(page);
  const account = await emptyAccount("home"), email = `${unique("grace")}@acme.test`;
  await ask(`/v1/accounts/${account}/defaults/all`, "PUT", { subject: "member", budgets: [{ capability: "usd", limit: dollars(20), cadence: "year" }] });
  await page.goto(`${url}/console/${new URL((await invite(account, email, "Grace Hopper", { role: "member", entity: "search" })).invitation.link, url).hash}`);
  await expect(page.getByRole("heading", { name: "Join Initech" })).toBeVisible();
  await expect(page.getByText("invited you as Member of Search")).toBeVisible();
  await expect(page.getByLabel("Email")).toHaveValue(email);
  await page.getByLabel("Password", { exact: true }).fill("correct horse battery staple");
  await page.getByRole("button", { name: "Join" }).click();
  await expect(amountIn(page, "Remaining")).toHaveText("$20.00"); // before the first call

  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "New key" }).click();
  await dialog.getByLabel("Name").fill("laptop");
  await dialog.getByRole("button", { name: "Create" }).click();
  const secret = (await dialog.getByLabel("Secret").textContent())!;
  const { gateway_url: gateway } = (await ask("/v1/me")) as { gateway_url: string };
  await expect(dialog.getByRole("tabpanel")).toContainText(`ANTHROPIC_BASE_URL=${gateway}\nexport ANTHROPIC_AUTH_TOKEN=${secret}`);
  await expect(dialog.getByRole("tabpanel")).toContainText('"command": "bursar key balance --line"');
  await dialog.getByRole("tab", { name: "curl" }).click();
  const [, address, header] = /curl -s (\S+) -H "Authorization: (.+)"/.exec((await dialog.getByText("/balance").textContent())!)!;
  expect(await (await fetch(address!, { headers: { Authorization: header! } })).json(), "what is pasted works").toMatchObject({ items: [{ remaining: dollars(20) }] });
  await dialog.getByRole("button", { name: "Done" }).click();

  await ingest({ id: "call", key: secret, usage: { requests: 1, usd: dollars(21) } });
  await expect(amountIn(page, "Remaining")).toHaveText("$0.00");
  await expect(page.getByRole("row", { name: "laptop" })).toContainText("$21.00");
  await expect.poll(() => barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Ask for more" }).click();
  await dialog.getByLabel("Amount").fill("7,50"); // not $750
  await expect(dialog.getByRole("button", { name: "Send request" })).toBeDisabled();
  await dialog.getByLabel("Amount").fill("1,200.50");
  await expect(dialog).toContainText("The limit would be $1,220.50");
  await dialog.getByLabel("Amount").fill("8");
  await dialog.getByRole("button", { name: "Send request" }).click();
  await dialog.getByRole("button", { name: "Done" }).click();

  const admin = await (await browser.newContext()).newPage();
  await join(admin, account, `${unique("owner")}@acme.test`, { role: "owner", entity: account });
  await admin.goto(`${url}/console/#/${account}`);
  await expect(admin.getByRole("region", { name: "Who spent most" })).toContainText("Grace Hopper$21.00"); // no user has spent, so members are ranked
  await expect(admin.getByRole("region", { name: "Runs out first" })).toContainText("Grace HopperYearly spend$21.00 of $20.00");
  await admin.getByRole("region", { name: "Needs attention" }).getByRole("link", { name: "for more" }).click();
  await expect(admin.getByRole("heading", { name: "Grace Hopper asks for $8.00 more" })).toBeVisible();
  await expect(admin.getByRole("complementary")).toContainText("Yearly spend");
  await expect(admin.getByText("After approval: $7.00 remaining")).toBeVisible(); // the overage comes first
  await admin.getByRole("button", { name: "Approve", exact: true }).click();
  await expect(page.getByRole("region", { name: "Your requests" })).toContainText("approved");
  await expect(amountIn(page, "Remaining")).toHaveText("$7.00");
  expect(await check({ key: secret, usage: { usd: dollars(1) } })).toMatchObject({ allowed: true });
  await admin.context().close();
  expect(faults).toEqual([]);
});

test("an admin of two projects sees each one's spend by member, and what changed", async ({ page }) => {
  const faults = await watch(page);
  const account = await emptyAccount("two"), email = `${unique("ada")}@acme.test`;
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "web", type: "project", parent: "eng", name: "Web app" }] });
  await join(page, account, email, { role: "project_admin", entity: "search" }, { role: "project_admin", entity: "web" });
  const call = (entity: string, usd: number, daysAgo: number) =>
    ingest({ id: `${entity}-${daysAgo}`, account, entities: [entity], member: email, usage: { requests: 1, usd: dollars(usd) }, at: new Date(Date.now() - daysAgo * 86_400_000).toISOString() });
  await Promise.all([call("search", 3, 1), call("search", 2, 9), call("web", 50, 1)]);
  await page.goto(`${url}/console/#/${account}/explore?by=member&range=week&entity=search`);
  await expect(page.getByRole("row", { name: "Ada Lovelace" })).toContainText("$3.00+50%");
  await expect(page.getByRole("region", { name: "Top movers" })).toContainText(/previous 7 days.*Ada Lovelace\+\$1\.00/);
  await page.goto(`${url}/console/#/${account}/overview?range=week`);
  await page.getByRole("combobox", { name: "Scope" }).click();
  await page.getByRole("option", { name: "Web app" }).click();
  await expect(page.getByRole("region", { name: "Who spent most" })).toContainText("Ada Lovelace$50.00");
  await expect(amountIn(page, "Month-end forecast")).toBeVisible();
  expect(faults).toEqual([]);
});
