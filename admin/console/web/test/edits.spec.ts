// A page saves only what was changed in it, so it undoes nothing that was changed elsewhere while it was open.
import type { Page } from "@playwright/test";
import { ask, expect, signIn, test } from "./console";

async function newAccount(purpose: string) {
  const id = `${purpose}-${Date.now()}`;
  await ask(`/v1/accounts/${id}`, "PUT", { name: "Edits", timezone: "Europe/Berlin" });
  return { id, path: `/v1/accounts/${id}` };
}

/** Lets a write come between a page's last read and its next edit. */
async function beforeNextEdit(page: Page, write: () => Promise<unknown>) {
  await page.route("**/v1/edit", (route) => write().then(() => route.continue()), { times: 1 });
}

async function blockModel(page: Page, model: string) {
  const dialog = page.getByRole("dialog");
  await dialog.getByText("Models", { exact: true }).first().click();
  await dialog.getByRole("combobox", { name: "Blocked models" }).fill(model);
  await dialog.getByRole("combobox", { name: "Blocked models" }).press("Enter");
}

test("two tabs that edit one policy both have their way", async ({ open }) => {
  const account = await newAccount("tabs");
  const policy = `${account.path}/policies/careful`;
  const budget = { capability: "usd", limit: 20e9, cadence: "day", carry_over: { max: 5e9, debt: false } };
  await ask(policy, "PUT", { name: "Careful", models: { block: ["o1*"] }, budgets: [budget] });
  const first = await open(`/${account.id}/policies?policy=careful`);
  const second = await first.context().newPage();
  await signIn(second, `/${account.id}/policies?policy=careful`);
  for (const tab of [first, second]) await tab.getByRole("button", { name: /^Edit/ }).first().click();

  await first.getByRole("dialog").getByRole("textbox", { name: "Name" }).fill("Very careful");
  await blockModel(first, "opus*");
  await blockModel(second, "gpt-4o*");
  for (const tab of [first, second]) {
    await tab.getByRole("dialog").getByRole("button", { name: "Save", exact: true }).click();
    await expect(tab.getByRole("dialog")).toBeHidden();
  }
  expect(await ask(policy)).toMatchObject({
    name: "Very careful",
    models: { block: ["o1*", "opus*", "gpt-4o*"] },
    budgets: [{ limit: 20e9, carry_over: { max: 5e9 } }],
  });
});

test("unbinding one customer leaves a new one on the plan", async ({ open }) => {
  const account = await newAccount("plans");
  const bindings = `${account.path}/policies/free/bindings`;
  const entities = ["initech", "hooli"].map((id) => ({ id, type: "project" }));
  await ask(`${account.path}/entities`, "PUT", { entities });
  await ask(`${account.path}/policies/free`, "PUT", {});
  await ask(bindings, "PUT", { entities: ["initech"] });
  const page = await open(`/${account.id}/policies?policy=free`);
  await beforeNextEdit(page, () => ask(`${account.path}/entities/hooli/policies`, "PUT", { policies: ["free"] }));
  await page.getByRole("button", { name: /^Unbind/ }).click();
  await expect.poll(() => ask(bindings)).toMatchObject({ entities: ["hooli"] });
});

test("a form that stays open can undo what it has saved", async ({ open }) => {
  const account = await newAccount("retention");
  const page = await open(`/${account.id}/settings?show=retention`);
  for (const days of [400, null]) {
    await page.getByRole("checkbox", { name: "Keep all lines forever" }).click();
    await page.getByRole("button", { name: "Save" }).click();
    await expect.poll(() => ask(`${account.path}/retention`)).toMatchObject({ days });
  }
});

test("a new budget takes the account's zone, and the audit trail words its changes", async ({ open }) => {
  const account = await newAccount("aligned");
  const page = await open(`/${account.id}/settings`);
  await ask(`${account.path}/entities`, "PUT", { entities: [{ id: "web", type: "project", name: "Web shop" }] });
  for (const limit of [20e9, 35.5e9]) {
    const assignments = [{ entity: "web", capability: "usd", limit, cadence: "month" }];
    const written: unknown = await ask(`${account.path}/assignments`, "PUT", { assignments });
    expect(written).toMatchObject({ assignments: [{ cadence: { timezone: "Europe/Berlin" } }] });
  }
  await open(`/${account.id}/audit?action=assignment.`);
  const row = page.getByRole("row", { name: /The root token changed/ });
  await expect(row).toContainText("monthly budget of Web shop");
  await expect(row).toContainText("limit from $20.00 to $35.50");
  await row.click();
  await expect(page.getByRole("complementary").getByRole("row", { name: "limit" })).toHaveText("limit$20.00$35.50");
});
