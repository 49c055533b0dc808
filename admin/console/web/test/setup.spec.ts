// From an empty data directory to a governed call.
import type { Locator, Page } from "@playwright/test";
import { join } from "node:path";
import { barriers, expect, openPage } from "./console";
import { password, providerKey, test } from "./install";

test.use({ timezoneId: "Asia/Tokyo" }); // its days begin at 15:00 UTC all year

/** Types as a person without the Tab key does: a field that has no focus costs a click. */
async function type(field: Locator, text: string) {
  if (!(await field.evaluate((e) => e === document.activeElement))) await field.click();
  await field.fill(text);
}

/** Waits for a step, and checks it at a phone's width too. BURSAR_PICTURES names a directory for pictures of both. */
async function screen(page: Page, heading: string, name: string) {
  await expect(page.getByRole("heading", { name: heading })).toBeVisible();
  await expect.poll(() => barriers(page)).toEqual([]);
  for (const width of [390, 1360]) {
    await page.setViewportSize({ width, height: 860 });
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
    if (process.env.BURSAR_PICTURES) await page.screenshot({ path: join(process.env.BURSAR_PICTURES, `${name}-${width}.png`), animations: "disabled" });
  }
}

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

async function createAccount(page: Page) {
  await type(page.getByLabel("Your name"), "Ada");
  await type(page.getByLabel("Email"), "ada@initech.test");
  await type(page.getByLabel("Password", { exact: true }), password);
  await type(page.getByLabel("Company"), "Initech");
  await button(page, "Create account").click();
}

test("two commands and at most 12 clicks lead from an empty directory to a governed call", async ({ page, install }) => {
  let clicks = 0;
  await page.exposeFunction("pressed", () => { clicks++; });
  await page.addInitScript(() => addEventListener("pointerdown", () => (globalThis as unknown as { pressed(): void }).pressed(), true));
  await page.goto(install.link);
  await screen(page, "Create your account", "1-owner");
  await expect(page).not.toHaveURL(/bs_/);
  await createAccount(page);

  // The longest way: the provider is on loopback and needs a key, and its model has no price.
  await screen(page, "Connect a provider", "2-provider");
  await page.getByRole("radio", { name: "OpenAI-compatible" }).click();
  await type(page.getByLabel("Base URL"), `${install.provider}/v1`);
  await type(page.getByLabel("API key", { exact: true }), providerKey);
  await button(page, "Test and save").click();
  await screen(page, "Set a budget", "3-budget");
  await button(page, "Everybody gets $20 a day").click();
  await screen(page, "Create an API key", "4-key");
  await button(page, "Create key").click();
  await expect(page.getByRole("combobox", { name: "Model" })).toHaveValue("house-7b");
  await screen(page, "Make a test call", "5-call");
  await button(page, "Send test call").click();
  await expect(page.getByRole("alert")).toContainText("house-7b has no price");
  await screen(page, "Make a test call", "6-price");
  await type(page.getByLabel("Input price"), "1");
  await type(page.getByLabel("Output price"), "4");
  await button(page, "Save price and retry").click();
  await screen(page, "Bursar is set up", "7-done");
  await expect(page.getByText("Hello from next door.")).toBeVisible();
  console.log(`${install.commands.length} commands, ${clicks} clicks`);
  expect(clicks).toBeGreaterThan(5); // the counter counts
  expect(clicks).toBeLessThanOrEqual(12);

  const get = async (path: string) => (await page.request.get(new URL(path, install.link).href)).json() as Promise<unknown>;
  const cost = 12 * 1_000 + 5 * 4_000;
  await expect.poll(() => get("/v1/accounts/initech/ledger")).toMatchObject({ items: [{ model: "house-7b", member: "~1", names: { "~1": "ada@initech.test" }, usage: { usd: cost } }] });
  await expect.poll(() => get("/v1/accounts/initech/me")).toMatchObject({ budgets: [{ of: "member", limit: 20_000_000_000, used: cost, resets_at: expect.stringContaining("T15:00:00Z") }] });
  expect(install.log()).not.toContain(install.link.split("/").pop());

  for (const [name, shows] of [["Providers", "custom"], ["Prices", "Set a price"], ["Cluster", "node-1"]] as const) {
    await openPage(page, name);
    await expect(page.getByRole("heading", { level: 1, name })).toBeVisible();
    await expect(page.locator("#main")).toContainText(shows);
  }

  await page.goto(page.url().replace(/#.*/, "#/initech/budgets?view=defaults&default=everybody"));
  await button(page, "Edit").click();
  await page.getByRole("dialog").getByText("CLI equivalent").click();
  await page.getByRole("dialog").getByText("curl", { exact: true }).click();
  await expect(page.getByRole("dialog")).toContainText('"alert_thresholds":[50,80,100],"capability":"usd","limit":20000000000,"cadence":{"every":"day","timezone":"Asia/Tokyo"}');
  await page.goto(page.url().replace(/#.*/, "#/initech/members"));
  await button(page, "Invite").click();
  await expect(page.getByRole("combobox", { name: /^At/ })).toHaveValue("General"); // the only project
});

test("an empty install works with the root token, a failed connection names its cause, and the setup resumes from the Overview", async ({ page, install }) => {
  const menu = (name: string) => page.getByRole("navigation").getByRole("link", { name, exact: true });
  await page.goto(install.link.replace(/#.*/, `#token=${install.rootToken}`));
  await openPage(page, "Cluster");
  await expect(page.locator("#main")).toContainText("node-1");
  await menu("Keys").click();
  await screen(page, "Create your account", "8-root");
  await createAccount(page);

  await page.getByRole("radio", { name: "OpenAI-compatible" }).click();
  for (const [path, key, cause] of [["/v1", "sk-wrong", "rejected the API key"], ["", providerKey, "usually ends in /v1"]] as const) {
    await page.getByLabel("Base URL").fill(install.provider + path);
    await page.getByLabel("API key", { exact: true }).fill(key);
    await button(page, "Test and save").click();
    await expect(page.getByRole("alert")).toContainText(cause);
  }
  await screen(page, "Connect a provider", "9-failed");
  await page.getByRole("radio", { name: "Demo" }).click();
  const detail = "This node has no master key to encrypt the secret with.";
  await page.route("**/v1/providers/demo", (r) => r.fulfill({ status: 503, json: { status: 503, code: "unavailable", detail } }), { times: 1 });
  await button(page, "Test and save").click();
  await expect(page.getByRole("alert")).toHaveText("This node has no master key to encrypt the secret with."); // and no word of a leader
  await button(page, "Test and save").click();
  await expect(page.getByRole("heading", { name: "Set a budget" })).toBeVisible();
  expect((await page.request.get(new URL("/v1/prices?model=demo", page.url()).href)).status(), "the demo model has a price").toBe(200);

  await menu("Overview").click();
  await page.reload();
  await expect(page.getByRole("region", { name: "Finish setting up" })).toContainText("2 of 5 done");
  await screen(page, "Finish setting up", "10-checklist");
  await button(page, "Continue setup").click();
  await expect(page.getByRole("heading", { name: "Set a budget" })).toBeVisible();
});
