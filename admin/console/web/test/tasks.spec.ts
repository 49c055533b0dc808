import type { Locator, Page } from "@playwright/test";
import { dollars, emptyAccount, unique } from "./company";
import { ask, barriers, check, expect, ingest, test } from "./console";

const maxClicks = 8;

/** Does a task with the mouse alone, and counts the clicks that the page gets. A field costs one, unless it has the focus. */
async function byMouse(page: Page, task: string, fill: (form: { type: (label: string, text: string) => Promise<void>; choose: (label: string, option: string) => Promise<void>; dialog: Locator }) => Promise<void>) {
  await page.evaluate(() => addEventListener("mousedown", () => { document.body.dataset.clicks = String(Number(document.body.dataset.clicks ?? 0) + 1); }, true));
  await page.getByRole("button", { name: task }).click();
  const dialog = page.getByRole("dialog", { name: task });
  await expect.poll(() => barriers(page)).toEqual([]);
  await fill({
    dialog,
    async type(label, text) {
      const field = dialog.getByRole("textbox", { name: label, exact: true });
      if (!(await field.evaluate((e) => e === document.activeElement))) await field.click();
      await field.fill(text);
    },
    async choose(label, option) {
      await dialog.getByRole("combobox", { name: label }).click();
      await page.getByRole("option", { name: option }).click();
    },
  });
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(dialog).toBeHidden();
  const clicks = Number(await page.locator("body").getAttribute("data-clicks"));
  console.log(`${task}: ${clicks} clicks`);
  expect(clicks).toBeLessThanOrEqual(maxClicks);
}

async function rolesOf(account: string) {
  const { items } = await ask(`/v1/accounts/${account}/members`) as { items: { email: string; roles: { role: string; entity: string }[] }[] };
  return items.map((m) => `${m.email.split("@")[0]} ${m.roles.map((r) => `${r.role}=${r.entity}`).join()}`).sort();
}

test("one form adds a team with its budget, its lead and its members", async ({ open }) => {
  const account = await emptyAccount("team"), path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "web", type: "project", parent: "eng", name: "Website" }] });
  const page = await open(`/${account}/overview`);
  await byMouse(page, "Add a team", async ({ type, choose, dialog }) => {
    await type("Name", "Search");
    await expect(dialog).toContainText("This name is taken");
    await type("Name", "Research");
    await type("Team budget", "500");
    await type("Lead", "ada@initech.test");
    await choose("Part of", "Website");
    await type("Members", "bob@initech.test, Ada <ada@initech.test>; cy@initech.test");
    await dialog.getByRole("button", { name: "Add team" }).click();
    await expect(dialog.getByRole("status")).toHaveText("Research is ready, with $500.00 a month.");
  });
  expect(await rolesOf(account)).toEqual(["ada team_lead=research", "bob member=research", "cy member=research"]);
  expect(await ask(`${path}/entities/research`)).toMatchObject({ type: "team", parent: "web" });
  expect(await ask(`${path}/assignments?entity=research`)).toMatchObject({ items: [{ limit: dollars(500) }] });
  expect(await ask(`${path}/defaults`)).toMatchObject({ items: [{ under: account, subject: "member", budgets: [{ limit: null }], team_limits: [{ entity: "research", limit: dollars(20) }], approval_limits: { usd: dollars(50) } }] });
  await expect(page.getByRole("region", { name: "Budget", exact: true })).toContainText("Each member gets $20.00/day");
});

