import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { emptyAccount } from "./company";
import { ask, check, expect, ingest, test, url, watch } from "./console";

const doc = (name: string) => readFileSync(new URL(`../../../../docs/${name}`, import.meta.url), "utf8");

test("a customer's admin allocates credits in the documented page, and sees no dollar", async ({ page }) => {
  const account = "/v1/accounts/vendor"; // the other tests count what acme has
  await ask(account, "PUT", { name: "Vendor" });
  await ask("/v1/entity-types", "PUT", { entity_types: [{ id: "customer" }, { id: "squad", parents: ["customer"] }] });
  await ask(`${account}/entities`, "PUT", { entities: [{ id: "search", type: "customer", name: "Search Inc." }, { id: "rival", type: "customer" }, ...["Design", "Sales"].map((name) => ({ id: name.toLowerCase(), type: "squad", parent: "search", name }))] });
  await ask("/v1/capabilities", "PUT", { capabilities: [{ id: "credits", unit: "credit", decimals: 2, from_cost: { rate: "100" } }] });
  await ask(`${account}/assignments`, "PUT", { assignments: [{ entity: "search", capability: "credits", limit: 100_000_00, cadence: "month" }, { entity: "search", capability: "usd", limit: 900e9, cadence: "month" }] });
  await ingest({ account: "vendor", id: "embedded-1", entities: ["design"], usage: { usd: 3.5e9 } });
  const { token } = await ask(`${account}/embeds`, "POST", JSON.parse(/-d '(.*)'/.exec(doc("embedding.md"))![1]!.replace("hooli", "search")));
  const html = doc("embedding.html").replace("https://bursar.example", url).replace('"acme"', '"vendor"').replace("hooli", "search"); // what the documentation shows is what works
  const site = createServer((asked, answer) => void answer.setHeader("Content-Type", "text/html").end(asked.url === "/bursar-token" ? token : html)).listen(0, "127.0.0.1");
  try {
    await new Promise((up) => site.once("listening", up));
    const origin = `http://localhost:${(site.address() as AddressInfo).port}`; // another site than the node's
    await ask(account, "PUT", { embed_origins: [origin] });
    const faults = await watch(page);
    await page.goto(origin);
    const frame = page.frameLocator("iframe");
    const row = (name: string) => frame.getByRole("treegrid").getByRole("row", { name });
    const division = frame.getByRole("group", { name: "What is set aside" });
    await expect(division).toContainText("100,000 not set aside");
    await expect(row("rival")).toHaveCount(0);
    await row("Search Inc.").click();
    await expect(frame.getByText("Not set aside", { exact: true })).toBeVisible();
    await expect(frame.getByRole("button", { name: /^Change/ })).toHaveCount(0);

    await row("Design").click();
    await frame.getByRole("button", { name: "New budget" }).last().click();
    const form = frame.getByRole("dialog", { name: "New budget" });
    await form.getByLabel("Limit", { exact: true }).fill("900000");
    await form.getByLabel("Set it aside from the budget of Search Inc.").check();
    await expect(form.getByRole("alert")).toContainText("Only 100,000");
    await expect(form.getByRole("button", { name: "Create" })).toBeDisabled();
    await expect(form).not.toContainText(/bursar |curl|Dollars/);
    await form.getByLabel("Limit", { exact: true }).fill("60000");
    await form.getByRole("button", { name: "Create" }).click();
    await expect(division).toHaveText(/60,000 set aside\s*40,000 not set aside/);
    await expect(row("Design")).toContainText("350");
    await expect(frame.getByRole("switch", { name: "Keep other calls from using" })).toBeChecked();
    await expect(frame.getByText(/Other calls share the 40,000/)).toBeVisible();
    expect(await check({ account: "vendor", entities: ["sales"], usage: { credits: 90_000_00 } })).toMatchObject({ allowed: false, denied_by: { entity: "search", unallocated: true } });
    await expect(frame.locator("main")).not.toContainText("$");
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await expect(frame.locator("html")).toHaveAttribute("data-mantine-color-scheme", colorScheme);
      await expect(frame.locator("body")).toHaveCSS("background-color", colorScheme === "dark" ? "rgb(23, 24, 27)" : "rgb(248, 249, 251)");
    }
    await row("Design").click();
    await frame.getByRole("button", { name: "New budget" }).last().click();
    await form.getByLabel("Limit", { exact: true }).fill("700");
    await form.getByText("More options").click();
    await form.getByPlaceholder("All, or claude-opus-*").fill("gpt-4o");
    await page.keyboard.press("Enter");
    await expect(form.getByLabel("Count usage so far this period")).toBeChecked();
    await form.getByRole("button", { name: "Create" }).click();
    await expect(form).toHaveCount(0);
    await frame.getByRole("link", { name: "Approvals" }).click();
    await expect(frame.getByText("No pending requests")).toBeVisible();
    expect(await page.context().cookies()).toEqual([]);
    expect(faults.filter((f) => !f.includes(origin))).toEqual([]);
  } finally {
    site.close();
    site.closeAllConnections();
    await ask(account, "PUT", { embed_origins: [] });
    await ask("/v1/capabilities", "PUT", { capabilities: [{ id: "credits", unit: "credit", decimals: 2, from_cost: {} }] });
  }
});

