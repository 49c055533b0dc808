import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { emptyAccount } from "./company";
import { ask, check, day, expect, ingest, test, url, watch } from "./console";

const doc = (name: string) => readFileSync(new URL(`../../../../docs/${name}`, import.meta.url), "utf8");

/** A customer on a plan, with a department of three seats. It returns the account. */
async function sell() {
  const account = await emptyAccount("customer");
  const put = (path: string, body: unknown) => ask(`/v1/accounts/${account}${path}`, "PUT", body);
  await ask("/v1/entity-types", "PUT", {
    entity_types: [{ id: "customer" }, { id: "squad", parents: ["customer"] }, { id: "seat", parents: ["squad"] }],
  });
  await ask("/v1/capabilities", "PUT", {
    capabilities: [{ id: "credits", unit: "credit", decimals: 2 }],
  });
  const seats = ["Ann", "Bob", "Cy"].map((name) => ({ id: name.toLowerCase(), name, type: "seat", parent: "sales" }));
  await put("/entities", {
    entities: [
      { id: "globex", type: "customer", name: "Globex" },
      { id: "sales", type: "squad", parent: "globex", name: "Sales" },
      ...seats,
    ],
  });
  await put("/policies/pro", { name: "Pro", allowance: { capability: "credits", amount: 1000_00, cadence: "month" } });
  await put("/entity-plans", { plans: ["globex", "cy"].map((entity) => ({ entity, plan: "pro", anchor: day(-2) })) });
  await ingest({ account, id: "earlier", entities: ["bob"], usage: { usd: 0.3e9, credits: 30_00 }, at: day(-3) });
  return account;
}