test("one form lets leads approve, and keeps the rest of the default", async ({ open }) => {
  const account = await emptyAccount("leads"), path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "crawl", type: "team", parent: "search", name: "Crawl" }, { id: "rank", type: "team", parent: "search", name: "Rank" }] });
  const budgets = [{ capability: "usd", limit: dollars(15), models: ["claude-opus-*"], cadence: "week" }, { capability: "usd", limit: dollars(30), cadence: "week" }];
  await ask(`${path}/defaults/staff`, "PUT", { subject: "member", budgets });
  const before = await ask(`${path}/defaults/staff`) as { budgets: unknown };
  const page = await open(`/${account}/overview`);
  await byMouse(page, "Let leads approve", async ({ type, choose, dialog }) => {
    await type("A lead may approve up to", "75");
    await type("New lead", "ada@initech.test");
    await choose("Team to lead", "Rank");
    await dialog.getByRole("button", { name: "Save" }).click();
  });
  expect(await rolesOf(account)).toEqual(["ada team_lead=rank"]);
  expect(await ask(`${path}/defaults`)).toMatchObject({ items: [{ id: "staff", budgets: before.budgets, approval_limits: { usd: dollars(75) } }] });
  expect(await ask(`${path}/policies/wait-for-approval`)).toMatchObject({ wait_for_approval_ms: 540_000, wait_own_keys_only: true });
  expect(await ask(`${path}/policies/wait-for-approval/bindings`)).toMatchObject({ entities: [account] });
});

test("one form gives everybody a coding agent, and the tree then shows their budget", async ({ open }) => {
  const account = await emptyAccount("agents"), path = `/v1/accounts/${account}`;
  const page = await open(`/${account}/overview`);
  // The vendor is not asked.
  await page.route("**/providers/openai/test", (route) => route.fulfill({ json: { ok: true, message: "Connected.", models: [], latency_ms: 1 } }));
  await byMouse(page, "Give everybody a coding agent", async ({ type, dialog }) => {
    await dialog.getByText("Codex").click();
    await dialog.getByLabel("OpenAI API key").click();
    await page.keyboard.type("sk-very-secret");
    await type("Each member gets", "25");
    await type("Invite", "bob@initech.test cy@initech.test");
    expect(await dialog.locator("code").textContent()).not.toContain("sk-very-secret");
    await dialog.getByRole("button", { name: "Test and save" }).click();
    await expect(dialog.getByLabel("Commands")).toContainText("bursar run -- codex");
  });
  expect(await rolesOf(account)).toEqual(["bob member=search", "cy member=search"]);
  expect(await ask(`${path}/providers/openai`)).toMatchObject({ credential_set: true });
  await page.getByRole("navigation").getByRole("link", { name: "Budgets" }).click();
  await expect(page.getByRole("treegrid").getByRole("row")).toContainText([/Name/, "Each member: $25.00/day", ...Array<string>(2).fill("Default budgets apply")]);
});

test("a policy, a default, a budget and a guarantee say first whom they stop", async ({ open }) => {
  const account = await emptyAccount("stops"), path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "sales", type: "project", parent: "eng", name: "Sales" }] });
  await ask(`${path}/assignments`, "PUT", { assignments: [{ entity: "eng", capability: "usd", limit: dollars(100), cadence: "year", guarantee_allocations: false }, { entity: "search", capability: "usd", limit: dollars(95), cadence: "year", mode: "allocated" }] });
  await ask(`${path}/defaults/users`, "PUT", { subject: "end_user", budgets: [{ capability: "usd", limit: dollars(50), cadence: "year" }] });
  await ask(`${path}/policies/no-4o`, "PUT", { models: { block: ["gpt-4o"] } });
  await ingest({ id: "first", account, entities: ["sales"], model: "gpt-4o", subjects: { end_user: "u-1" }, usage: { usd: dollars(12) } });
  const salesCall = { account, entities: ["sales"], model: "gpt-4o", usage: { usd: 1 } };
  const page = await open(`/${account}/policies?policy=no-4o`), details = page.getByRole("complementary"), dialog = page.getByRole("dialog");
  const visit = (place: string) => page.goto(page.url().replace(/#.*/, `#/${account}/${place}`));
  await details.getByLabel("Bind to").fill("sales");
  await details.getByRole("button", { name: "Bind", exact: true }).click();
  await expect(details.getByRole("alert")).toContainText("This stops calls of Sales");

  await visit("budgets?view=defaults&default=users");
  await details.getByRole("button", { name: "Edit" }).click();
  await dialog.getByLabel("Limit", { exact: true }).fill("10");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog.getByRole("alert")).toContainText("This stops 1 end user at once");
  await dialog.getByRole("button", { name: "Cancel" }).click();

  await visit("budgets?entity=sales&new=budget");
  await dialog.getByLabel("Limit", { exact: true }).fill("10");
  await expect(dialog).toContainText("This stops Sales at once: it has already used $12.00");
  await dialog.getByRole("button", { name: "Cancel" }).click();

  await visit("budgets?entity=eng");
  await details.getByRole("switch", { name: "Keep other calls from using" }).click();
  await expect(details.getByRole("alert")).toContainText(/This stops Sales at once.*\$95\.00 remaining, but together they can spend only the \$88\.00/);
  expect(await check(salesCall)).toMatchObject({ allowed: true });
  await details.getByRole("button", { name: "Turn on anyway" }).click();
  await expect(page.getByRole("row", { name: "Sales" })).toContainText("Stopped");
  await expect.poll(() => check(salesCall)).toMatchObject({ allowed: false });
  await page.getByRole("row", { name: "Search" }).click();
  await expect(details).toContainText("Only $88.00 can be spent");
});

