// Takes the manual's screenshots from the demo that `bursar dev` serves, once it says that the company is complete.
// After `npm ci` in admin/console/web:
//
//   BURSAR_TOKEN=bt_… node docs/images/screenshots.mjs
//
// BURSAR_ADMIN and BURSAR_ENDPOINT are the two planes' URLs, and CHROMIUM the browser's path.
// Arguments name the pictures to take, such as customer-view; the default is all.
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

const { chromium } = createRequire(new URL("../../admin/console/web/", import.meta.url))("@playwright/test");
const { BURSAR_ADMIN: admin = "http://127.0.0.1:7080", BURSAR_TOKEN: token, CHROMIUM: executablePath = "/usr/bin/chromium-headless-shell" } = process.env;
const { BURSAR_ENDPOINT: data = "http://127.0.0.1:7070" } = process.env;
if (!token) throw new Error("set BURSAR_TOKEN to the root token, which is in the console link that `bursar dev` prints");

/** Each file's page, the row of its table to open, how many rows to expand, and a title to scroll to. */
const pictures = {
  "console-cache": { place: "explore?view=cache", row: 1 },
  "console-overview": { place: "overview" },
  "console-budgets": { place: "budgets", expand: 5 },
  "console-refusal": { place: "refusals", row: 1 },
  "console-ledger": { place: "ledger", row: 1 },
  "console-drivers": { place: "explore?range=week", scrollTo: "Why spend changed" },
  "console-explore": { place: "explore?by=model" },
  "console-customer": { account: "quill", place: "customers?customer=globex" },
  "customer-view": { url: `http://127.0.0.1:${new URL(data).port - 9}/customer`, height: 660 },
};

// Their budgets refuse these.
for (const call of [
  { account: "acme", entities: ["bob"], model: "claude-sonnet-4-5", usage: { input_tokens: 150_000, output_tokens: 20_000 } },
  { account: "quill", entities: ["legal"], usage: { credits: 80_000 } },
]) {
  await fetch(`${data}/v1/check`, { method: "POST", headers: { Authorization: `Bearer ${token}` }, body: JSON.stringify(call) });
}

const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-background-networking"] });
const page = await browser.newPage({ viewport: { width: 1360, height: 860 }, reducedMotion: "reduce" });
page.setDefaultTimeout(120_000);
await page.goto(`${admin}/console/#/acme/overview?token=${token}`);
await page.locator("#main h1").waitFor();

async function loaded() {
  await page.waitForTimeout(1500); // for requests to begin, and for charts to be drawn
  await page.getByRole("status", { name: "Loading" }).first().waitFor({ state: "detached" });
  await page.waitForTimeout(1500);
}

const wanted = process.argv.slice(2);
for (const [name, { account = "acme", place, url, row, scrollTo, expand = 0, height = 860 }] of Object.entries(pictures)) {
  if (wanted.length && !wanted.includes(name)) continue;
  await page.setViewportSize({ width: 1360, height });
  await page.goto(url ?? `${admin}/console/#/${account}/${place}`);
  await loaded();
  for (let i = 0; i < expand; i++) {
    await page.locator('#main [role="row"][aria-expanded="false"]').first().getByRole("button").first().click();
    await loaded();
  }
  if (row) {
    await page.locator("#main").getByRole("row").nth(row).click();
    await page.mouse.move(0, 0); // or an amount shows its tooltip
    await loaded();
  }
  if (scrollTo) await page.getByText(scrollTo).evaluate((title) => title.scrollIntoView({ block: "center" }));
  await page.screenshot({ path: fileURLToPath(new URL(`${name}.png`, import.meta.url)), animations: "disabled" });
}
await browser.close();
