// Each action of docs/people.md#who-changes-what that a lead may take, and the jobs of a team's admin and of finance.
// leads.spec.ts has the cells about limits, end dates and a stolen device.
import type { Page } from "@playwright/test";
import { as, dollars, emptyAccount, join, unique } from "./company";
import { ask, check, chooseAction, expect, ingest, test, url, watch } from "./console";

type Key = { id: string; secret: string; member: string };
type Member = { email: string; roles: { role: string; entity: string }[] };

async function office(page: Page) {
  const account = await emptyAccount("jobs");
  const path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "web", type: "team", name: "Web", parent: "search" }] });
  const assignments = [{ entity: "web", capability: "usd", limit: dollars(500), cadence: "month" }];
  await ask(`${path}/assignments`, "PUT", { assignments });
  const dialog = page.getByRole("dialog");
  return {
    account,
    path,
    dialog,
    go: (place: string) => page.goto(`${url}/console/#/${account}/${place}`),
    press: (name: string | RegExp) => page.getByRole("button", { name, exact: true }).first().click(),
    submit: (name: string | RegExp) => dialog.getByRole("button", { name, exact: true }).click(),
    rolesOf: async (email: string) => {
      const { items } = (await ask(`${path}/members`)) as { items: Member[] };
      return items.find((m) => m.email === email)?.roles.map((r) => `${r.role} at ${r.entity}`);
    },
  };
}

const decision = async (key: string, usd = 1) =>
  ((await check({ key, usage: { usd: dollars(usd) }, wait_ms: 9000 })) as { code: string }).code;

test("a lead invites, imports, finds, appoints, pauses and removes", async ({ page, browser }) => {
  const { account, path, dialog, go, press, submit, rolesOf } = await office(page);
  const ada = `${unique("ada")}@acme.test`;
  const hers = await (await browser.newContext()).newPage();
  await join(hers, account, ada, { role: "member", entity: "web" });
  const key = await as<Key>(hers, `${path}/keys`, { name: "laptop", entity: "web" });
  const shared = (await ask(`${path}/keys`, "POST", { name: "nightly", entity: "web", leads_may_rotate: true })) as Key;
  await ingest({ id: "tagged", key: key.secret, subjects: { feature: "atlas" }, usage: { usd: dollars(1) } });
  await join(page, account, `${unique("lee")}@acme.test`, { role: "team_lead", entity: "web" });

  await go("members?new=member");
  await dialog.getByLabel("Email").fill("hire@acme.test");
  await submit("Invite");
  await submit("Done");
  expect(await rolesOf("hire@acme.test")).toEqual(["member at web"]);

  await go("members?new=import");
  const buffer = Buffer.from("email\nrow@acme.test\n");
  await dialog.locator("input[type=file]").setInputFiles({ name: "team.csv", mimeType: "text/csv", buffer });
  await submit(/^Import/);
  await expect.poll(() => rolesOf("row@acme.test")).toEqual(["member at web"]);

  await go("explore");
  await page.getByRole("combobox", { name: "Group", exact: true }).click();
  await page.getByRole("option", { name: /feature/i }).click();
  await expect(page.getByRole("row", { name: /atlas/ })).toContainText("$1.00");

  await go("teams?team=web");
  await expect(page.getByRole("listitem", { name: "hire@acme.test" })).toBeVisible();

  await go("keys");
  await page.getByRole("row", { name: /nightly/ }).click();
  await chooseAction(page, "Disable");
  await expect.poll(() => decision(shared.secret)).toBe("key_disabled");
  await press("Enable");
  await expect.poll(() => decision(shared.secret)).toBe("ok");
  await chooseAction(page, "Rotate");
  await submit("Rotate");
  await expect(dialog).toContainText(/bk_\w{30}/);
  expect(await decision(/bk_\w{30,}/.exec(await dialog.innerText())![0])).toBe("ok");

  await go(`members?person=${key.member}`);
  await press("Add role");
  await dialog.getByRole("combobox", { name: "Role" }).click();
  await expect(page.getByRole("option")).toHaveText(["Member", "Team lead"]);
  await page.getByRole("option", { name: "Team lead" }).click();
  await dialog.getByLabel("Until").fill("2099-04-01");
  await submit("Save");
  await expect.poll(() => rolesOf(ada)).toEqual(["member at web", "team_lead at web"]);
  await expect(page.locator("#main")).toContainText("2099");
  await page
    .getByRole("button", { name: /^Remove.*role/ })
    .nth(1)
    .click();
  await expect.poll(() => rolesOf(ada)).toEqual(["member at web"]);

  await chooseAction(page, "Sign out");
  await submit("Sign out");
  await expect.poll(async () => (await hers.request.get(`${url}${path}/keys`)).ok()).toBe(false);
  await chooseAction(page, "Suspend");
  await submit("Suspend");
  await expect.poll(() => decision(key.secret)).not.toBe("ok");
  await press("Reinstate");
  await expect.poll(() => decision(key.secret)).toBe("ok");
  await chooseAction(page, "Remove");
  await submit("Remove");
  await expect.poll(() => decision(key.secret)).not.toBe("ok");
});

