import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, settling, signIn, test, token, url, watch } from "./console";

test("behind a proxy that puts a path before it, the console works as it does without", async ({ page }) => {
  const node = new URL(url), prefix = "/tools/bursar";
  const proxy = createServer((asked, answer) => {
    if (!asked.url!.startsWith(`${prefix}/`)) return void answer.writeHead(404).end("not below the prefix");
    const to = request({ host: node.hostname, port: node.port, method: asked.method, path: asked.url!.slice(prefix.length), headers: asked.headers }, (from) => { answer.writeHead(from.statusCode!, from.headers); from.pipe(answer); });
    to.on("error", () => answer.destroy());
    asked.pipe(to);
  }).listen(0, "127.0.0.1");
  try {
    await new Promise((up) => proxy.once("listening", up));
    const home = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${prefix}`;
    const missing: string[] = [];
    page.on("response", (r) => { if (r.status() === 404) missing.push(r.url()); });
    await page.goto(`${home}/console/#token=${token}`);
    await page.getByRole("navigation").getByRole("link", { name: "Budgets", exact: true }).click();
    await expect(page.getByRole("treegrid").getByRole("row", { name: "Acme Inc." })).toBeVisible();
    await page.reload();
    await expect(page.getByRole("treegrid").getByRole("row", { name: "Acme Inc." })).toBeVisible();
    expect(missing).toEqual([]);
  } finally {
    proxy.close();
    proxy.closeAllConnections();
  }
});

test("at 200 % zoom nothing is cut off, and everything is reached by keyboard", async ({ browser }) => {
  const context = await browser.newContext({ viewport: { width: 680, height: 430 }, deviceScaleFactor: 2 }); // 1360 × 860, each pixel twice as large
  const page = await context.newPage();
  const faults = await watch(page), settled = settling(page);
  await signIn(page, "/acme/budgets?entity=bob");
  const details = page.getByRole("complementary");
  await expect(details.getByRole("heading", { name: "Bob" })).toBeVisible();
  await settled(); // the latest refusals appear above the budget, and move it
  const change = details.getByRole("button", { name: "Change limit" });
  for (let i = 0; i < 40 && !(await change.evaluate((e) => e === document.activeElement)); i++) await page.keyboard.press("Tab");
  await expect(change).toBeFocused();
  // Another test's refusal of Bob may move it meanwhile, so it is reached anew for each look.
  await expect(async () => {
    await page.keyboard.press("Shift+Tab");
    for (let i = 0; i < 40 && !(await change.evaluate((e) => e === document.activeElement)); i++) await page.keyboard.press("Tab");
    await expect(change).toBeFocused({ timeout: 2000 });
    await expect(change).toBeInViewport({ timeout: 2000 });
  }).toPass({ timeout: 45_000 });
  await page.keyboard.press("Enter");
  await expect(page.getByLabel("New limit")).toBeFocused();
  await page.keyboard.press("Escape");
  await expect(page.getByLabel("New limit")).toHaveCount(0);
  await page.keyboard.press("Escape");
  await expect(details).toHaveCount(0);
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
  expect(faults).toEqual([]);
  await context.close();
});
