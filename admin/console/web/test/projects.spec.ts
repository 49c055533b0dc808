// A company of organizations and projects, as its admins and its auditor meet it.
import { as, dollars, emptyAccount, invite, join, unique } from "./company";
import { ask, barriers, check, chooseAction, expect, ingest, openPage, test, url, watch } from "./console";

test("an organization's admin adds the first project, with its budget and its admin", async ({ page }) => {
  const faults = await watch(page);
  const account = unique("orgs");
  const base = `/v1/accounts/${account}`;
  await ask(base, "PUT", { name: "Initech" });
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "eng", type: "org", name: "Engineering" }] });
  const budget = { entity: "eng", capability: "usd", limit: dollars(1000), cadence: "month" };
  await ask(`${base}/assignments`, "PUT", { assignments: [budget] });
  await join(page, account, `${unique("olga")}@acme.test`, { role: "org_admin", entity: "eng" });
  const dialog = page.getByRole("dialog");

  await page.goto(`${url}/console/#/${account}/budgets`);
  await page.getByRole("button", { name: "Add project" }).click();
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await openPage(page, "Overview");
  await page.getByRole("button", { name: "Add a project" }).click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("Chatbot");
  await dialog.getByLabel("Project budget").fill("200");
  await dialog.getByLabel("Admin", { exact: true }).fill("pat@acme.test");
  await dialog.getByRole("button", { name: "Add project" }).click();
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(page.getByRole("listitem", { name: "pat@acme.test" })).toContainText("Project admin");
  await expect(page.locator("#main")).not.toContainText(/team/i);
  expect(await ask(`${base}/entities/chatbot`)).toMatchObject({ type: "project", parent: "eng" });

  await ingest({ id: "call", account, entities: ["chatbot"], usage: { usd: dollars(50) } });
  await openPage(page, "Projects");
  await expect(page.getByRole("row", { name: /^Chatbot/ })).toContainText(/pat@acme.test.*\$200.00\/month25%\$50.00/);
  expect(await barriers(page)).toEqual([]);
  await openPage(page, "Members");
  await expect(page.getByRole("row", { name: /^pat@/ })).toContainText("Project admin at Chatbot");
  expect(faults).toEqual([]);
});

test("a company with projects and teams has both lists, and both kinds of admin", async ({ open }) => {
  const account = await emptyAccount("both");
  const entities = [{ id: "web", type: "team", parent: "search", name: "Web" }];
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities });
  const roles = ["web", "search"].map((entity) => ({ role: "project_admin", entity }));
  await invite(account, "pat@acme.test", "Pat", ...roles, { role: "org_admin", entity: "eng" });
  const page = await open(`/${account}/teams`);
  await expect(page.getByRole("grid", { name: "Teams" }).getByRole("row", { name: /^Web/ })).toBeVisible();
  await page.getByRole("radiogroup", { name: "View" }).getByText("Projects").click();
  await expect(page.getByRole("grid", { name: "Projects" }).getByRole("row", { name: /^Search/ })).toBeVisible();
  await openPage(page, "Members");
  for (const role of ["Team admin at Web", "Project admin at Search", "Organization admin at Engineering"]) {
    await expect(page.getByRole("row", { name: /^Pat/ })).toContainText(role);
  }
  await page.getByRole("button", { name: "Invite" }).first().click();
  await page.getByRole("dialog").getByRole("combobox", { name: "Role" }).click();
  const admins = page.getByRole("option", { name: "admin" });
  await expect(admins).toHaveText(["Organization admin", "Project admin", "Team admin"]);
});

for (const role of ["project_admin", "member"]) {
  test(`${role}: Keys shows each key's limit, and when it is reached`, async ({ page }) => {
    const faults = await watch(page);
    const account = await emptyAccount("caps");
    await join(page, account, `${unique(role)}@acme.test`, { role, entity: "search" });
    for (const [name, spent] of Object.entries({ half: 2.5, full: 5, free: 0 })) {
      const budgets = spent ? [{ capability: "usd", limit: dollars(5), cadence: "month" }] : [];
      const key = await as<{ id: string }>(page, `/v1/accounts/${account}/keys`, {
        name,
        entity: "search",
        budgets,
        own: true,
      });
      if (spent) await ingest({ id: name, account, entities: [key.id], usage: { usd: dollars(spent) } });
    }
    await page.goto(`${url}/console/#/${account}/keys?sort=limit`);
    await expect(page.locator("#main .row[data-index]")).toContainText([
      /^full.*at its limit100% of \$5.00\/month/,
      /^half.*active50% of \$5.00\/month/,
      /^free.*activeNone of its own/,
    ]);
    expect(faults).toEqual([]);
  });
}

test("a key is at its limit when what is left is less than its calls need", async ({ open }) => {
  const account = await emptyAccount("rest");
  const budgets = [{ capability: "usd", limit: dollars(5), cadence: "month" }];
  const body = { name: "nightly", entity: "search", budgets };
  const key = (await ask(`/v1/accounts/${account}/keys`, "POST", body)) as { id: string; secret: string };
  await ingest({ id: "first", account, entities: [key.id], usage: { usd: dollars(4) } });
  const row = (await open(`/${account}/keys`)).getByRole("row", { name: /^Select nightly/ });
  await expect(row).toContainText("active80%");
  expect(await check({ key: key.secret, usage: { usd: dollars(4) } })).toMatchObject({ code: "budget_exhausted" });
  await expect(row).toContainText("at its limit80%");
});