test("the search finds settings, actions and accounts", async ({ open }) => {
  const other = unique("findable");
  await ask(`/v1/accounts/${other}`, "PUT", { name: "Hooli" });
  const page = await open("/acme/overview"), dialog = page.getByRole("dialog");
  await page.keyboard.press("Control+k");
  const finds = { sso: "SSO", scim: "SCIM", slack: "Alert channels", wait: "Wait for approval", trust: "Trusted tokens", freeze: "Freeze the account", [other]: "Hooli",
    invite: "Invite a member", erase: "Erase a person", "delete account": "Delete the account", raise: "Change a person’s limit", openai: "New provider", logs: "Ledger", "rate limit": "Rate limits" };
  for (const [text, found] of Object.entries(finds)) {
    await dialog.getByRole("textbox", { name: "Search" }).fill(text);
    await expect(dialog.getByRole("button", { name: new RegExp(`^${found}`) }), text).toBeVisible();
  }
  await dialog.getByRole("button", { name: /^Rate limits/ }).click();
  await expect(page.getByRole("button", { name: "Add rate limit" })).toBeVisible();
});

test("an error names no field's path or permission's id", async ({ open }) => {
  const page = await open("/acme/settings");
  const problems: [object, string][] = [
    [{ errors: [{ field: "roles[0].entity", message: "This role is held at a project. Choose a project." }] }, "This role is held at a project. Choose a project."],
    [{ errors: [{ field: "rate_limits[1].burst", message: "The burst is too low. Raise it." }], detail: "rate_limits[1].burst: The burst is too low. Raise it." }, "The burst is too low. Raise it."],
    [{ detail: "You may not change keys here. Ask an admin.", code: "forbidden", permission: "key:write" }, "You may not change keys here. Ask an admin."],
    [{ detail: '"eng" has $5.00 of its $7.00 left to allocate.', numbers: { available: 5e9, limit: 7e9 } }, '"eng" has $5.00 of its $7.00 left to allocate.'],
    [{ code: "internal", detail: "the request could not be completed" }, "Something went wrong."],
  ];
  await page.getByRole("textbox", { name: "Name" }).fill("Another");
  for (const [problem, says] of problems) {
    await page.route("**/v1/accounts/acme", (route) => (route.request().method() === "PUT" ? route.fulfill({ status: 429, json: { code: "conflict", ...problem } }) : route.fallback()));
    await page.getByRole("button", { name: "Save" }).first().click();
    await expect(page.getByRole("alert").getByText(says, { exact: true })).toBeVisible();
    await expect(page.getByRole("alert").filter({ hasText: /\[\d\]|key:write/ })).toHaveCount(0);
  }
});