test("a new team's admin makes a service's key, which stops at the team's budget", async ({ open, page, browser }) => {
  const { account, path, dialog, press, submit, rolesOf } = await office(page);
  const budgets = [{ capability: "usd", limit: dollars(100), cadence: "month" }];
  await ask(`${path}/defaults/each`, "PUT", { subject: "member", budgets });
  await ask(`${path}/policies/short`, "PUT", { default: true, max_key_days: 90 });
  const lee = `${unique("lee")}@acme.test`;
  await open(`/${account}/teams`);
  await press(/^Add (a )?team/);
  await dialog.getByLabel("Name").fill("Lab");
  await dialog.getByLabel("Lead", { exact: true }).fill(lee);
  await dialog.getByLabel("Make them a team admin").check();
  await expect(dialog.getByRole("button", { name: "Add team" })).toBeDisabled();
  await dialog.getByLabel("Team budget").fill("500");
  await submit("Add team");
  await expect.poll(() => rolesOf(lee)).toEqual(["project_admin at lab"]);

  const his = await (await browser.newContext()).newPage();
  await join(his, account, lee, { role: "project_admin", entity: "lab" });
  const faults = await watch(his);
  await his.goto(`${url}/console/#/${account}/keys?new=key`);
  const form = his.getByRole("dialog");
  await form.getByLabel("Name").fill("service");
  await expect(form.getByLabel("Expires")).toHaveAccessibleDescription(/in 90 days, unless it is rotated/);
  await form.getByRole("button", { name: "Create" }).click();
  await expect(form).toContainText(/bk_\w{30}/);
  const secret = /bk_\w{30,}/.exec(await form.innerText())![0];
  expect(await decision(secret, 501)).toBe("exceeds_limit");
  expect(await decision(secret, 400)).toBe("ok");
  expect(faults).toEqual([]);
});

test("finance with the books enters a cost center, and voids no call", async ({ page }) => {
  const { account, path, dialog, go, submit } = await office(page);
  await ingest({ id: "call", account, entities: ["web"], usage: { usd: dollars(50) } });
  await join(page, account, `${unique("fin")}@acme.test`, { role: "bookkeeper", entity: account });
  const faults = await watch(page);
  await go("teams?team=web");
  await chooseAction(page, "Cost center");
  await dialog.getByRole("textbox", { name: "Cost center" }).fill("4100");
  await submit("Save");
  await expect.poll(() => ask(`${path}/entities/web`)).toMatchObject({ metadata: { cost_center: "4100" } });
  expect(faults).toEqual([]);
  const data = { kind: "void", event_id: "call", reason: "no" };
  expect((await page.request.post(`${url}${path}/adjustments`, { data })).status()).toBe(403);
});
