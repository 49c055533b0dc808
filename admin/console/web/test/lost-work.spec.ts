// No form loses what was entered, and a creation that is repeated after a lost response makes one object.
import type { Locator, Page } from "@playwright/test";
import { emptyAccount, unique } from "./company";
import { ask, check, expect, signIn, test } from "./console";
import { serveServices, startIssuer } from "./services";

/** A text is typed, a list is typed as tags, and an option is chosen. */
type Fields = Record<string, string | string[] | { option: RegExp }>;

type Creation = {
  place: string;
  opener: string;
  /** By label. The first is a text. SERVICES, ISSUER and ACCOUNT stand for the test's own. */
  fields: Fields;
  action: string;
  /** The path of the write and of the list, below the account. A form without one is only left. */
  resource?: string;
  /** What is corrected after the response was lost. */
  corrected?: Fields;
  /** The form has no address of its own, so Back would leave the console. */
  isWithoutAddress?: boolean;
  /** The form begins with a choice, and focuses no field. */
  isUnfocused?: boolean;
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
  {
    place: "providers",
    opener: "New provider",
    fields: { Name: "eu", "API key": "sk-test", "Base URL": "SERVICES/v1", Budget: "5" },
    corrected: { Priority: "3" },
    action: "Test and save",
    resource: "providers",
    isUnfocused: true,
  },
  {
    place: "providers",
    opener: "New MCP server",
    fields: { Name: "exa", URL: "SERVICES/mcp" },
    action: "Test and save",
    resource: "mcp-servers",
  },
  {
    place: "providers",
    opener: "New export",
    fields: { Name: "logs", URL: "SERVICES/traces" },
    action: "Create",
    resource: "sinks",
    isWithoutAddress: true,
  },
  {
    place: "policies?view=guardrails",
    opener: "New guardrail",
    fields: { Name: "pii", URL: "SERVICES/scan" },
    action: "Test and save",
    resource: "guardrails",
  },
  {
    place: "budgets?view=defaults",
    opener: "New default",
    fields: { Limit: "20", ID: "each-person" },
    action: "Create",
    resource: "defaults",
    isUnfocused: true,
  },
  {
    place: "members?view=roles",
    opener: "New role",
    fields: { Name: "Helper", Permissions: { option: /./ } },
    action: "Create",
    resource: "roles",
    isWithoutAddress: true,
  },
  {
    place: "settings?show=trusts",
    opener: "New trust",
    fields: {
      Name: "jobs",
      Issuer: "ISSUER",
      Audience: "bursar",
      "Claims that must match": ["repo=search"],
      Key: { option: /^jobs/ },
    },
    action: "Create",
    resource: "trusts",
    isWithoutAddress: true,
  },
  {
    place: "settings?show=sign-in",
    opener: "New identity provider",
    fields: {
      Name: "okta",
      Issuer: "ISSUER",
      "Client ID": "c",
      "Client secret": "d",
      "Allowed email domains": ["ACCOUNT.test"],
    },
    action: "Create",
    resource: "identity-providers",
    isWithoutAddress: true,
  },
  {
    place: "settings?show=tokens",
    opener: "New token",
    fields: { Name: "ci" },
    action: "Create",
    isWithoutAddress: true,
  },
  { place: "customers?view=plans", opener: "New plan", fields: { Name: "Pro" }, action: "Create" },
  { place: "customers", opener: "New customer", fields: { Name: "Globex" }, action: "Create" },
];

const waysOut: Record<string, (page: Page) => Promise<unknown>> = {
  "a click outside": (page) => page.mouse.click(5, 5),
  Escape: (page) => page.keyboard.press("Escape"),
  Back: (page) => page.evaluate("history.back()"),
};

/** Sends a form, also over its objection, until `isDone` passes. */
async function submit(form: Locator, action: string, isDone: () => Promise<void>) {
  await form.getByRole("button", { name: action, exact: true }).click();
  const anyway = form.getByRole("button", { name: "Save anyway" });
  await expect(async () => {
    if (await anyway.isVisible()) await anyway.click({ timeout: 1000 });
    await isDone();
  }).toPass({ timeout: 45_000, intervals: [50] });
}