test("a customer's admin limits everybody, approves, is alerted and downloads usage", async ({ page }) => {
  const account = await sell();
  const base = `/v1/accounts/${account}`;
  const documented = JSON.parse(/-d '(.*)'/.exec(doc("embedding.md"))![1]!) as object;
  const view = async (more: object) =>
    ((await ask(`${base}/embeds`, "POST", { ...documented, ...more })) as { token: string }).token;
  const tokens: Record<string, string> = {
    globex: await view({ entity: "globex" }),
    ann: await view({
      entity: "ann",
      permissions: ["entity:read", "assignment:read", "usage:read", "request:read", "request:write"],
    }),
  };
  let top = "globex";
  const html = () =>
    doc("embedding.html")
      .replace("https://bursar.example", url)
      .replace('"acme"', `"${account}"`)
      .replace('"hooli"', `"${top}"`);
  const site = createServer(
    (asked, answer) =>
      void answer.setHeader("Content-Type", "text/html").end(asked.url === "/bursar-token" ? tokens[top] : html()),
  ).listen(0, "127.0.0.1");
  const may = async (entity: string, credits: number, subjects?: object) =>
    (
      (await check({ account, entities: [entity], subjects, usage: { credits: credits * 100 }, wait_ms: 9000 })) as {
        allowed: boolean;
      }
    ).allowed;
  try {
    await new Promise((up) => site.once("listening", up));
    const origin = `http://localhost:${(site.address() as AddressInfo).port}`;
    await ask(base, "PUT", { embed_origins: [origin] });
    const faults = await watch(page);
    const previews: string[] = [];
    page.on("request", (request) => request.url().endsWith("/v1/preview") && previews.push(request.url()));
    await page.goto(origin);
    const frame = page.frameLocator("iframe");
    const form = frame.getByRole("dialog");
    const row = (name: string) => frame.getByRole("row", { name });
    const press = (name: string | RegExp) => frame.getByRole("button", { name, exact: true }).last().click();
    const tab = (name: string) => frame.getByRole("navigation").getByRole("link", { name }).click();
    async function choose(name: string, option: string) {
      await frame.getByRole("combobox", { name, exact: true }).click();
      await frame.getByRole("option", { name: option }).click();
    }
    async function create(limit: string) {
      await form.getByLabel("Limit", { exact: true }).fill(limit);
      await form.getByText("More options").click();
      await form.getByLabel("Alert at").fill("80");
      await press("Create");
      await expect(form).toBeHidden();
    }
    await expect(row("Sales").getByText("this period")).toBeVisible();
    await frame.getByRole("searchbox").fill("bob"); // who has no limit yet
    await expect(row("Bob")).toContainText(/No limit of its own.*970/);
    await frame.getByRole("searchbox").fill("");
    await expect(frame.getByRole("treegrid")).toBeVisible();
    const desktop = page.viewportSize()!;
    await page.setViewportSize({ width: 390, height: 820 });
    await expect(row("Sales").getByRole("gridcell")).toHaveText([/Sales/, /^\d+$/, "970"]); // used, and can spend
    await page.setViewportSize(desktop);
    await row("Sales").click();
    await press("New budget");
    await create("1800");
    await expect(frame.getByText("The limits add up to 1,800")).toBeVisible();

    expect(await may("bob", 51, { end_user: "u" })).toBe(true);
    await frame.getByText("Limits for everyone").click();
    await press("New default");
    await choose("For", "Each end user");
    await create("7");
    expect([await may("bob", 7, { end_user: "u" }), await may("bob", 8, { end_user: "u" })]).toEqual([true, false]);
    await press("New default");
    await expect(form.getByRole("combobox", { name: "For", exact: true })).toHaveValue("Each seat");
    await create("50");
    await frame.getByText("Highest utilization").click();
    await expect(frame.getByRole("columnheader", { name: "Can spend" })).toBeVisible();
    await row("Ann").click();
    await press("Change limit");
    await frame.getByLabel("New limit").fill("100");
    await press("Save");
    await expect(frame.getByLabel("New limit")).toBeHidden();
    expect([await may("ann", 100), await may("bob", 50), await may("bob", 51)]).toEqual([true, true, false]);
    await row("Cy").first().click();
    await expect(frame.getByRole("region", { name: "Prepaid credits of Cy" })).toBeVisible();
    await expect(frame.getByRole("button", { name: /Grant credits|Change plan|More for Prepaid/ })).toHaveCount(0);

    await ingest({
      account,
      id: "chat",
      entities: ["ann"],
      usage: { usd: 0.6e9, credits: 60_00 },
      subjects: { feature: "chat" },
    });
    await ingest({ account, id: "other", entities: ["ann"], usage: { usd: 0.25e9, credits: 25_00 } });
    await tab("Alerts");
    await frame.getByText("has used 80% of 100 credits").click();
    await expect(frame.getByText("Alert thresholds")).toBeVisible();
    await tab("Plan");
    await expect(frame.getByRole("region", { name: "Plan" })).toContainText(/Pro.*Renews/);
    await tab("Usage");
    await expect(row("Ann")).toContainText("85");
    await choose("Split the export by", "Feature");
    const [file] = await Promise.all([page.waitForEvent("download"), press(/Export|CSV/)]);
    expect(readFileSync(await file.path(), "utf8")).toMatch(/ann,Ann,chat,60.*\nann,Ann,,25/);
    await frame.getByRole("combobox", { name: "Period" }).click();
    await frame.getByRole("option").nth(1).click();
    await expect(row("Bob")).toContainText("30");
    await expect(frame.locator("main")).not.toContainText("$");
    await choose("Group by", "Day");
    await expect(frame.getByRole("row", { name: /\d{4}-\d\d-\d\d 30/ })).toHaveCount(1);
    const [days] = await Promise.all([page.waitForEvent("download"), press(/Export|CSV/)]);
    expect(readFileSync(await days.path(), "utf8")).toMatch(/\b30\.00\b|,30,/);

    top = "ann";
    await page.reload();
    await row("Ann").click();
    await press("Ask for more");
    await frame.locator("form").getByRole("textbox").first().fill("20");
    await Promise.all([
      page.waitForResponse((r) => r.request().method() === "POST" && r.url().endsWith("/requests")),
      frame.locator("form [type=submit]").click(),
    ]);
    await press("Done");
    await tab("Usage");
    await expect(frame.getByText("85 credits used")).toBeVisible();
    top = "globex";
    await page.reload();
    await tab("Approvals");
    await row("Ann").click();
    await press(/^Approve/);
    await expect.poll(() => may("ann", 35)).toBe(true);
    await ask(`${base}/entities/globex/plan`, "PUT", { plan: "pro", paused: true });
    await page.reload();
    await expect(frame.getByRole("region", { name: "Credit balance" })).toContainText("The plan is paused");
    top = "ann";
    await page.reload();
    await expect(frame.getByRole("region", { name: "Available to spend" })).toContainText(
      "0 credits can be spent now, because the budget of Globex is used up",
    );
    expect(previews, "which a view without ledger:read is refused").toEqual([]);
    expect(faults.filter((f) => !f.includes(origin))).toEqual([]);
  } finally {
    site.close();
    site.closeAllConnections();
  }
});

