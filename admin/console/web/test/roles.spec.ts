// Every page as every built-in role, and as a custom role for each permission: nothing fails, and nothing is offered that the node forbids.
import type { Locator, Page } from "@playwright/test";
import { as, dollars, emptyAccount, invite, join, unique } from "./company";
import { ask, check, expect, ingest, settling, test, url, watch } from "./console";
import { generatedAccount } from "./generated";
import { everyView, goTo, openAccount } from "./views";

const spend = ["Overview", "Budgets", "Explore", "Ledger", "Refusals", "Alerts", "Approvals"];
const all = [...spend, "Keys", "Policies", "Members", "Teams", "Audit", "Statements", "Prices", "Providers", "Settings"];

/** Where each role is held in a new account and in the demo, and the menu that it has. */
const roles = {
  owner: { at: "", demo: "acme", menu: ["Home", ...all] },
  auditor: { at: "", demo: "acme", menu: all },
  finance: { at: "", demo: "acme", menu: ["Overview", "Budgets", "Explore", "Ledger", "Refusals", "Teams", "Statements", "Prices"] },
  org_admin: { at: "eng", demo: "acme-inc", menu: [...spend, "Members", "Teams", "Statements", "Prices"] },
  project_admin: { at: "search", demo: "chatbot", menu: ["Home", ...spend, "Keys", "Policies", "Members", "Teams", "Prices"] },
  team_lead: { at: "crawl", demo: "support", menu: ["Home", ...spend, "Keys", "Members", "Teams", "Prices"] },
  member: { at: "search", demo: "chatbot", menu: ["Home", "Explore", "Ledger", "Refusals", "Keys"] }, // and Approvals after a first request
};

/** Opens the first row, if there is one, and expects no error. */
async function expectNoError(page: Page, settled: () => Promise<void>, faults: string[]) {
  const opened = await rowsOf(page).evaluateAll((rows) => rows[0]?.dispatchEvent(new MouseEvent("click", { bubbles: true })) !== undefined);
  if (opened) await settled();
  expect(await page.locator('[role="alert"]:visible').allTextContents(), page.url()).toEqual([]);
  expect(faults, page.url()).toEqual([]);
}

const rowsOf = (page: Page) => page.locator("#main .row[data-index]");
const namesOf = (buttons: Locator) => buttons.evaluateAll((all) => all.map((b) => b.getAttribute("aria-label") ?? b.textContent));

/** Finds a button and clicks it in one step: between two, a refresh may take buttons away. */
const press = (buttons: Locator, name: string) => buttons.evaluateAll((all, name) => {
  all.find((b) => (b.getAttribute("aria-label") ?? b.textContent) === name)?.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true }));
}, name);

/** Buttons that change nothing. */
const reads = /^(Time:|Export|Choose a file|Check again|Verify|Replay|Show up to|Filter by)/;

const addTeam = (account: string) => ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "crawl", type: "team", parent: "search" }] });

for (const [i, [role, { at, demo, menu }]] of Object.entries(roles).entries()) {
  test(`${role}: every page opens without an error, in an empty account, a generated one and the demo`, async ({ page }) => {
    test.setTimeout(300_000); // up to seventy views, on a busy machine
    const faults = await watch(page), settled = settling(page);
    const empty = await emptyAccount(role), email = `${unique(role)}@acme.test`;
    if (role === "team_lead") await addTeam(empty);
    await join(page, empty, email, { role, entity: at || empty });
    const generated = await generatedAccount(Number(process.env.BURSAR_SEED ?? 1) + i);
    if (role === "team_lead") await addTeam(generated);
    await join(page, generated, email, { role, entity: at || generated });
    await join(page, "acme", email, { role, entity: demo });
    for (const account of [empty, generated, "acme"]) {
      await openAccount(page, account);
      await expect(page.locator("#main h1")).toHaveText(role === "member" ? "Home" : "Overview");
      const hasTeams = account !== empty || role === "team_lead";
      await everyView(page, menu.map((name) => (name === "Teams" && !hasTeams ? "Projects" : name)), settled, async () => {
        await expectNoError(page, settled, faults);
        if (role === "auditor") expect((await namesOf(page.locator("#main button.mantine-Button-root"))).filter((name) => !reads.test(name)), `offered to an auditor at ${page.url()}`).toEqual([]);
      });
    }
    await goTo(page, `/${empty}/cluster`);
    await expect(page.getByRole("heading", { level: role === "owner" ? 1 : undefined, name: role === "owner" ? /^Cluster$/ : "Your role does not include Cluster" })).toBeVisible(); // the demo is the first account
    expect(faults).toEqual([]);
  });
}

