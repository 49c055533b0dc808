// Calls are the judge: each kind of thing in each state that stops calls says so on its page, and a call confirms it.
import type { Browser, Page } from "@playwright/test";
import { as, dollars, emptyAccount, join, unique } from "./company";
import { ask, barriers, check, expect, ingest, settling, test, url, watch } from "./console";
import { serveServices } from "./services";
import { goTo } from "./views";

type Key = { id: string; secret: string; member: string };

/** Engineering has the team Web, with Ada and a shared key, and the customer Globex. */
async function company(browser: Browser) {
  const account = await emptyAccount("stopped");
  const path = `/v1/accounts/${account}`;
  const entities = [
    { id: "web", type: "team", name: "Web", parent: "eng" },
    { id: "globex", type: "customer", name: "Globex", parent: "eng" },
  ];
  await ask(`${path}/entities`, "PUT", { entities });
  const assignments = entities.map(({ id }) => ({
    entity: id,
    capability: "usd",
    limit: dollars(1500),
    cadence: "month",
  }));
  await ask(`${path}/assignments`, "PUT", { assignments });
  const ada = await (await browser.newContext()).newPage();
  const email = `${unique("ada")}@acme.test`;
  await join(ada, account, email, { role: "member", entity: "web" });
  const personal = await as<Key>(ada, `${path}/keys`, { name: "laptop", entity: "web" });
  const shared = (await ask(`${path}/keys`, "POST", { name: "nightly", entity: "web" })) as Key;
  const customers = (await ask(`${path}/keys`, "POST", { name: "backend", entity: "globex" })) as Key;
  /** Each thing's page, a name on that page, and who makes the thing's calls. */
  const thing = (address: string, name: string, caller: object) => ({ address, name, caller });
  const web = { account, entities: ["web"] };
  const things = {
    team: thing("teams?team=web", "Web", web),
    place: thing("budgets?entity=web", "Web", web),
    sharedKey: thing(`keys?key=${shared.id}`, "nightly", { key: shared.secret }),
    personalKey: thing(`keys?key=${personal.id}`, "laptop", { key: personal.secret }),
    person: thing(`members?person=${personal.member}`, "Ada", { key: personal.secret }),
    customer: thing("customers?customer=globex", "Globex", { key: customers.secret }),
  };
  const rows = [
    { list: "keys", row: /nightly/, thing: "sharedKey" },
    { list: "keys", row: /laptop/, thing: "personalKey" },
    { list: "members", row: /^Ada/, thing: "person" },
    { list: "budgets?entity=web", row: /Web (archived )?team/, thing: "place" },
  ] as const;
  return { account, path, ada, email, personal, shared, customers, things, rows };
}

type Company = Awaited<ReturnType<typeof company>>;
type Thing = keyof Company["things"];
type State = {
  stop: (c: Company) => Promise<unknown>;
  says: string;
  /** What it stops. The last of them is the page with the way back. */
  of: Thing[];
  /** What a call of those gets. */
  code: string;
  back?: string;
  /** The person has no page any more. */
  removes?: boolean;
  /** Only calls through the gateway meet it. */
  atGateway?: boolean;
};

const post = (c: Company, action: string) => ask(`${c.path}/${action}`, "POST");
const inTeam: Thing[] = ["place", "sharedKey", "personalKey", "person", "team"];

/** Gives something a daily budget, and uses it up. */
async function useUp(c: Company, holder: { entity: string; subject?: string }, key: Key, capability = "usd") {
  const assignments = [{ ...holder, capability, limit: 100, cadence: "day" }];
  await ask(`${c.path}/assignments`, "PUT", { assignments });
  await ingest({ id: "all", key: key.secret, usage: { [capability]: 100 } });
}

