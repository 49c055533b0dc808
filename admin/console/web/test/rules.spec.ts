// What the forms of a policy and of a key do to calls.
import type { Page } from "@playwright/test";
import { emptyAccount, join, unique } from "./company";
import { ask, barriers, check, expect, signIn, test, url, watch } from "./console";

type Key = { id: string; secret: string };

const newKey = (account: string, entity: string) =>
  ask(`/v1/accounts/${account}/keys`, "POST", { name: unique("service"), entity }) as Promise<Key>;

async function verdict(key: Key, model = "gpt-4o") {
  const said = (await check({ key: key.secret, model, wait_ms: 9_000 })) as { allowed: boolean; code: string };
  return said.allowed ? "allowed" : said.code;
}

async function addModel(page: Page, list: string, model: string) {
  await page.getByRole("combobox", { name: list }).fill(model);
  await page.keyboard.press("Enter");
}

async function addOneCallADay(page: Page) {
  await page.getByRole("button", { name: "Add rate limit" }).click();
  await page.getByLabel("Rate", { exact: true }).fill("1");
  await page.getByRole("combobox", { name: "Rate period" }).click();
  await page.getByRole("option", { name: "per day" }).click();
}

async function submit(page: Page, name: string) {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

async function expectOneCallEach(keys: Key[]) {
  for (const key of keys) expect([await verdict(key), await verdict(key)]).toEqual(["allowed", "rate_limited"]);
}

test("a rule for everybody keeps the default policy, and its rate limit is each key's own", async ({ open }) => {
  const account = await emptyAccount("everybody");
  const keys = [await newKey(account, "search"), await newKey(account, "eng")];
  await ask(`/v1/accounts/${account}/policies/first`, "PUT", { default: true, models: { block: ["o3"] } });
  const page = await open(`/${account}/policies?new=policy&group=limits`);
  await page.getByRole("textbox", { name: "Name" }).fill("Second");
  await expect(page.getByLabel("Default policy")).toHaveCount(0);
  await addOneCallADay(page);
  await page.getByLabel("Everybody").check();
  await submit(page, "Create");
  expect(await verdict(keys[0]!, "o3")).toBe("model_blocked");
  await expectOneCallEach(keys);

  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await page.getByLabel("Chosen teams").check();
  await submit(page, "Save");
  expect(await verdict(keys[0]!)).toBe("allowed");
});

test("a default policy that becomes everybody's keeps a rate limit for each key", async ({ open }) => {
  const account = await emptyAccount("undefault");
  const policy = `/v1/accounts/${account}/policies/first`;
  await ask(policy, "PUT", { default: true, rate_limits: [{ capability: "requests", limit: 1, every: "day" }] });
  const page = await open(`/${account}/policies?policy=first`);
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await page.getByLabel("Default policy").uncheck();
  await page.getByLabel("Everybody").check();
  await submit(page, "Save");
  expect(await ask(policy)).toMatchObject({ default: false });
  await expectOneCallEach([await newKey(account, "search"), await newKey(account, "eng")]);
});

test("a project's admin applies a policy to their project, and a mistyped one saves nothing", async ({ page }) => {
  const account = await emptyAccount("applies");
  await join(page, account, `${unique("admin")}@acme.test`, { role: "project_admin", entity: "search" });
  await page.goto(`${url}/console/#/${account}/policies?new=policy&group=models`);
  await page.getByRole("textbox", { name: "Name" }).fill("Careful");
  await addModel(page, "Blocked models", "o3");
  await page.getByRole("combobox", { name: "Applies to" }).fill("serach");
  await page.keyboard.press("Tab");
  // Both texts come later, and can move the button from under a click.
  await expect(page.getByText("Nothing is called “serach”")).toBeVisible();
  await expect(page.getByRole("dialog").getByRole("note").filter({ hasText: "o3*" })).toBeVisible();
  await page.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("dialog").getByRole("alert")).toBeVisible();
  await expect(ask(`/v1/accounts/${account}/policies/careful`)).rejects.toThrow("404");
  await page.getByRole("combobox", { name: "Applies to" }).fill("search");
  await addModel(page, "Blocked models", "gtp-4o");
  await expect(page.getByRole("dialog").getByRole("note").filter({ hasText: "gtp-4o" })).toBeInViewport();
  await submit(page, "Create");
  expect(await verdict(await newKey(account, "search"), "o3")).toBe("model_blocked");
  expect(await verdict(await newKey(account, "eng"), "o3")).toBe("allowed");
});

for (const type of ["project", "team"]) {
  test(`a ${type}'s admin sets and clears a key's rules, but not those set from above`, async ({ page, browser }) => {
    const faults = await watch(page);
    const account = await emptyAccount("rules");
    await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "web", type, parent: "eng" }] });
    const key = await newKey(account, "web");
    const address = `/${account}/keys?key=${key.id}`;
    const shown = page.getByRole("region", { name: "Models and rate limit" }).getByRole("listitem");
    const edit = (tab: Page) => tab.getByRole("button", { name: "Set rules" }).click();
    await join(page, account, `${unique("admin")}@acme.test`, { role: "project_admin", entity: "web" });
    await page.goto(`${url}/console/#${address}`);
    await expect(shown).toHaveText(["All models", "No rate limit"]);
    await edit(page);
    await addModel(page, "Allowed models", "gpt-4*");
    await expect.poll(() => barriers(page)).toEqual([]);
    await submit(page, "Save");
    expect(await verdict(key, "o3")).toBe("model_blocked");
    expect(await verdict(await newKey(account, "web"), "o3")).toBe("allowed");

    const above = await browser.newPage();
    await signIn(above, address);
    await edit(above);
    await addModel(above, "Blocked models", "gpt-4.1");
    await submit(above, "Save");
    await above.close();

    await edit(page);
    await addOneCallADay(page);
    await expect(page.getByRole("dialog")).not.toContainText("gpt-4.1");
    await submit(page, "Save");
    await expect(shown).toHaveText(["Allowed models: gpt-4* · Blocked models: gpt-4.1", "Rate limit: 1 requests/day"]);
    await expectOneCallEach([key]);

    await edit(page);
    await page.getByRole("button", { name: "Remove this rate limit" }).click();
    await submit(page, "Save");
    expect([await verdict(key), await verdict(key, "gpt-4.1")]).toEqual(["allowed", "model_blocked"]);
    expect(await ask(`/v1/accounts/${account}/keys/${key.id}`)).toHaveProperty("policies.length", 1);
    expect(faults).toEqual([]);
  });
}
