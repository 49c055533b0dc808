// No form loses a setting: one that creates replaces nothing, and one that edits changes only the field that was changed.
// And each says what is wrong with wrong input.
import type { Locator, Page } from "@playwright/test";
import { ask, expect, signIn, test, watch } from "./console";
import { serveServices, startIssuer } from "./services";

type Stored = Record<string, unknown>;
type Outside = { account: string; services: string; issuer: string; key: string };

type Kind = {
  /** Below the account. `list` is the field of a bulk write. */
  path: string;
  list?: string;
  /** Where a PUT of `path` is read back, if not there. */
  read?: string;
  /** With every field that its form has. */
  full: (outside: Outside) => Stored;
  /** The address with the form for a new one, or with the button `opener`. */
  place: string;
  opener?: string;
  /** What a new one needs, by label. A list is typed as tags, and an option is chosen. */
  fields: (outside: Outside) => Record<string, string | string[] | { option: string | RegExp }>;
  /** The address with the button that edits it, and that button. */
  edit?: [string, string];
  /** The label of a field that is not emptied, because the node needs it, or would then call the real service. */
  keeps?: string;
};

const budgets = [{ capability: "usd", limit: 5e9, cadence: "month", alert_thresholds: [80], carry_over: { max: 1e9 } }];
const secrets = { credential: "k", headers: { "X-Org": "7" } };