/** One of everything, at each level of an account, so that every role sees things that are not its own to change. */
async function furnish(page: Page, account: string, role: string) {
  const path = `/v1/accounts/${account}`, put = (what: string, body: unknown) => ask(`${path}/${what}`, "PUT", body);
  const budgets = [{ capability: "usd", limit: dollars(1), cadence: "month" }];
  await put("entities", { entities: [{ id: "ads", type: "project", parent: "eng" }] });
  const { assignments } = (await put("assignments", { assignments: ["search", "crawl"].map((entity) => ({ entity, ...budgets[0] })) })) as { assignments: { id: string }[] };
  await Promise.all([
    put("defaults/users", { under: "search", subject: "end_user", budgets }),
    put("policies/all", { default: true }),
    put("policies/above", {}).then(() => put("policies/above/bindings", { entities: ["eng", "crawl"] })),
    put("channels/search", { type: "email", to: ["search@acme.test"], entity: "search" }),
    invite(account, `${unique("two")}@acme.test`, "Two", { role: "member", entity: "search" }, { role: "member", entity: "ads" }),
    ask(`${path}/keys`, "POST", { name: "shared", entity: "crawl" }),
    ...assignments.map(({ id }) => ask(`${path}/requests`, "POST", { assignment: id, amount: 1 })),
    ingest({ id: "call", account, entities: ["crawl"], usage: { requests: 1, usd: dollars(0.5) } }),
  ]);
  const own = role === "member" || role === "project_admin" ? await as<{ secret: string }>(page, `${path}/keys`, { name: "own", entity: "search", own: true }) : undefined;
  await check({ ...(own ? { key: own.secret } : { account, entities: ["crawl"] }), usage: { usd: dollars(0.9) } });
}

const ledgerPages = ["Overview", "Explore", "Ledger", "Refusals", "Prices"];

/** The menu of a role with one permission of a resource, or else with the one that is named. Any action includes reading. */
const menus: Record<string, string[]> = {
  "entity:read": [], entity: ["Overview", "Budgets"], assignment: ["Overview", "Budgets"], key: ["Keys"], "key:own": ["Home", "Explore", "Ledger", "Refusals", "Keys"], policy: ["Policies"],
  member: ["Members"], role: ["Members"], ledger: ledgerPages, statement: ["Statements"], alert: ["Alerts"], request: ["Approvals"],
  usage: ["Explore"], credit: ["Overview", "Budgets"],
  provider: ["Prices", "Providers"], content: ["Policies", "Settings"], audit: ["Audit"], token: ["Settings"], account: ["Prices", "Settings"],
};

/** These belong to no entity, so a role below the account has no page for them. */
const ofAccount = ["provider", "content", "audit", "token", "account"];

for (const [tier, at] of [["account", ""], ["project", "search"]] as const) {
  test(`a custom role at ${tier} level with one permission can use its pages`, async ({ page }) => {
    test.setTimeout(300_000); // about a hundred views, on a busy machine
    const faults = await watch(page), settled = settling(page);
    const { items } = (await ask("/v1/accounts/acme/roles")) as { items: { id: string; permissions: string[] }[] };
    // An account for each permission, so that one page load serves them all.
    const email = `${unique(tier)}@acme.test`, cases = [];
    for (const permission of items.find((r) => r.id === "owner")!.permissions) {
      const resource = permission.split(":")[0]!, account = await emptyAccount(tier);
      const menu = at && ofAccount.includes(resource) ? [] : menus[permission] ?? menus[resource]!;
      await Promise.all([ask(`/v1/accounts/${account}/roles/one`, "PUT", { name: "One", tier, permissions: [permission] }), menu.length && addTeam(account).then(() => furnish(page, account, "one"))]);
      await join(page, account, email, { role: "one", entity: at || account });
      cases.push({ permission, account, menu });
    }
    const { accounts } = (await (await page.request.get(`${url}/v1/me`)).json()) as { accounts: { account: string; menus: string[] }[] };
    for (const { permission, account, menu } of cases) {
      expect(accounts.find((a) => a.account === account)!.menus, permission).toHaveLength(menu.length);
      if (menu.length) await test.step(permission, async () => {
        await openAccount(page, account);
        await everyView(page, menu, settled, () => expectNoError(page, settled, faults));
      });
    }
  });
}

const dismisses = /^(Close|Cancel|Done|Copy)/;
const final = /^(Delete|Revoke|Remove|Archive|Deny|Forget|Withdraw|Approve|More for)/; // these end what is open, so they come last

/** Opens a menu and chooses its first item that is not yet tried, if any. A menu closes when its panel is drawn anew, and hides while its button is out of view. */
async function chooseNext(button: Locator, tried: string[]) {
  const items = button.page().getByRole("menuitem"), soon = { timeout: 3_000 };
  let name: string | undefined;
  await expect(async () => {
    name = undefined;
    if (!(await button.count())) return; // an earlier item can remove what the menu is for
    await button.scrollIntoViewIfNeeded(soon);
    if ((await button.getAttribute("aria-expanded", soon)) !== "true") await button.dispatchEvent("click", {}, soon);
    await items.first().waitFor(soon);
    name = (await items.allTextContents()).find((label) => !tried.includes(label));
    await (name ? items.getByText(name, { exact: true }) : button).dispatchEvent("click", {}, soon);
  }).toPass({ timeout: 45_000 });
  if (name) tried.push(name);
  return name;
}