test("a customer's admin sets a plan's credits aside for a team, and undoes it", async ({ page }) => {
  const account = await sell();
  const base = `/v1/accounts/${account}`;
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "lab", type: "squad", parent: "globex", name: "Lab" }] });
  const plan = (more: object) => ask(`${base}/entities/globex/plan`, "PUT", { plan: "pro", ...more });
  const documented = JSON.parse(/-d '(.*)'/.exec(doc("embedding.md"))![1]!) as object;
  const { token } = (await ask(`${base}/embeds`, "POST", { ...documented, entity: "globex" })) as { token: string };
  const html = doc("embedding.html")
    .replace("https://bursar.example", url)
    .replace('"acme"', `"${account}"`)
    .replace('"hooli"', '"globex"');
  const site = createServer(
    (asked, answer) =>
      void answer.setHeader("Content-Type", "text/html").end(asked.url === "/bursar-token" ? token : html),
  ).listen(0, "127.0.0.1");
  const may = async (entity: string, credits: number) =>
    (
      (await check({ account, entities: [entity], usage: { credits: credits * 100 }, wait_ms: 9000 })) as {
        allowed: boolean;
      }
    ).allowed;
  const hasExactly = (entity: string, credits: number) =>
    expect.poll(async () => [await may(entity, credits), await may(entity, credits + 1)]).toEqual([true, false]);
  try {
    await new Promise((up) => site.once("listening", up));
    const origin = `http://localhost:${(site.address() as AddressInfo).port}`;
    await ask(base, "PUT", { embed_origins: [origin] });
    await page.goto(origin);
    const frame = page.frameLocator("iframe");
    const form = frame.getByRole("dialog");
    const press = (name: string) => frame.getByRole("button", { name, exact: true }).last().click();
    const setAside = form.getByLabel("Set it aside from the credits of Globex");
    await frame.getByRole("row", { name: "Sales" }).click();
    await press("New budget");
    await form.getByLabel("Limit", { exact: true }).fill("600");
    await expect(setAside).not.toBeChecked();
    await setAside.check();
    await form.getByText("More options").click();
    await form.getByLabel("Count usage so far this period").uncheck();
    await press("Create");
    const division = frame.getByRole("group", { name: "What is set aside" });
    await expect(division).toHaveText(/600 set aside\s*370 not set aside/);
    await expect(frame.locator("main")).not.toContainText(/allocat|assigned|guarantee/i);
    await expect(frame.getByRole("switch", { name: "Keep other calls from using" }).first()).toBeChecked();
    await hasExactly("lab", 370);

    await plan({ quantity: 2 });
    await hasExactly("ann", 600);
    expect(await may("lab", 1000)).toBe(true);
    await plan({ quantity: 2, anchor: new Date(Date.now() + 4000).toISOString() });
    await ingest({ account, id: "before the renewal", entities: ["ann"], usage: { credits: 500_00 } });
    await page.waitForTimeout(4000);
    await hasExactly("ann", 600);
    await hasExactly("lab", 1400);

    await page.reload();
    await frame.getByRole("row", { name: "Sales" }).click();
    await press("Change limit");
    await setAside.uncheck();
    await press("Save");
    await expect(form).toBeHidden();
    await expect(division).toHaveCount(0);
    await hasExactly("lab", 2000);
    await hasExactly("ann", 600);
  } finally {
    site.close();
    site.closeAllConnections();
    await ask(base, "PUT", { embed_origins: [] });
  }
});