const kinds: Record<string, Kind> = {
  policy: {
    path: "policies/taken",
    full: () => ({
      name: "Taken",
      models: { allow: ["gpt-*"], block: ["o1*"] },
      models_except: ["web"],
      providers: { allow: ["a*"], block: ["ab"] },
      tools: { allow: ["a/*"], block: ["a/b"] },
      ips: { allow: ["10.0.0.0/8"], block: ["10.1.0.0/16"] },
      members: { allow: ["*@acme.test"], deny: ["a@acme.test"] },
      rate_limits: [{ capability: "requests", limit: 60, every: "minute", burst: 9 }],
      concurrent: 3,
      budgets,
      fallbacks: [{ from: "a", to: "b" }],
      strict: true,
      wait_for_approval_ms: 60_000,
      wait_own_keys_only: true,
      named_entities: "own",
      share_objects: true,
      forbid_premium_tiers: true,
      forbid_child_keys: true,
      refuse_unpriced_tools: true,
      max_key_days: 90,
    }),
    place: "policies?new=policy",
    fields: () => ({ Name: "TAKEN" }),
    edit: ["policies?policy=taken", "Edit"],
  },
  default: {
    path: "defaults/taken",
    full: () => ({
      subject: "member",
      budgets,
      max: 7,
      idle_days: 9,
      approval_limits: { usd: 1e9 },
      team_limits: [{ entity: "web", capability: "usd", limit: 6e9, cadence: "month" }],
    }),
    place: "budgets?view=defaults&new=default",
    fields: () => ({ Limit: "3", ID: "taken" }),
    edit: ["budgets?view=defaults&default=taken", "Edit"],
  },
  budget: {
    path: "assignments",
    list: "assignments",
    full: () => ({ entity: "web", ...budgets[0] }),
    place: "budgets?entity=web&new=budget",
    fields: () => ({ Limit: "3" }),
  },
  place: {
    path: "entities",
    list: "entities",
    read: "entities/taken",
    full: () => ({ id: "taken", type: "project", name: "Ours", metadata: { cost_center: "7" } }),
    place: "budgets?new=place",
    fields: () => ({ Name: "TAKEN" }),
  },
  project: {
    path: "entities",
    list: "entities",
    read: "entities/taken",
    full: () => ({ id: "taken", type: "project", name: "Ours" }),
    place: "teams?task=project",
    fields: () => ({ Name: "TAKEN" }),
  },
  role: {
    path: "roles/taken",
    read: "roles",
    full: () => ({ name: "Taken", tier: "account", permissions: ["key:read", "entity:read"] }),
    place: "members?view=roles",
    opener: "New role",
    fields: () => ({ Name: "TAKEN", Permissions: { option: /./ } }),
    edit: ["members?view=roles", "Edit Taken"],
  },
  channel: {
    path: "channels/taken",
    full: ({ services }) => ({ type: "webhook", url: `${services}/hook` }),
    place: "alerts?view=channels&new=channel",
    fields: () => ({ Name: "taken", Address: "https://hooks.slack.com/services/a" }),
  },
  export: {
    path: "sinks/taken",
    full: ({ services }) => ({
      type: "http",
      url: `${services}/logs`,
      entity: "web",
      headers: secrets.headers,
      sample: 0.5,
      privacy: false,
    }),
    place: "settings?show=sinks",
    opener: "New export",
    fields: ({ services }) => ({ Name: "taken", URL: `${services}/other` }),
    edit: ["settings?show=sinks", "Edit taken"],
  },
  guardrail: {
    path: "guardrails/taken",
    full: ({ services }) => ({
      type: "http",
      url: `${services}/scan`,
      ...secrets,
      params: { language: "en" },
      providers: ["a"],
      timeout_ms: 9000,
      fail_open: true,
    }),
    place: "policies?view=guardrails&new=guardrail",
    fields: ({ services }) => ({ Name: "taken", URL: `${services}/scan` }),
    edit: ["policies?view=guardrails", "Edit taken"],
  },
  provider: {
    path: "providers/taken",
    full: ({ services }) => ({
      kind: "openai",
      base_url: `${services}/v1`,
      ...secrets,
      models: ["m"],
      aliases: { fast: "m" },
      websockets: ["realtime"],
      first_byte_timeout_ms: 9000,
      price_as: { m: "gpt-4o" },
      price_factor: "0.9",
      price_prefix: "p",
      priority: 2,
      weight: 3,
      translate: true,
      stand_in_prices: true,
    }),
    place: "providers?new=provider",
    fields: ({ services }) => ({
      Provider: { option: /^Other/ },
      Name: "taken",
      "Base URL": `${services}/v1`,
    }),
    edit: ["providers", "Edit taken"],
  },
  "MCP server": {
    path: "mcp-servers/taken",
    full: ({ services }) => ({
      url: `${services}/mcp`,
      ...secrets,
      prices: { "*": 5e6 },
      free_errors: true,
      timeout_ms: 9000,
    }),
    place: "providers?new=mcp-server",
    fields: ({ services }) => ({ Name: "taken", URL: `${services}/mcp` }),
    edit: ["providers", "Edit MCP server taken"],
  },
  "cost report": {
    path: "cost-reports/taken",
    full: ({ services }) => ({
      kind: "openai",
      admin_key: "k",
      base_url: `${services}/v1`,
      models: ["gpt-*"],
      providers: ["a"],
      tolerance: "2.00",
    }),
    place: "statements?new=cost-report",
    fields: ({ services }) => ({ Name: "taken", "Admin key": "other", Providers: ["b"], "Base URL": `${services}/v1` }),
    edit: ["statements", "Edit cost report taken"],
    keeps: "Base URL",
  },
  trust: {
    path: "trusts/taken",
    full: ({ issuer, key }) => ({ issuer, audience: "a", key, claims: { repo: "r" }, subjects: { job: "run_id" } }),
    place: "settings?show=trusts",
    opener: "New trust",
    fields: ({ issuer }) => ({ Name: "taken", Issuer: issuer, Audience: "b", Key: { option: /^ci/ } }),
    edit: ["settings?show=trusts", "Edit taken"],
    keeps: "Claims that must match",
  },
  "identity provider": {
    path: "identity-providers/taken",
    full: ({ issuer, account }) => ({
      issuer,
      client_id: "a",
      client_secret: "b",
      domains: [`${account}.test`],
      groups_claim: "teams",
      roles: [{ group: "Books", role: "finance", entity: account }],
    }),
    place: "settings?show=sign-in",
    opener: "New identity provider",
    fields: ({ issuer, account }) => ({
      Name: "taken",
      Issuer: issuer,
      "Client ID": "c",
      "Client secret": "d",
      "Allowed email domains": [`${account}.test`],
    }),
    edit: ["settings?show=sign-in", "Edit taken"],
  },
};