/** Gives an entity a daily budget, and leaves less of it than a call needs. */
async function endShort(c: Company, entity: string) {
  await ask(`${c.path}/assignments`, "PUT", {
    assignments: [{ entity, capability: "usd", limit: 100, cadence: "day" }],
  });
  await ingest({ id: "most", key: c.shared.secret, usage: { usd: 95 } });
  await expect.poll(() => ask(`${c.path}/balances?entity=${entity}`)).toMatchObject({ items: [{ used: 95 }] });
}

/** Adds a provider, and spends $2 there. */
async function spendAtProvider(c: Company, id: string, limit: number) {
  await ask(`${c.path}/providers/${id}`, "PUT", { kind: "openai", base_url: `${await serveServices()}/v1` });
  const budget = { entity: c.account, subject: `bursar_provider:${id}`, capability: "usd", limit, cadence: "month" };
  await ask(`${c.path}/assignments`, "PUT", { assignments: [budget] });
  const subjects = { bursar_provider: id };
  await ingest({ id, account: c.account, entities: ["search"], subjects, usage: { usd: dollars(2) } });
}

const useUpProvider = (c: Company, id: string) => spendAtProvider(c, id, dollars(2));

const states: Record<string, State> = {
  "an archived team": {
    stop: (c) => post(c, "entities/web/archive"),
    says: "Web is archived",
    of: inTeam,
    code: "entity_archived",
    back: "Restore",
  },
  "an archive from above": {
    stop: (c) => post(c, "entities/eng/archive"),
    says: "Engineering is archived",
    of: ["customer", ...inTeam],
    code: "entity_archived",
    back: "Restore",
  },
  "an archived customer": {
    stop: (c) => post(c, "entities/globex/archive"),
    says: "Globex is archived",
    of: ["customer"],
    code: "entity_archived",
    back: "Restore",
  },
  "a frozen account": {
    stop: (c) => post(c, "freeze"),
    says: "Initech is frozen",
    of: ["customer", ...inTeam],
    code: "account_frozen",
    back: "Unfreeze",
  },
  "a suspended person": {
    stop: (c) => post(c, `members/${c.personal.member}/suspend`),
    says: "is suspended",
    of: ["personalKey", "person"],
    code: "key_disabled",
    back: "Reinstate",
  },
  "a person without their only role": {
    stop: (c) => ask(`${c.path}/members/${c.personal.member}/roles`, "PUT", { roles: [] }),
    says: "no longer has a role",
    of: ["personalKey", "person"],
    code: "key_disabled",
  },
  "a removed person": {
    stop: (c) => ask(`${c.path}/members/${c.personal.member}`, "DELETE"),
    says: "Its owner was removed",
    of: ["personalKey"],
    code: "key_disabled",
    removes: true,
  },
  "a disabled key": {
    stop: (c) => post(c, `keys/${c.shared.id}/disable`),
    says: "This key is disabled",
    of: ["sharedKey"],
    code: "key_disabled",
    back: "Enable",
  },
  "a revoked key": {
    stop: (c) => ask(`${c.path}/keys/${c.shared.id}`, "DELETE"),
    says: "This key is revoked",
    of: ["sharedKey"],
    code: "key_revoked",
  },
  "an expired key": {
    stop: (c) => ask(`${c.path}/keys/${c.shared.id}`, "PUT", { expires_at: new Date(Date.now() + 5_000) }),
    says: "This key is expired",
    of: ["sharedKey"],
    code: "key_expired",
  },
  "a key's used-up budget": {
    stop: (c) => useUp(c, { entity: c.shared.id }, c.shared),
    says: "nightly is used up",
    of: ["sharedKey"],
    code: "budget_exhausted",
  },
  "a person's used-up tokens": {
    stop: (c) => useUp(c, { entity: c.account, subject: `member:${c.email}` }, c.personal, "tokens"),
    says: "Ada Lovelace is used up",
    of: ["personalKey", "person"],
    code: "budget_exhausted",
  },
  "a used-up budget above": {
    stop: (c) => useUp(c, { entity: "eng" }, c.shared),
    says: "Engineering is used up",
    of: ["customer", ...inTeam],
    code: "budget_exhausted",
  },
  "a key's budget that ends short": {
    stop: (c) => endShort(c, c.shared.id),
    says: "nightly has too little left",
    of: ["sharedKey"],
    code: "budget_exhausted",
  },
  "a budget above that ends short": {
    stop: (c) => endShort(c, "eng"),
    says: "Engineering has too little left",
    of: ["customer", ...inTeam],
    code: "budget_exhausted",
  },
  "a pool without a rest": {
    stop: (c) => {
      const terms = { capability: "usd", limit: dollars(1500), cadence: "month" };
      const assignments = [
        { ...terms, entity: "eng", guarantee_allocations: true },
        { ...terms, entity: "web", mode: "allocated" },
      ];
      return ask(`${c.path}/assignments`, "PUT", { assignments });
    },
    says: "not set aside for others is used up",
    of: ["customer"],
    code: "exceeds_limit",
  },
  "an IP list": {
    stop: async (c) => {
      await ask(`${c.path}/policies/vpn`, "PUT", { ips: { allow: ["10.0.0.0/8"] } });
      await ask(`${c.path}/policies/vpn/bindings`, "PUT", { keys: [c.shared.id] });
    },
    says: "An IP list refused",
    of: ["sharedKey"],
    code: "ip_blocked",
  },
  "the used-up budgets of all providers": {
    stop: async (c) => {
      for (const id of ["first", "second"]) await useUpProvider(c, id);
    },
    says: "The budgets of all providers are used up. Calls through the gateway are refused until",
    of: ["customer", ...inTeam],
    code: "budget_exhausted",
    atGateway: true,
  },
};