/** Fills what a form requires, and submits it. place is an entity at which the role may act. */
async function submit(form: Locator, place: string) {
  await form.locator("details").evaluateAll((groups) => groups.forEach((g) => g.setAttribute("open", "")));
  for (const field of await form.locator('input[required]:enabled, input[inputmode="decimal"]').all()) {
    const kind = await field.evaluate((e: HTMLInputElement) => (e.value ? "" : e.getAttribute("role") ?? (e.inputMode || e.labels?.[0]?.textContent)));
    if (kind) await field.fill({ combobox: place, decimal: "2", email: `${unique("new")}@acme.test`, "Address *": `${url}/hook` }[kind] ?? unique("new"));
  }
  const button = form
    .locator('button[type="submit"], .mantine-Group-root > button:last-of-type:not([data-variant="default"])')
    .and(form.locator(":enabled"))
    .last();
  if (await button.count()) await button.dispatchEvent("click");
}

// An owner may do everything in an account, and an auditor is offered nothing. What finance may do is in chargeback.spec.ts.
for (const [role, { at, menu }] of Object.entries(roles).slice(3)) {
  test(`${role}: no button answers 403`, async ({ page }) => {
    test.setTimeout(300_000); // dozens of forms, on a busy machine
    const faults = await watch(page), settled = settling(page);
    const account = await emptyAccount(role), place = role === "org_admin" ? "search" : "crawl";
    const written = new Set<string>();
    page.on("response", (r) => { if (r.request().method() !== "GET" && r.ok() && !/\/(names|explain|check|(default-)?simulations)$/.test(r.url())) written.add(`${r.request().method()} ${r.url().split("/")[6]}`); });
    await addTeam(account);
    await join(page, account, `${unique(role)}@acme.test`, { role, entity: at || account });
    await furnish(page, account, role);

    const dialog = page.getByRole("dialog");
    const follow = async (what: string) => {
      await settled();
      const form = (await dialog.count()) ? dialog : page.locator("aside form.limit");
      if (await form.count()) await submit(form.first(), place);
      await settled();
      if (await dialog.count()) await dialog.getByRole("button", { name: "Close", exact: true }).dispatchEvent("click", {}, { timeout: 1 }).catch(() => {}); // it may be closing by itself
      await expect(dialog).toHaveCount(0);
      expect(faults.filter((f) => !/status of (400|404|409)/.test(f)), `${what} at ${page.url()}`).toEqual([]);
    };
    const chooseAll = async (named: Locator) => {
      const menu = page.locator(`[id="${await named.getAttribute("id")}"]`); // a rename changes its label
      const tried = ["Archive", "Delete", "Move"]; // the first two would end what later pages show, and a move needs a second place
      while (await chooseNext(menu, tried)) await follow(tried.at(-1)!);
    };
    const pressAll = async (within: Locator) => {
      const buttons = within.locator("button:enabled:not([role='tab'], form.limit *)");
      const names = () => namesOf(buttons);
      const start = page.url();
      for (const name of [...new Set(await names())].filter((n) => n && !reads.test(n) && !dismisses.test(n) && n !== "Delete budget").sort((a, b) => Number(final.test(a)) - Number(final.test(b)))) {
        if (page.url() !== start) await goTo(page, start).then(settled);
        if (!(await names()).includes(name)) continue;
        if (name.startsWith("More for")) await chooseAll(within.getByRole("button", { name, exact: true }).first());
        else await press(buttons, name).then(() => follow(name));
      }
    };

    await openAccount(page, account);
    await everyView(page, menu, settled, async () => {
      const start = page.url();
      if (start.endsWith("view=fullest")) return; // it opens the panels of the tree
      if (start.endsWith("/teams")) await goTo(page, `${start}?team=crawl`).then(settled).then(() => pressAll(page.locator("#main").locator(".head, .card")));
      const opens = await rowsOf(page).evaluateAll((rows) => rows.slice(0, 4).map((r) => (r.hasAttribute("data-id") ? `[data-id="${r.getAttribute("data-id")}"]` : `[data-entity="${r.getAttribute("data-entity")}"]`)));
      for (const row of opens.map((selector) => page.locator(`#main ${selector}`))) {
        if (!(await row.count())) continue;
        await row.dispatchEvent("click");
        await settled();
        await pressAll(page.getByRole("complementary"));
      }
      await goTo(page, start).then(settled);
      await pressAll(page.locator("#main").locator(".head, .card"));
    }, ["Overview", "Explore", "Prices"]);
    const expected = { org_admin: ["PUT assignments", "POST members", "POST requests"], project_admin: ["DELETE keys", "PUT policies", "PUT channels", "PUT defaults"], team_lead: ["POST members", "POST keys"], member: ["POST keys", "DELETE keys", "POST requests"] }[role];
    expect([...written], "what the buttons changed").toEqual(expect.arrayContaining(expected!));
  });
}