/** An account for one test, and the ways to write and to read the kind's object in it. */
async function setUp(kind: Kind) {
  const account = `forms-${crypto.randomUUID().slice(0, 8)}`;
  const path = `/v1/accounts/${account}`;
  await ask(path, "PUT", { name: "Forms" });
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "web", type: "project" }] });
  const key = (await ask(`${path}/keys`, "POST", { name: "ci", entity: "web" })) as { id: string };
  const outside = { account, services: await serveServices(), issuer: await startIssuer(), key: key.id };
  const full = kind.full(outside);
  async function read() {
    const found = (await ask(`${path}/${kind.read ?? kind.path}`)) as Stored & { items?: Stored[] };
    const object = found.items?.findLast((item) => item.id === "taken" || item.entity === "web") ?? found;
    const byItself = ["updated_at", "warnings", "last_run_at", "last_error", "error"];
    if (kind.path.startsWith("cost-reports")) byItself.push("status"); // of its first run
    return Object.fromEntries(Object.entries(object).filter(([name]) => !byItself.includes(name)));
  }
  return { outside, read, write: () => ask(`${path}/${kind.path}`, "PUT", kind.list ? { [kind.list]: [full] } : full) };
}

const labelled = (dialog: Locator, label: string) =>
  dialog
    .getByLabel(new RegExp(`^${label}( \\*)?$`))
    .and(dialog.locator("input, textarea"))
    .first();

const saveButton = (dialog: Locator) => dialog.locator("[type=submit]").last();

/** Opens each part of a form that is folded. */
const unfold = (dialog: Locator) =>
  dialog.locator("details:not(.same)").evaluateAll((all) => {
    for (const part of all) part.setAttribute("open", "");
  });

/** Saves a form, also over its objection, until `done` is visible or the form is gone. */
async function save(dialog: Locator, done?: Locator) {
  await saveButton(dialog).click();
  const anyway = dialog.getByRole("button", { name: "Save anyway" });
  await expect(async () => {
    if (await anyway.isVisible()) await anyway.click({ timeout: 1000 });
    await (done ? expect(done).toBeVisible({ timeout: 200 }) : expect(dialog).toHaveCount(0, { timeout: 200 }));
  }).toPass({ timeout: 45_000, intervals: [50] });
}

/** Opens the form for a new one, and enters what it needs. */
async function fillNew(page: Page, kind: Kind, outside: Outside) {
  if (kind.opener) await page.getByRole("button", { name: kind.opener }).click();
  const dialog = page.getByRole("dialog");
  for (const [label, value] of Object.entries(kind.fields(outside))) {
    await expect(saveButton(dialog)).toBeVisible();
    await unfold(dialog);
    const field = labelled(dialog, label);
    if (typeof value === "string") await field.fill(value);
    else if (Array.isArray(value)) await field.fill(value.join()).then(() => field.press("Enter"));
    else {
      await field.click();
      await page.getByRole("option", { name: value.option }).first().click();
      await dialog.getByRole("heading").first().click();
    }
  }
  for (const own of await dialog.getByText(/^Only (for )?this account/).all()) {
    if (!(await own.isChecked())) await own.click();
  }
  return dialog;
}

for (const [noun, kind] of Object.entries(kinds)) {
  test(`a new ${noun} does not replace one that has got its name meanwhile`, async ({ open }) => {
    const { outside, read, write } = await setUp(kind);
    const page = await open(`/${outside.account}/${kind.place}`);
    const dialog = await fillNew(page, kind, outside);
    let stored: Stored | undefined;
    await page.route(`**/v1/accounts/${outside.account}/${kind.path}`, async (route) => {
      if (route.request().method() === "PUT") stored = await write().then(read);
      await route.continue();
    });
    const link = dialog.locator(".mantine-InputWrapper-error").getByRole("link", { name: /^See the existing/ });
    await save(dialog, link);
    expect(await read()).toEqual(stored);
    await link.click();
    if (noun === "project") await page.getByRole("button", { name: "Discard" }).click(); // the link leaves the page
    await expect(dialog).toHaveCount(0);
    await expect(page.locator("#main")).toContainText(/taken|Ours|\$5/i);
  });
}

