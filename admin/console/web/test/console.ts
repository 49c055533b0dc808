// What every test has: a page that is signed in, and that fails the test with any error of its own or any breach of its policy.
import { test as base, expect, type Page, type Request } from "@playwright/test";
import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

export const url = process.env.BURSAR_ADMIN!;
export const token = process.env.BURSAR_TOKEN!;

/** A call of the API. It is repeated while the cluster elects a leader or is too busy. */
async function call(address: string, method: string, body: unknown) {
  for (const until = Date.now() + 45_000; ; await pause(250)) {
    const answer = await fetch(address, { method, headers: { Authorization: `Bearer ${token}` }, body: body === undefined ? undefined : JSON.stringify(body) });
    const text = await answer.text();
    if (answer.ok) return text ? JSON.parse(text) : undefined;
    if (![429, 503].includes(answer.status) || Date.now() > until) throw new Error(`${method} ${address}: ${answer.status} ${text}`);
  }
}

export const ask = (path: string, method = "GET", body?: unknown) => call(url + path, method, body);
export const check = (body: unknown) => call(`${process.env.BURSAR_DATA}/v1/check`, "POST", body);
export const ingest = (event: unknown) => call(`${process.env.BURSAR_DATA}/v1/ingest`, "POST", { events: [event] });

/** The start of a day, counted from today. */
export const day = (n: number) => new Date(Math.floor(Date.now() / 86_400_000 + n) * 86_400_000);

/** Collects what goes wrong in a page. */
export async function watch(page: Page): Promise<string[]> {
  const faults: string[] = [];
  let deleted = false;
  page.on("request", (r) => { deleted ||= r.method() === "DELETE"; });
  page.on("console", (m) => {
    // The browser reports every refusal of the API. A busy cluster is no fault of the page. Nor is a refresh that crosses a deletion.
    const status = m.location().url.includes("/v1/") && /status of (\d+)/.exec(m.text())?.[1];
    const expected = status === "404" && (deleted || m.location().url.includes("/v1/prices?model=")); // or the question whether a model has a price
    const unfinished = m.location().url.endsWith("/v1/preview") && Number(status) < 500; // a form asks while it is filled in
    const isAnswer = ["412", "429", "503"].includes(status || ""); // 412: a name is taken
    if (m.type() === "error" && !isAnswer && !expected && !unfinished) faults.push(`${m.text()} ${m.location().url}`);
  });
  page.on("pageerror", (e) => faults.push(String(e)));
  page.on("request", (r) => { if (!r.url().startsWith(url) && !/^(blob|data):/.test(r.url())) faults.push(`asks another host: ${r.url()}`); });
  await page.addInitScript(() => document.addEventListener("securitypolicyviolation", (e) => console.error(`policy: ${e.violatedDirective} ${e.blockedURI} ${e.sourceFile}:${e.lineNumber} ${e.sample}`)));
  return faults;
}

export async function signIn(page: Page, place = "/acme/overview") {
  await page.goto(`${url}/console/#${place}${place.includes("?") ? "&" : "?"}token=${token}`);
  await expect(page.locator("#main h1")).toBeVisible();
  await expect(page).not.toHaveURL(/token=/);
}

/** The item of the menu for each page that has no item of its own, or none until the account uses it. */
const sectionOf: Record<string, string> = {
  Members: "People", Teams: "People", Projects: "People", Policies: "Keys", Approvals: "Budgets", Explore: "Activity", Ledger: "Activity", Refusals: "Activity", Alerts: "Activity",
  Statements: "Activity", Providers: "Settings", Prices: "Settings", Audit: "Settings", Accounts: "Settings", Cluster: "Settings",
};

/** Opens a page through the menu, also on a phone. */
export async function openPage(page: Page, name: string) {
  const soon = { timeout: 5_000 }, burger = page.getByRole("button", { name: "Open the menu" });
  const item = (label: string) => page.getByRole("navigation").getByRole("link", { name: label, exact: true });
  await expect(async () => { // the menu changes when it learns what the account uses
    if (await burger.isVisible()) await burger.click(soon);
    await expect(item(name).or(item(sectionOf[name] ?? name)).first()).toBeVisible(soon);
    if (await item(name).count()) return item(name).click(soon);
    await item(sectionOf[name]!).click(soon);
    await page.getByRole("group", { name: "Pages of this section" }).getByRole("link", { name, exact: true }).click(soon);
  }).toPass({ timeout: 45_000 });
}

/** Chooses an item of the menu on Statements. */
export async function chooseExport(page: Page, name: string) {
  await page.getByRole("button", { name: "Export", exact: true }).click();
  await page.getByRole("menuitem", { name, exact: true }).click();
}

/** Chooses an item of the menu of a page, or of the panel that is open. */
export async function chooseAction(page: Page, name: string) {
  await expect(async () => { // the menu has an item once the node has said that it is allowed
    const menus = page.locator('.head [aria-label^="More for"], .beside-tools [aria-label^="More for"]');
    // Before a panel has loaded, the last menu is the page's. Left open, it would cover the panel's.
    const open = menus.and(page.locator('[aria-expanded="true"]'));
    if (await open.count()) await open.click({ timeout: 5_000 });
    await menus.last().click({ timeout: 5_000 });
    await page.getByRole("menuitem", { name, exact: true }).click({ timeout: 5_000 });
  }).toPass({ timeout: 45_000 });
}

/** The integer of the API that an amount on the page stands for. */
export const amountIn = (page: Page, name: string) => page.getByRole("region", { name, exact: true }).locator("data").first();

export const test = base.extend<{ open: (place: string) => Promise<Page> }>({
  page: async ({ page }, use) => {
    await use(page);
    await page.unrouteAll({ behavior: "ignoreErrors" }); // a page polls, so a route may be fetching when its test has ended
  },
  open: async ({ page }, use) => {
    const faults = await watch(page);
    await use(async (place) => { await signIn(page, place); return page; });
    expect(faults, "errors in the browser's console, breaches of the page's policy, requests to other hosts").toEqual([]);
  },
});

const axe = readFileSync(new URL("../node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

/** What axe finds serious or critical, in words; by some of its rules only, if they are named. */
export async function barriers(page: Page, rules?: string[]): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(axe); // runs in the debugger's world: the page's policy does not hold it up
  return page.evaluate(async (rules) => {
    const { violations } = await (globalThis as any).axe.run(document, { resultTypes: ["violations"], ...(rules && { runOnly: { type: "rule", values: rules } }) });
    return violations.filter((v: any) => ["serious", "critical"].includes(v.impact))
      .map((v: any) => `${v.id}, ${v.nodes.length} times: ${v.nodes[0].html.slice(0, 200)} ${v.nodes[0].any[0]?.message ?? ""}`);
  }, rules);
}

export { expect };

/** Returns a wait for a page that has drawn all its answers, and asks for no more. */
export function settling(page: Page) {
  const pending = new Set<Request>();
  let asked = 0;
  page.on("request", (r) => { pending.add(r); asked++; });
  page.on("requestfinished", (r) => pending.delete(r));
  page.on("requestfailed", (r) => pending.delete(r));
  return () => expect.poll(async () => {
    const before = pending.size ? -1 : asked;
    const drawn = await page.evaluate(() => new Promise((then) => requestAnimationFrame(() => setTimeout(() => then(!document.querySelector('[aria-label="Loading"], [data-loading]'))))));
    return drawn && asked === before;
  }, { message: `${page.url()} settles`, intervals: [10, 20, 40] }).toBe(true);
}