test("Audit offers a former member once, by name, and finds all that they did", async ({ open, browser }) => {
  const account = await emptyAccount("left");
  const email = `${unique("ada")}@acme.test`;
  const hers = await (await browser.newContext()).newPage();
  await join(hers, account, email, { role: "project_admin", entity: "search" });
  await as(hers, `/v1/accounts/${account}/keys`, { name: "nightly", entity: "search" });
  type Entry = { actor: { type: string; id: string } };
  const { items: members } = (await ask(`/v1/accounts/${account}/members`)) as { items: { id: string }[] };
  await ask(`/v1/accounts/${account}/members/${members[0]!.id}`, "DELETE");
  const { items } = (await ask(`/v1/accounts/${account}/audit`)) as { items: Entry[] };
  const byHer = items.filter((e) => e.actor.type === "member");
  expect(new Set(byHer.map((e) => e.actor.id)).size, "she has acted under both of her ids").toBe(2);

  const page = await open(`/${account}/audit`);
  await page.getByRole("combobox", { name: "Actor" }).fill("ada");
  await expect(page.getByRole("option")).toHaveText([`Ada Lovelace (${email})`]);
  await page.getByRole("option").click();
  await expect(page.locator("#main .row[data-index]")).toHaveCount(byHer.length);
});

test("a project's admin ends only their part of somebody's access", async ({ page, browser }) => {
  const faults = await watch(page);
  const account = await emptyAccount("parts");
  const base = `/v1/accounts/${account}`;
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "shop", type: "project", name: "Shop" }] });
  const email = `${unique("mia")}@acme.test`;
  const mia = await (await browser.newContext()).newPage();
  await join(mia, account, email, ...["search", "shop"].map((entity) => ({ role: "member", entity })));
  const keyAt = (entity: string) => as<{ id: string }>(mia, `${base}/keys`, { name: `At ${entity}`, entity });
  const [inSearch, inShop] = [await keyAt("search"), await keyAt("shop")];
  await join(page, account, `${unique("pat")}@acme.test`, { role: "project_admin", entity: "search" });
  const dialog = page.getByRole("dialog");

  await page.goto(`${url}/console/#/${account}/members`);
  await page.getByRole("row", { name: new RegExp(email) }).click();
  await page.getByRole("button", { name: /^Remove role/ }).click();
  await expect(dialog).toContainText("are refused at once");
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await chooseAction(page, "Remove");
  await expect(dialog).toContainText("keeps their other access");
  await expect(dialog).toContainText("At search");
  await expect(dialog).not.toContainText(/shop/i);
  await dialog.getByRole("button", { name: "Remove" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${base}/keys/${inShop.id}`)).toMatchObject({ status: "active" });
  expect(faults).toEqual([]);

  const { owner } = (await ask(`${base}/keys/${inShop.id}`)) as { owner: { id: string } };
  await ask(`${base}/members/${owner.id}/roles`, "PUT", { roles: [] });
  const herFaults = await watch(mia);
  await mia.goto(`${url}/console/#/${account}/home`);
  await mia.getByRole("link", { name: "At search" }).click();
  await expect(mia.getByText("You no longer have a role where this key is charged")).toBeVisible();
  await chooseAction(mia, "Revoke");
  await mia.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await expect(mia.getByText("This key is revoked")).toBeVisible();
  expect(await ask(`${base}/keys/${inSearch.id}`)).toMatchObject({ status: "revoked" });
  expect(herFaults).toEqual([]);
});

test("a project's admin is offered for a guest only what they may do", async ({ page, browser }) => {
  const account = await emptyAccount("guest");
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "shop", type: "project", name: "Shop" }] });
  const email = `${unique("mia")}@acme.test`;
  await join(await (await browser.newContext()).newPage(), account, email, { role: "member", entity: "shop" });
  await join(page, account, `${unique("pat")}@acme.test`, { role: "project_admin", entity: "search" });
  const roles = [{ role: "member", entity: "search" }];
  const { id } = await as<{ id: string }>(page, `/v1/accounts/${account}/members`, { email, roles });
  expect((await page.request.post(`${url}/v1/accounts/${account}/members/${id}/sign-out`)).status()).toBe(403);
  await page.goto(`${url}/console/#/${account}/members?person=${id}`);
  await page.getByRole("button", { name: /^More for/ }).click();
  await expect(page.getByRole("menuitem")).toHaveText(["Revoke keys", "Suspend", "Remove"]);
  await expect(page.getByRole("button", { name: /end date/ })).toHaveCount(0);

  await page.getByRole("menuitem", { name: "Suspend" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("in your part of the account");
  await expect(dialog).not.toContainText(/shop/i);
  await dialog.getByRole("button", { name: "Suspend" }).click();
  const reinstate = page.getByRole("button", { name: "Reinstate" });
  await expect(reinstate).toBeVisible();
  const stored: unknown = await ask(`/v1/accounts/${account}/members/${id}`);
  expect(stored).toMatchObject({ status: "active", suspended_in: ["search"] });
  await reinstate.click();
  await expect(reinstate).toHaveCount(0);
});