/** Each has a value that the user can take away. */
const filled = [
  "input[type=checkbox]:checked:enabled",
  ".mantine-TagsInput-pill button, .mantine-MultiSelect-pill button",
  "input.mantine-TextInput-input:enabled:not([required]):not([value=''])",
  "input.mantine-NumberInput-input:enabled:not([required]):not([value=''])",
  "textarea:enabled:not(:empty)",
].join();

async function openToEdit(page: Page, account: string, [place, button]: [string, string]) {
  await page.goto("about:blank");
  await signIn(page, `/${account}/${place}`);
  await page.getByRole("button", { name: button, exact: true }).first().click();
  const dialog = page.getByRole("dialog");
  await expect(saveButton(dialog)).toBeEnabled();
  await unfold(dialog);
  return dialog;
}

/** Takes a control's value away, and returns what the control is called. */
async function empty(control: Locator) {
  const name = await control.evaluate(
    (e) => e.closest(".mantine-InputWrapper-root, .mantine-Checkbox-root")?.querySelector("label")?.textContent ?? "",
  );
  const isPressed = await control.evaluate((e) => e.matches("button, [type=checkbox]"));
  await (isPressed ? control.dispatchEvent("click") : control.fill(""));
  return name;
}

/** Fields that go with another. */
const followers: Record<string, string> = { wait_for_approval_ms: "wait_own_keys_only" };

for (const [noun, kind] of Object.entries(kinds)) {
  if (!kind.edit) continue;
  const { edit } = kind;
  test(`the ${noun} form clears each field, and changes no other`, async ({ page }) => {
    test.slow();
    const { outside, read, write } = await setUp(kind);
    await write();
    const before = await read();
    let dialog = await openToEdit(page, outside.account, edit);
    const count = await dialog.locator(filled).count();
    await save(dialog);
    expect(await read(), "after saving the untouched form").toEqual(before);
    let cleared = 0;
    for (let i = 0; i < count; i++) {
      await write();
      dialog = await openToEdit(page, outside.account, edit);
      const name = await empty(dialog.locator(filled).nth(i));
      if (name === kind.keeps) continue;
      if (await saveButton(dialog).isDisabled()) continue; // the rest of its row needs it
      await save(dialog);
      const after = await read();
      const differs = (field: string) => JSON.stringify(before[field]) !== JSON.stringify(after[field]);
      const changed = Object.keys({ ...before, ...after }).filter(differs);
      const own = changed.filter((field) => !changed.some((other) => followers[other] === field));
      expect.soft(own, `the fields that emptying “${name}” has changed`).toHaveLength(1);
      cleared++;
    }
    expect(cleared).toBeGreaterThan(0);
  });
}

const sentence = /^[\p{Lu}"“$\d].*[.?]"?$|these symbols: \S+$/u;
const forPrograms = /\b(key|mem|per|asg|tok|req)_[0-9A-Z]{26}|\/v1\/|\w\[\d+\]|\b(assignment|capability|cadence)\b|%!/;

for (const [noun, kind] of Object.entries(kinds)) {
  test(`a wrong ${noun} is refused in whole sentences`, async ({ page }) => {
    const { outside } = await setUp(kind);
    const faults = await watch(page);
    await signIn(page, `/${outside.account}/${kind.place}`);
    const dialog = await fillNew(page, kind, outside);
    for (const field of await dialog.locator("input.mantine-TextInput-input:enabled:visible").all()) {
      if (await field.isEditable()) await field.fill(`no such\u0007 ${"x".repeat(300)}`);
    }
    if (await saveButton(dialog).isEnabled()) await saveButton(dialog).click();
    const messages = dialog.locator("[role=alert] p, .mantine-InputWrapper-error");
    await expect(messages.first()).toBeVisible();
    for (const message of await messages.allInnerTexts()) {
      expect.soft(message).toMatch(sentence);
      expect.soft(message).not.toMatch(forPrograms);
    }
    const isRefusal = (fault: string) => fault.includes("status of 400"); // the browser reports each one
    expect(faults.filter((fault) => !isRefusal(fault))).toEqual([]);
  });
}
