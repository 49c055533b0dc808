// A company's first month on a real install. Each step is made in the console, and proved by a call or a sum.
import type { APIRequestContext, Page } from "@playwright/test";
import { dollars } from "./company";
import { barriers, chooseAction, expect, openPage } from "./console";
import { password, providerKey, test } from "./install";

const zone = "Asia/Tokyo";
test.use({ timezoneId: zone });

/** What the provider's every answer costs, at the prices below: 12 tokens read and 5 written. */
const cost = dollars(2.2), prices = { input_cost_per_token: 0.1, output_cost_per_token: 0.2, max_output_tokens: 5 };

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const monthOf = (at: number) => new Date(at).toLocaleDateString("sv", { timeZone: zone }).slice(0, 7);

/** Words of the API that a newcomer should not need. */
const expectPlainWords = async (page: Page) => expect(await page.locator("body").innerText(), page.url()).not.toMatch(/\b(entit(y|ies)|capabilit|assignment|subject|binding|lease)/i);

test("a company's first month", async ({ page, install, playwright }) => {
  test.setTimeout(400_000); // a dozen forms, on a busy machine
  const untilMidnight = 86_400_000 - ((Date.now() + 9 * 3_600_000) % 86_400_000);
  if (untilMidnight < 300_000) await test.step("the day's budgets reset first", async () => { test.setTimeout(700_000); await page.waitForTimeout(untilMidnight); });
  const base = new URL(install.link).origin, path = `${base}/v1/accounts/initech`, dialog = page.getByRole("dialog");
  const send = async <T>(who: APIRequestContext, method: string, address: string, data?: unknown, headers?: Record<string, string>) => {
    const answer = await who.fetch(address, { method, data, headers });
    expect(answer.ok(), `${method} ${address}: ${await answer.text()}`).toBe(true);
    return (await answer.json()) as T;
  };
  const get = <T>(below: string) => send<T>(page.request, "GET", path + below);
  const spentBy = async (id: string) => (await get<{ items: { this_month: { usd?: number } }[] }>(`/entities/${id}/chain`)).items.at(-1)!.this_month.usd ?? 0;

  await test.step("set up, add a provider, and give everybody $20 a day", async () => {
    await page.goto(install.link);
    for (const [label, text] of [["Your name", "Olive"], ["Email", "olive@initech.test"], ["Password", password], ["Company", "Initech"]] as const) await page.getByLabel(label, { exact: true }).fill(text);
    await button(page, "Create account").click();
    await page.getByRole("radio", { name: "OpenAI-compatible" }).click();
    await page.getByLabel("Base URL").fill(`${install.provider}/v1`);
    await page.getByLabel("API key", { exact: true }).fill(providerKey);
    await button(page, "Test and save").click();
    await button(page, "Everybody gets $20 a day").click();
    await expect(button(page, "Create key")).toBeVisible();
    await send(page.request, "PUT", `${base}/v1/prices`, { "house-7b": prices });
    await expect(page.getByRole("navigation").getByRole("link")).toHaveText(["Overview", "People", "Keys", "Budgets", "Activity", "Settings", "Home"]);
  });

  const urls = await send<{ gateway_url: string; data_url: string }>(page.request, "GET", `${base}/v1/me`);
  const people = new Map<string, { id: string; key: string; api: APIRequestContext }>();
  const call = async (name: string) => (await fetch(`${urls.gateway_url}/v1/chat/completions`, {
    method: "POST", headers: { Authorization: `Bearer ${people.get(name)!.key}` }, body: JSON.stringify({ model: "house-7b", max_tokens: 5, messages: [{ role: "user", content: "Hello" }] }),
  })).status;
  const ownBudget = async (name: string) => (await get<{ budgets: { of: string; limit: number; used: number }[] }>(`/members/${people.get(name)!.id}/activity`)).budgets.find((b) => b.of === "member");
  const visit = (place: string) => page.goto(page.url().replace(/#.*/, `#/initech/${place}`));
  const changeLimit = async (amount: string, duration: string) => {
    await button(page, "Change limit").click();
    await dialog.getByRole("radio", { name: duration }).check();
    await dialog.getByLabel("New limit").fill(amount);
    await expect(dialog.getByRole("status").first()).toBeVisible();
    await expectPlainWords(page);
  };
  const save = async (name: string) => {
    await dialog.getByRole("button", { name, exact: true }).click();
    await expect(dialog).toHaveCount(0);
  };

  await test.step("five members make calls", async () => {
    for (const name of ["ann", "bob", "cy", "di", "ed"]) {
      const api = await playwright.request.newContext();
      const { id, invitation } = await send<{ id: string; invitation: { link: string } }>(page.request, "POST", `${path}/members`, { email: `${name}@initech.test`, roles: [{ role: "member", entity: "general" }] });
      await expect.poll(async () => (await api.post(`${base}/v1/invitations/accept`, { data: { token: invitation.link.split("/").at(-1), name, password } })).status(), "a busy node says 429").toBe(200);
      people.set(name, { id, api, key: (await send<{ secret: string }>(api, "POST", `${path}/keys`, { name: "laptop", entity: "general" })).secret });
      if (name === "ed") { // before his first call, his budget is still the default's
        await visit(`members?person=${id}`);
        await changeLimit("1", "Today only");
        await save("Save");
        expect(await call(name)).toBe(429);
        await changeLimit("30", "Today only");
        await save("Save");
      }
      expect(await call(name)).toBe(200);
    }
    await expect.poll(() => spentBy("general")).toBe(5 * cost);
    expect(await ownBudget("ed")).toMatchObject({ limit: dollars(30), used: cost });
    expect(await ownBudget("di")).toMatchObject({ limit: dollars(20), used: cost });
    expect(await get("/assignments?subject=member:ed@initech.test")).toMatchObject({ items: [{ default: "everybody", limit: dollars(20) }] });
  });

  await test.step("a team with two of them holds their keys, and hits its limit", async () => {
    await openPage(page, "Teams");
    await button(page, "Add a team").click();
    for (const [label, text] of [["Name", "Platform"], ["Team budget", "6"], ["Lead", "di@initech.test"], ["Members", "ann@initech.test, bob@initech.test"]] as const) await dialog.getByRole("textbox", { name: label, exact: true }).fill(text);
    await expect(dialog).toContainText("ann leaves General");
    await expectPlainWords(page);
    await dialog.getByRole("button", { name: "Add team" }).click();
    await save("Done");
    await expect(page.getByRole("region", { name: "Still spending outside this team" })).toContainText("di has 1 key in General");
    expect([await call("ann"), await call("bob"), await call("ann"), await call("cy")]).toEqual([200, 200, 429, 200]);
    await expect.poll(() => spentBy("platform")).toBe(2 * cost);
    await expect.poll(() => spentBy("general"), "past calls stay").toBe(6 * cost);
    expect(await ownBudget("ann")).toMatchObject({ limit: dollars(20), used: 2 * cost });
    await expect(page.getByRole("listitem", { name: "ann", exact: true })).toContainText("$2.20");
    await expect.poll(() => barriers(page)).toEqual([]);
    await expectPlainWords(page);
  });

  await test.step("a higher limit for one of them says that the team's still applies", async () => {
    await page.getByRole("link", { name: "bob", exact: true }).click();
    await changeLimit("50", "From now on");
    await expect(dialog).toContainText("Only $1.60 can be spent, because the limit of Platform also applies");
    await save("Save");
    expect([await ownBudget("bob"), await ownBudget("ann")]).toMatchObject([{ limit: dollars(50), used: 2 * cost }, { limit: dollars(20) }]);
    expect(await call("bob")).toBe(429);
  });

  await test.step("a request for more is approved", async () => {
    const { api } = people.get("ann")!, { budgets } = await send<{ budgets: { of: string; assignment: string }[] }>(api, "GET", `${path}/me`);
    await send(api, "POST", `${path}/requests`, { assignment: budgets.find((b) => b.of === "shared")!.assignment, amount: dollars(2), reason: "Launch" });
    await visit("teams?team=platform");
    await page.getByRole("region", { name: "Requests for more" }).getByRole("link").click();
    await button(page, "Approve").click();
    await expect(button(page, "Approve")).toHaveCount(0);
    expect([await call("ann"), await call("bob")]).toEqual([200, 429]);
    await expect(page.getByRole("navigation").getByRole("link", { name: "Approvals" })).toBeVisible();
  });

  await test.step("one member moves out, and the lead's key moves in", async () => {
    await visit("teams?team=platform");
    await button(page, "Move bob").click();
    await dialog.getByRole("combobox", { name: "To" }).click();
    await page.getByRole("option", { name: "General" }).click();
    await save("Move");
    await button(page, "Move here: di").click();
    await expect(page.getByRole("region", { name: "Still spending outside this team" })).toHaveCount(0);
    expect([await call("bob"), await call("di")]).toEqual([200, 429]);
    await changeLimit("100", "From now on");
    await save("Save");
    expect(await call("di")).toBe(200);
    await expect.poll(async () => [await spentBy("platform"), await spentBy("general")]).toEqual([4 * cost, 7 * cost]);
  });

  await test.step("a spreadsheet moves a member to a new team, which gets its own limit and a model", async () => {
    await visit("members?new=import");
    const choose = (text: string) => dialog.locator("input[type=file]").setInputFiles({ name: "staff.csv", mimeType: "text/csv", buffer: Buffer.from(text) });
    await choose("Email;Department\ncy@initech.test;Interns\nfay;Interns");
    await expect(dialog.getByRole("alert")).toContainText("Row 3 (fay) cannot be imported.");
    await choose("Email;Department\ncy@initech.test;Interns\nfay@initech.test;Interns");
    await expect(dialog.getByRole("tab")).toHaveText(["Invited 1", "Moved 1", "Missing 5"]);
    await expectPlainWords(page);
    await dialog.getByRole("button", { name: "Import", exact: true }).click();
    await expect(button(page, "Download the links")).toBeVisible();
    await save("Done");

    await visit("teams?team=interns");
    await button(page, "Change limit").click();
    await dialog.getByText("Each member", { exact: true }).click();
    await expect(dialog.getByLabel("Each member gets")).toHaveValue(/^20/);
    await dialog.getByLabel("Each member gets").fill("4");
    await expect(dialog).toContainText("Calls of cy@initech.test are refused at once");
    await save("Save");
    expect([await ownBudget("cy"), await ownBudget("ann")]).toMatchObject([{ limit: dollars(4), used: 2 * cost }, { limit: dollars(20) }]);
    await button(page, "Restrict a model").click();
    await dialog.getByLabel("Model", { exact: true }).fill("house-*");
    await save("Restrict");
    expect([await call("cy"), await call("ed")]).toEqual([429, 403]);
    await button(page, "Move cy").click();
    await dialog.getByRole("combobox", { name: "To" }).click();
    await page.getByRole("option", { name: "General" }).click();
    await expect(dialog.getByRole("cell")).toHaveText(["daily budget", "$4.00, $0.00 remaining", "$20.00, $15.60 remaining", "models", "all", "all except house-*"]);
    await save("Cancel");
    expect((await page.request.delete(`${path}/policies/restricted-house`)).ok()).toBe(true);
  });

  await test.step("a leaver is removed", async () => {
    await visit(`members?member=${people.get("cy")!.id}`);
    await chooseAction(page, "Remove");
    await expectPlainWords(page);
    await save("Remove");
    expect([await call("cy"), await call("ed")]).toEqual([401, 200]);
  });

  await test.step("a model is blocked", async () => {
    await visit("policies?new=policy&group=models");
    await dialog.getByRole("textbox", { name: "Name" }).fill("No house model");
    await dialog.getByLabel("Blocked models").first().fill("house-7b");
    await page.keyboard.press("Enter");
    await dialog.getByRole("radio", { name: "Everybody" }).check();
    await dialog.getByRole("button", { name: "Create", exact: true }).click();
    await save("Save anyway"); // it says whom it stops
    expect(await call("ed")).toBe(403);
  });

  await test.step("the month is closed", async () => {
    const now = monthOf(Date.now()), firstMoment = Date.parse(`${now}-01T00:00:00+09:00`), last = monthOf(firstMoment - 1);
    type Statement = { final: boolean; invoice: { total: number } };
    await expect.poll(async () => (await get<Statement>(`/statements/preview?month=${now}&format=json`)).invoice.total, "the ledger equals the provider's bill").toBe(install.billed() * cost);
    // The present month cannot be closed, so one more call is recorded in the last minute of the one before.
    const event = { id: "late", key: people.get("ann")!.key, model: "house-7b", at: new Date(firstMoment - 60_000).toISOString(), usage: { usd: cost } };
    await send(page.request, "POST", `${urls.data_url}/v1/ingest`, { events: [event] }, { Authorization: `Bearer ${install.rootToken}` });
    await send(page.request, "PUT", `${path}/invoice`, { close_lag_hours: 0 });
    await expect.poll(async () => (await get<Statement>(`/statements/preview?month=${last}&format=json`)).invoice.total).toBe(cost);
    await visit(`statements?month=${last}`);
    await page.getByRole("button", { name: /^Finalize/ }).click();
    await save("Finalize");
    expect(await get(`/statements/${last}?format=json`)).toMatchObject({ final: true, invoice: { total: cost } });
    await expect(page.getByRole("navigation").getByRole("link", { name: "Statements" })).toBeVisible();
  });

  for (const name of ["Overview", "Home", "Members", "Teams", "Keys", "Budgets"]) {
    await openPage(page, name);
    await expect(page.getByRole("heading", { level: 1, name })).toBeVisible();
    await expectPlainWords(page);
  }
  await Promise.all([...people.values()].map((p) => p.api.dispose()));
});
