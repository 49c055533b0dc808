import { barriers, expect, openPage, signIn, test, token, url, watch } from "./console";

const pages = ["Overview", "Budgets", "Explore", "Ledger", "Refusals", "Alerts", "Approvals", "Keys", "Policies", "Members", "Teams", "Audit", "Statements", "Prices", "Providers", "Cluster", "Settings"];
const pathOf = (name: string) => (name === "Approvals" ? "requests" : name.toLowerCase());

const forms = ["policies?view=guardrails", "budgets?entity=bob", "budgets?view=defaults&new=default", "policies?new=policy", "keys?new=key", "providers?new=provider", "providers?new=mcp-server", "prices?new=price", "prices?model=gpt-4o", "alerts?view=channels&new=channel", "settings?show=sign-in", "members?new=member", "members?view=roles", "settings?show=tokens", "settings?show=invoice", "explore?by=team&then=model"];

test("axe finds nothing serious on any page", async ({ page }) => {
  test.setTimeout(300_000); // thirty views, on a busy machine
  await signIn(page);
  for (const place of [...pages.map(pathOf), ...forms]) {
    await page.goto(`${page.url().split("#")[0]}#/acme/${place}`);
    await expect(page.locator("h1")).toHaveText(new RegExp(`^${place === "requests" ? "Approvals" : place.split("?")[0]}$`, "i"));
    if (place.includes("new=")) await expect(page.getByRole("dialog")).toBeVisible();
    if (place === "overview") await page.getByRole("navigation").getByRole("link", { name: "Overview" }).hover(); // it has another colour under the pointer
    await expect(page.getByRole("status", { name: "Loading" })).toHaveCount(0);
    await expect.poll(() => barriers(page), place).toEqual([]); // what fades in has other colours for a moment
  }
});

test("on a phone in the dark, every page fits the screen and has enough contrast", async ({ browser }) => {
  test.setTimeout(300_000);
  const context = await browser.newContext({ viewport: { width: 390, height: 844 }, hasTouch: true, colorScheme: "dark" });
  const page = await context.newPage();
  const faults = await watch(page);
  const fits = async (name: string) => {
    await expect(page.getByRole("status", { name: "Loading" })).toHaveCount(0);
    const cut = await page.locator(".head-tools > *, .sheet tfoot data").evaluateAll((all) => all.filter((e) => e.getBoundingClientRect().right > innerWidth).map((e) => e.textContent));
    expect(cut, `off the screen in ${name}`).toEqual([]);
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth - innerWidth), `${name} is wider than the screen by so many pixels`).toBeLessThanOrEqual(0);
    await expect.poll(() => barriers(page, ["color-contrast", "link-in-text-block"]), name).toEqual([]); // all else is the same in the dark
  };
  await signIn(page);
  for (const name of pages) {
    await openPage(page, name);
    await expect(page.getByRole("heading", { level: 1, name, exact: true })).toBeVisible();
    await fits(name);
  }
  for (const place of forms) {
    await page.goto(`${page.url().split("#")[0]}#/acme/${place}`);
    await expect(place.includes("new=") ? page.getByRole("dialog") : page.locator("h1")).toContainText(place.includes("new=") ? /./ : new RegExp(place.split("?")[0]!, "i"));
    await fits(place);
  }
  expect(faults).toEqual([]);
  await context.close();
});

test("a token signs in, a wrong one is told why, and nothing of it is stored", async ({ page }) => {
  await page.goto(url); // a browser that is sent to the node finds the console
  await expect(page).toHaveURL(/\/console\/$/);
  await expect(page.getByLabel("Email")).toBeFocused();
  await expect(page.getByRole("main")).not.toContainText("root-token");
  await expect.poll(() => barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Use an access token" }).click();
  await expect.poll(() => barriers(page)).toEqual([]);
  await page.getByLabel("Token", { exact: true }).fill("bt_wrong");
  await page.getByRole("button", { name: "Sign in" }).click();
  await expect(page.getByRole("alert")).toContainText("The token is unknown");
  await page.getByLabel("Token", { exact: true }).fill(token);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("heading", { level: 1, name: "Overview" })).toBeVisible();
  const kept = () => page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, document.cookie, location.href]));
  expect(await kept()).not.toContain("bt_");
  await page.reload();
  await expect(page.getByRole("heading", { level: 1, name: "Overview" })).toBeVisible();
  await page.getByRole("button", { name: "You" }).click();
  await page.getByRole("menuitem", { name: "Sign out" }).click();
  await expect(page.getByLabel("Email")).toBeVisible();
  await page.reload();
  await expect(page.getByLabel("Email")).toBeVisible();
});