test("a rate is set in a form", async ({ open }) => {
  await ask("/v1/capabilities", "PUT", { capabilities: [{ id: "points", unit: "point" }] });
  const page = await open("/acme/customers?view=credits");
  await page.getByLabel("Rates of", { exact: true }).first().click();
  await page.getByRole("option", { name: "points" }).click();
  await page.getByLabel("Units per dollar").fill("2.5");
  await page.getByRole("button", { name: "Add exception" }).click();
  const exception = page.getByRole("group", { name: "Exception 1" });
  await exception.getByPlaceholder("claude-opus-*").fill("large-*");
  await exception.getByLabel("Units per dollar").fill("4");
  await page.getByRole("button", { name: "Save" }).click();
  const rates = async () => (await ask("/v1/capabilities")).items.find((c: { id: string }) => c.id === "points").from_cost;
  await expect.poll(rates).toEqual({ rate: "2.5", exceptions: [{ models: ["large-*"], rate: "4" }] });
  await ask("/v1/capabilities", "PUT", { capabilities: [{ id: "points", unit: "point", from_cost: {} }] });
});

test("a view says when it cannot load, and exports usage that belongs to no group", async ({ page }) => {
  const account = await emptyAccount("broken");
  const base = `/v1/accounts/${account}`;
  await ingest({ account, id: "modelless", entities: ["search"], usage: { requests: 7 } });
  const { token } = await ask(`${base}/embeds`, "POST", { entity: "search", permissions: ["entity:read", "usage:read"], capabilities: ["requests"] });
  const html = doc("embedding.html").replace("https://bursar.example", url).replace('"acme"', `"${account}"`).replace("hooli", "search");
  let served = "<h1>Bad gateway</h1>";
  const late = "no answer yet";
  let answerLate = (_: string) => {};
  const site = createServer((asked, answer) => {
    const text = asked.url === "/bursar-token" ? served : html;
    const send = (body: string) => void answer.setHeader("Content-Type", "text/html").end(body);
    if (text === late) answerLate = send;
    else send(text);
  }).listen(0, "127.0.0.1");
  try {
    await new Promise((up) => site.once("listening", up));
    const origin = `http://localhost:${(site.address() as AddressInfo).port}`;
    await ask(base, "PUT", { embed_origins: [origin] });
    const frame = page.frameLocator("iframe");
    for (served of [served, "be_unknown"]) {
      await page.goto(origin);
      await expect(frame.getByRole("alert")).toContainText("This view could not load");
    }
    served = token;
    await expect(async () => { // the view also tries again by itself
      if (await frame.getByRole("alert").count()) await frame.getByRole("button", { name: "Retry" }).click({ timeout: 2_000 });
      await expect(frame.getByRole("row", { name: /No model\s*7/ })).toBeVisible({ timeout: 10_000 });
    }).toPass();
    const [file] = await Promise.all([page.waitForEvent("download"), frame.getByRole("button", { name: "Export CSV" }).click()]);
    expect(readFileSync(await file.path(), "utf8")).toMatch(/,7\b/);

    served = late;
    await page.goto(origin);
    await expect(frame.getByRole("status", { name: "Loading" })).toBeVisible();
    await expect(frame.getByRole("alert")).toContainText("This view could not load", { timeout: 20_000 });
    answerLate(token);
    await expect(frame.getByRole("row", { name: /No model\s*7/ })).toBeVisible();
  } finally {
    site.close();
    site.closeAllConnections();
    await ask(base, "PUT", { embed_origins: [] });
  }
});