for (const { place, opener, fields, action, resource, corrected, isWithoutAddress, isUnfocused } of creations) {
  test(`“${opener}” keeps its work${resource ? ", and creates once" : ""}`, async ({ page }) => {
    const account = await emptyAccount("work");
    const base = `/v1/accounts/${account}`;
    const [services, issuer] = [await serveServices(), await startIssuer()];
    if (resource === "trusts") await ask(`${base}/keys`, "POST", { name: "jobs", entity: "search" });
    await signIn(page, `/${account}/${place}`);
    const question = page.getByRole("dialog", { name: "Discard your changes?" });
    const form = page.getByRole("dialog").filter({ has: page.locator("form") });
    const field = (label: string) =>
      form
        .getByLabel(new RegExp(`^${label}( \\*)?$`))
        .and(form.locator("input, textarea"))
        .first();
    const [label, text] = Object.entries(fields)[0] as [string, string];
    async function openForm() {
      await page.getByRole("button", { name: opener, exact: true }).first().click();
      await expect(form.locator(isUnfocused ? ":focus" : "input:focus")).toHaveCount(1);
    }
    async function enter(values: Fields) {
      for (const [name, value] of Object.entries(values)) {
        await form.locator("details:not(.same)").evaluateAll((all) => {
          for (const part of all) part.setAttribute("open", "");
        });
        if (typeof value === "string") {
          await field(name).fill(value.replace("SERVICES", services).replace("ISSUER", issuer));
        } else if (Array.isArray(value)) {
          await field(name).fill(value.join().replace("ACCOUNT", account));
          await field(name).press("Enter");
        } else {
          await field(name).click();
          await page.getByRole("option", { name: value.option }).first().click();
        }
      }
    }

    for (const [way, leave] of Object.entries(waysOut)) {
      if (way === "Back" && isWithoutAddress) continue;
      await openForm();
      await leave(page);
      await expect(form, `an unchanged form closes by ${way}`).toBeHidden();

      await openForm();
      await enter({ [label]: text });
      const address = page.url();
      await leave(page);
      await question.getByRole("button", { name: "Keep editing" }).click();
      await expect(page).toHaveURL(address);
      await expect(field(label), `after ${way}`).toHaveValue(text);
      await leave(page);
      await question.getByRole("button", { name: "Discard" }).click();
      await expect(form).toBeHidden();
    }
    if (!resource) return;

    const path = `${base}/${resource}`;
    const listed = async () => ((await ask(path)) as { items: unknown[] }).items.length;
    const before = await listed();
    let isLost = false;
    await page.route(`**${path}{,/*}`, async (route) => {
      const method = route.request().method();
      const postsToList = method === "POST" && route.request().url().endsWith(path);
      const creates = method === "PUT" || postsToList;
      if (isLost || !creates) return route.continue();
      isLost = true;
      await route.fetch();
      await route.abort();
    });
    await openForm();
    await enter(fields);
    if (resource === "providers") await form.getByText("Only for this account").click();
    await form.getByRole("heading").first().click(); // closes a list of suggestions
    await submit(form, action, () => expect(form).toContainText("No response", { timeout: 200 }));
    if (resource === "providers") await expect(page.locator("#main th", { hasText: /^eu/ })).toBeVisible();
    await enter(corrected ?? {});
    await submit(form, action, () => expect(form).toBeHidden({ timeout: 200 }));
    expect(await listed()).toBe(before + 1);
    if (resource === "keys") {
      const key = await page.getByLabel("Secret", { exact: true }).innerText();
      expect(await check({ key, model: "gpt-4o" })).toMatchObject({ allowed: true });
    }
    if (resource === "providers") {
      expect(await ask(`${path}/eu`)).toMatchObject({ priority: 3 });
      await expect(page.locator("#main")).toContainText("Budget: $5.00 left");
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