async function callGateway(secret: string, model: string) {
  const { gateway_url: gateway } = (await ask("/v1/me")) as { gateway_url: string };
  return fetch(`${gateway}/v1/chat/completions`, {
    method: "POST",
    headers: { Authorization: `Bearer ${secret}`, "Content-Type": "application/json" },
    body: JSON.stringify({ model, messages: [{ role: "user", content: "Hello" }] }),
  });
}

/** A team calls the gateway with its shared key. */
async function codeAtGateway(c: Company, thing: Thing) {
  const { key = c.shared.secret } = c.things[thing].caller as { key?: string };
  return (await callGateway(key, "gpt-4o")).headers.get("Bursar-Code");
}

const usage = { requests: 1, tokens: 1, usd: 10 };
const codeOf = async (caller: object) => ((await check({ ...caller, usage, wait_ms: 9000 })) as { code: string }).code;
const allows = async (key: Key) => (await codeOf({ key: key.secret })) === "ok";
const notice = (page: Page) => page.getByRole("status", { name: "Stopped" });

/** A notice, or the sentence of what can be spent. */
const refusal = (page: Page) => page.getByRole("status").filter({ hasText: /calls are refused/i });

async function show(page: Page, address: string) {
  await goTo(page, address);
  await page.reload(); // or the page before could be the one that says it
}

