// No form loses what was entered, and a creation that is repeated after a lost response makes one object.
import type { Page } from "@playwright/test";
import { emptyAccount, unique } from "./company";
import { ask, check, expect, signIn, test } from "./console";

type Creation = {
  place: string;
  opener: string;
  /** The texts to type, by the labels of their fields. */
  fields: Record<string, string>;
  action: string;
  /** The path of the write and of the list, below the account. */
  resource: string;
};

const creations: Creation[] = [
  {
    place: "keys",
    opener: "New key",
    fields: { Name: "ci", "Charged to": "search" },
    action: "Create",
    resource: "keys",
  },
  { place: "policies", opener: "New policy", fields: { Name: "Strict" }, action: "Create", resource: "policies" },
  {
    place: "budgets?entity=search",
    opener: "New budget",
    fields: { Limit: "20" },
    action: "Create",
    resource: "assignments",
  },
  {
    place: "members",
    opener: "Invite",
    fields: { Email: `${unique("ada")}@acme.test` },
    action: "Invite",
    resource: "members",
  },
  {
    place: "alerts?view=channels",
    opener: "New channel",
    fields: { Name: "ops", Address: "http://127.0.0.1:9/hook" },
    action: "Create",
    resource: "channels",
  },
];

const waysOut: Record<string, (page: Page) => Promise<unknown>> = {
  "a click outside": (page) => page.mouse.click(5, 5),
  Escape: (page) => page.keyboard.press("Escape"),
  Back: (page) => page.evaluate("history.back()"),
};

for (const { place, opener, fields, action, resource } of creations) {
  test(`“${opener}” keeps its work, and creates once`, async ({ page }) => {
    const account = await emptyAccount("work");
    const path = `/v1/accounts/${account}/${resource}`;
    const listed = async () => ((await ask(path)) as { items: unknown[] }).items.length;
    const before = await listed();
    await signIn(page, `/${account}/${place}`);
    const question = page.getByRole("dialog", { name: "Discard your changes?" });
    const form = page.getByRole("dialog").filter({ has: page.locator("form") });
    const field = (label: string) =>
      form
        .getByRole("textbox", { name: label })
        .or(form.getByRole("combobox", { name: label }))
        .first();
    const [label, text] = Object.entries(fields)[0]!;
    async function openForm() {
      await page.getByRole("button", { name: opener, exact: true }).first().click();
      await expect(form.locator("input:focus")).toHaveCount(1);
    }

    for (const [way, leave] of Object.entries(waysOut)) {
      await openForm();
      await leave(page);
      await expect(form, `an unchanged form closes by ${way}`).toBeHidden();

      await openForm();
      await field(label).fill(text);
      const address = page.url();
      await leave(page);
      await question.getByRole("button", { name: "Keep editing" }).click();
      await expect(page).toHaveURL(address);
      await expect(field(label), `after ${way}`).toHaveValue(text);
      await leave(page);
      await question.getByRole("button", { name: "Discard" }).click();
      await expect(form).toBeHidden();
    }

    let isLost = false;
    await page.route(`**${path}{,/*}`, async (route) => {
      if (isLost || route.request().method() === "GET") return route.continue();
      isLost = true;
      await route.fetch();
      await route.abort();
    });
    await openForm();
    for (const [name, value] of Object.entries(fields)) await field(name).fill(value);
    await form.getByRole("heading").first().click(); // closes a list of suggestions
    const send = form.getByRole("button", { name: action, exact: true });
    await send.click();
    await expect(form).toContainText("No response");
    await send.click();
    await expect(form).toBeHidden();
    expect(await listed()).toBe(before + 1);
    if (resource === "keys") {
      const key = await page.getByLabel("Secret", { exact: true }).innerText();
      expect(await check({ key, model: "gpt-4o" })).toMatchObject({ allowed: true });
    }
  });
}

test("ticks outlast a search", async ({ open }) => {
  const account = await emptyAccount("ticks");
  for (const name of ["prod", "batch"]) await ask(`/v1/accounts/${account}/keys`, "POST", { name, entity: "search" });
  const page = await open(`/${account}/keys`);
  await page.getByRole("checkbox", { name: "Select prod" }).check();
  await page.getByRole("searchbox", { name: "Find a key" }).fill("batch");
  await expect(page.getByText("1 selected but not shown")).toBeVisible();
  await page.getByRole("checkbox", { name: "Select batch" }).check();
  await expect(page.getByRole("button", { name: "Bind 2 keys to a policy" })).toBeVisible();
});