for (const [name, { stop, says, of, code, back, removes, atGateway }] of Object.entries(states)) {
  test(`${name} is said on each page whose calls it stops, and on no other`, async ({ open, browser, page }) => {
    const c = await company(browser);
    const settled = settling(page);
    const all = (Object.keys(c.things) as Thing[]).filter((thing) => !removes || thing !== "person");
    const call = (thing: Thing) => codeOf(c.things[thing].caller);
    for (const thing of all) expect(await call(thing), thing).toBe("ok");
    await stop(c);
    const stoppedCall = (thing: Thing) => (atGateway ? codeAtGateway(c, thing) : call(thing));
    for (const thing of of) await expect.poll(() => stoppedCall(thing), thing).toBe(code);
    if (atGateway) for (const thing of of) expect(await call(thing), thing).toBe("ok");
    await open(`/${c.account}/profile`);

    for (const thing of all.filter((other) => !of.includes(other))) {
      expect(await call(thing), thing).toBe("ok");
      await goTo(page, `/${c.account}/${c.things[thing].address}`).then(settled);
      await expect(page.locator("#main")).toContainText(c.things[thing].name);
      await expect(refusal(page), thing).toHaveCount(0);
    }
    for (const { list, row, thing } of c.rows.filter((r) => all.includes(r.thing))) {
      await goTo(page, `/${c.account}/${list}`).then(settled);
      const text = page.getByRole("row", { name: row });
      const stopped = /stopped|archived|at its limit|IP refused|disabled|revoked|expired/i;
      await expect(text).toBeVisible();
      const isStopped = of.includes(thing) && !atGateway;
      await (isStopped ? expect(text, thing) : expect(text, thing).not).toContainText(stopped);
      if (atGateway && thing !== "place") await expect(text, thing).toContainText(/no provider/i);
    }
    const hasHome = !removes && back !== "Reinstate";
    if (hasHome) {
      await c.ada.goto(`${url}/console/#/${c.account}/home`);
      const remaining = c.ada.getByRole("region", { name: "Remaining" });
      const hasNothing = of.includes("person") && !atGateway;
      await expect(remaining).toContainText(hasNothing ? /Stopped|\$0\.00/ : /\$1,[45]/);
      if (of.includes("person")) await expect(notice(c.ada)).toContainText(says);
      await expect(notice(c.ada).getByRole("button")).toHaveCount(0);
      await expect(notice(c.ada)).toHaveCount(of.includes("person") ? 1 : 0);
    }
    if (code === "account_frozen") {
      await show(page, `/${c.account}/overview`);
      await expect(notice(page)).toContainText(says);
    }
    for (const thing of of) {
      await show(page, `/${c.account}/${c.things[thing].address}`);
      const said = page.getByRole("status").filter({ hasText: says }).first();
      await expect(said, thing).toContainText(/refused/);
      await expect(said).toBeInViewport();
      await expect(page.locator("#main")).not.toContainText(/No budget (limits|refuses)/);
    }
    await expect.poll(() => barriers(page)).toEqual([]);
    if (!back) return;
    await notice(page).getByRole("button", { name: back }).click();
    await expect(notice(page)).toHaveCount(0);
    for (const thing of of) await expect.poll(() => call(thing)).toBe("ok");
  });
}

test("a provider whose budget is used up is skipped, and is deleted with that budget", async ({ open, browser }) => {
  const c = await company(browser);
  await ask(`${c.path}/providers/first`, "PUT", { kind: "demo", models: ["demo"], priority: 0 });
  await ask(`${c.path}/providers/second`, "PUT", { kind: "demo", models: ["demo"], priority: 1 });
  await ask(`${c.path}/providers/other`, "PUT", { kind: "demo", models: ["demo-big"] });
  const budget = { entity: c.account, subject: "bursar_provider:first", capability: "requests", cadence: "month" };
  await ask(`${c.path}/assignments`, "PUT", { assignments: [{ ...budget, limit: 1 }] });
  async function servedBy() {
    const answer = await callGateway(c.shared.secret, "demo");
    expect(answer.status, await answer.text()).toBe(200);
    const lines = `${c.path}/ledger?event_id=${answer.headers.get("Bursar-Event")}`;
    await expect.poll(() => ask(lines)).toMatchObject({ items: [{}] });
    return ((await ask(lines)) as { items: { metadata: { provider: string } }[] }).items[0]!.metadata.provider;
  }
  await expect.poll(servedBy).toBe("first");
  await expect.poll(servedBy).toBe("second");

  const page = await open(`/${c.account}/providers?model=demo`);
  const row = page.getByRole("table", { name: "Providers" }).getByRole("row", { name: /^first/ });
  await expect(row).toContainText(/Skipped.*It resets on 1 /);
  await expect(page.locator(".which").getByRole("status")).toHaveText(/^second/);
  await expect(page.locator(".which")).toContainText("first is skipped");
  const dialog = page.getByRole("dialog");
  await row.getByRole("button", { name: "Delete first" }).click();
  await expect(dialog).toContainText("Its budget is deleted");
  await expect(dialog).toContainText(/Requests go to second/);
  await expect(dialog).not.toContainText("other instead");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(row).toHaveCount(0);
  await ask(`${c.path}/providers/first`, "PUT", { kind: "demo", models: ["demo"], priority: 0 });
  await expect.poll(servedBy).toBe("first");
});

test("deleting the spare of a skipped provider warns that calls are refused, as they are", async ({
  open,
  browser,
}) => {
  const c = await company(browser);
  await useUpProvider(c, "first");
  const spare = { kind: "openai", base_url: `${await serveServices()}/v1`, models: ["gpt-4o"], priority: 1 };
  await ask(`${c.path}/providers/spare`, "PUT", spare);
  const page = await open(`/${c.account}/providers`);
  await page.getByRole("button", { name: "Delete spare" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("Every other provider of gpt-4o is skipped");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(dialog).toHaveCount(0);
  await expect.poll(async () => (await callGateway(c.shared.secret, "gpt-4o")).status).toBe(429);
});

test("deleting the only provider says that the built-in demo takes over, as it does", async ({ open, browser }) => {
  const c = await company(browser);
  await ask(`${c.path}/providers/trial`, "PUT", { kind: "demo", models: ["demo"] });
  const page = await open(`/${c.account}/providers`);
  await page.getByRole("button", { name: "Delete trial" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("Requests go to the built-in demo instead");
  await expect(dialog).not.toContainText("refused");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(dialog).toHaveCount(0);
  expect((await callGateway(c.shared.secret, "demo")).status).toBe(200);
});

test("a provider's budget below its spend is saved only after a warning", async ({ open, browser }) => {
  const c = await company(browser);
  await spendAtProvider(c, "main", dollars(5));
  const page = await open(`/${c.account}/providers`);
  await expect(page.getByRole("row", { name: /^main/ })).toContainText("$3.00 left");
  await page.getByRole("button", { name: "Edit main" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Budget", exact: true }).fill("1");
  await dialog.getByRole("button", { name: "Save", exact: true }).click();
  await expect(dialog.getByRole("alert")).toContainText(/This stops calls to main at once.*nothing remains/);
  await dialog.getByRole("button", { name: "Save anyway" }).click();
  await expect(dialog).toHaveCount(0);
  await expect.poll(() => codeAtGateway(c, "sharedKey")).toBe("budget_exhausted");
});

test("a person over their limit is proposed enough, and sees a call's present cost", async ({ browser }) => {
  const c = await company(browser);
  const own = { entity: c.account, subject: `member:${c.email}`, capability: "usd", limit: dollars(3), cadence: "day" };
  const elsewhere = { entity: "search", capability: "usd", limit: dollars(1), cadence: "day" };
  await ask(`${c.path}/assignments`, "PUT", { assignments: [own, elsewhere] });
  const roles = ["web", "search"].map((entity) => ({ role: "member", entity }));
  await ask(`${c.path}/members/${c.personal.member}/roles`, "PUT", { roles });
  await ingest({ id: "call", key: c.personal.secret, usage: { usd: dollars(1) } });
  await c.ada.goto(`${url}/console/#/${c.account}/home`);
  await expect(c.ada.getByRole("region", { name: "Remaining" })).toContainText("$2.00");
  const correction = { id: "fix", kind: "adjust", event_id: "call", usage: { usd: dollars(7) }, reason: "Too low" };
  await ask(`${c.path}/adjustments`, "POST", correction);
  await c.ada.reload();
  await expect(c.ada.getByRole("table", { name: "Recent calls" })).toContainText("$7.00");
  await c.ada.getByRole("button", { name: "Ask for more" }).first().click();
  await expect(c.ada.getByRole("dialog").getByLabel("Amount")).toHaveValue(/^8/);
});

test("a person in two projects sees what each key can spend", async ({ browser }) => {
  const c = await company(browser);
  const roles = ["web", "search"].map((entity) => ({ role: "member", entity }));
  await ask(`${c.path}/members/${c.personal.member}/roles`, "PUT", { roles });
  const crawler = await as<Key>(c.ada, `${c.path}/keys`, { name: "crawler", entity: "search" });
  await useUp(c, { entity: "search" }, crawler);
  await expect.poll(() => allows(crawler)).toBe(false);
  expect(await allows(c.personal)).toBe(true);
  await c.ada.goto(`${url}/console/#/${c.account}/home`);
  await c.ada.reload();
  const keys = c.ada.getByRole("table", { name: "Your keys" });
  await expect(keys.getByRole("row", { name: /crawler/ })).toContainText(/stopped.*Nothing/);
  await expect(keys.getByRole("row", { name: /laptop/ })).toContainText("$1,500.00");
  await expect(c.ada.getByRole("region", { name: "Remaining" })).toContainText("$1,500");
  await expect(notice(c.ada)).toHaveCount(0);
});

test("a request shows what was granted and until when, and calls get that much", async ({ browser }) => {
  const c = await company(browser);
  await ask(`${c.path}/defaults/each`, "PUT", {
    subject: "member",
    approval_limits: { usd: dollars(4) },
    budgets: [{ capability: "usd", limit: dollars(20), cadence: "day" }],
  });
  const faults = await watch(c.ada);
  await c.ada.goto(`${url}/console/#/${c.account}/home`);
  await c.ada.getByRole("button", { name: "Ask for more" }).first().click();
  const dialog = c.ada.getByRole("dialog");
  await expect(dialog.getByLabel("Amount")).toHaveValue(/^4/);
  await dialog.getByLabel("Amount").fill("15");
  await dialog.getByRole("combobox", { name: "For how long" }).click();
  await c.ada.getByRole("option", { name: "1 week, from an owner" }).click();
  await dialog.getByRole("button", { name: "Send request" }).evaluate((button: HTMLElement) => {
    button.click();
    button.click();
  });
  await dialog.getByRole("button", { name: "Done" }).click();
  await c.ada.getByRole("button", { name: "Ask for more" }).first().click();
  await expect(dialog).toContainText("You already asked for $15.00 more");
  await dialog.getByRole("button", { name: "Done" }).click();

  const lead = await (await browser.newContext()).newPage();
  await join(lead, c.account, `${unique("lead")}@acme.test`, { role: "team_lead", entity: "web" });
  await lead.goto(`${url}/console/#/${c.account}/requests`);
  await lead.getByRole("row", { name: /\$15\.00/ }).click();
  await lead.getByRole("button", { name: "Approve" }).click();
  const until = /until \d+ \w+, 00:00/.source;
  await expect(lead.getByRole("complementary")).toContainText(new RegExp(`\\$4\\.00 granted ${until}`));
  await expect(lead.getByRole("row", { name: /approved/ })).toContainText("$4.00 of $15.00");
  await expect(c.ada.getByRole("region", { name: "Your requests" })).toContainText("$4.00 granted until");
  await expect(c.ada.getByRole("region", { name: "Your budgets" })).toContainText(
    new RegExp(`Raised by \\$4\\.00 ${until}`),
  );
  const call = (usd: number) => check({ key: c.personal.secret, usage: { usd }, wait_ms: 9000 });
  expect(await call(dollars(24))).toMatchObject({ allowed: true });
  expect(await call(dollars(24) + 1)).toMatchObject({ allowed: false });
  await goTo(lead, `${url}/console/#/${c.account}/teams?team=web`);
  const ofTeam = lead.getByRole("region", { name: "Requests for more" });
  await expect(ofTeam).toContainText("$4.00 granted until");

  const { items } = (await ask(`${c.path}/requests`)) as { items: { assignment: string; raise: string }[] };
  await ask(`${c.path}/assignments/${items[0]!.assignment}/raises/${items[0]!.raise}`, "DELETE");
  await expect(ofTeam).toContainText("$4.00 granted, now ended");
  await expect(c.ada.getByRole("region", { name: "Your requests" })).toContainText("$4.00 granted, now ended");
  expect(faults).toEqual([]);
});

test("an archived team without spend stays listed, and has nothing remaining", async ({ open, browser }) => {
  const c = await company(browser);
  await post(c, "entities/web/archive");
  const page = await open(`/${c.account}/teams`);
  await page.getByRole("row", { name: /Web archived/ }).click();
  await expect(page.getByRole("region", { name: "Remaining" })).toContainText("Stopped");
  await expect(page.getByRole("button", { name: /Add members|Change limit/ })).toHaveCount(0);
  await goTo(page, `${url}/console/#/${c.account}/keys`);
  await expect(page.getByRole("row", { name: /nightly/ })).toContainText("archived");
  await goTo(page, `${url}/console/#/${c.account}/members`);
  await expect(page.getByRole("row", { name: /ada/ })).toContainText("Stopped");
});

for (const action of ["entities/search/archive", "entities/eng/archive", "freeze"]) {
  test(`after ${action}, a place without any budget can spend nothing`, async ({ open, browser }) => {
    const c = await company(browser);
    const key = (await ask(`${c.path}/keys`, "POST", { name: "crawler", entity: "search" })) as Key;
    const tree = "budgets?entity=search";
    const page = await open(`/${c.account}/${tree}`);
    const row = page.locator("[role=row][data-entity=search]");
    await expect(row).toContainText("Unlimited");
    await post(c, action);
    expect(await allows(key)).toBe(false);
    for (const address of [tree, `${tree}&capability=tokens`]) {
      await goTo(page, `/${c.account}/${address}`);
      await page.reload();
      await expect(row, address).toContainText("stopped");
      await expect(row, address).not.toContainText(/Unlimited|No budget/);
    }
  });
}

test("a customer's view says that calls stop, and names nothing above the customer", async ({ page, browser }) => {
  const c = await company(browser);
  const permissions = ["entity:read", "assignment:read"];
  const { token } = (await ask(`${c.path}/embeds`, "POST", { entity: "globex", permissions })) as { token: string };
  // A page that is not framed is its own parent, so it can answer its own question for a token.
  await page.addInitScript(
    (answer) => {
      addEventListener("message", (e: MessageEvent<{ token?: string }>) => {
        if (!e.data.token) setTimeout(() => postMessage(answer, "*"));
      });
      addEventListener(
        "message",
        (e: MessageEvent<{ token?: string }>) => e.data.token || e.stopImmediatePropagation(),
      );
    },
    { bursar: "token", token, entity: "globex", look: {} },
  );
  for (const [action, undo] of [
    ["entities/eng/archive", "entities/eng/unarchive"],
    ["freeze", "unfreeze"],
  ] as const) {
    await post(c, action);
    expect(await allows(c.customers)).toBe(false);
    await page.goto(`${url}/console/governance.html?account=${c.account}`);
    await expect(notice(page)).toContainText("are refused");
    await page.getByRole("row", { name: "Globex" }).click();
    await expect(page.getByRole("complementary")).toContainText("Spent this month");
    await expect(page.locator("body")).not.toContainText(/Engineering|Initech|\beng\b/);
    await post(c, undo);
  }
});

test("a grid that is still loading is valid for screen readers", async ({ open, page }) => {
  await page.route(/\/(prices\/models|children)\?/, () => {}); // and never answered
  for (const address of ["prices", "budgets"]) {
    await open(`/acme/${address}`);
    await expect(page.locator(".grid, .treegrid").getByRole("status", { name: "Loading" })).toBeVisible();
    expect(await barriers(page, ["aria-required-children", "aria-required-parent"])).toEqual([]);
  }
});
