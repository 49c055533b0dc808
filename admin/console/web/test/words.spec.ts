// A company that has only teams, as the setup makes it, meets only the words of docs/contributing/manual.md.
import { dollars } from "./company";
import { expect, settling } from "./console";
import { password, test } from "./install";
import { everyView, goTo } from "./views";

const unneeded =
  /\b(organi[sz]ations?|departments?|projects?|entit(y|ies)|units?|capabilit(y|ies)|bursts?|hard|soft|(?<!Bursar-)subjects?|service keys?|team’s admin|exempt teams?|spenders?|observe|request more)\b/gi;
/** The audit trail says what the setup has made, under the names that it gave. */
const madeBySetup = /^Bursar (created the type \w+|added the project General to Initech)\.$/;
/** Counts of nothing, terms of storage, and the ID of the setup's default outside the audit trail. */
const jargon =
  /\b0( \w+)? of 0\b|\d places?\b|\bat level \d|under-replicated|(?<!created the )default budget “?everybody/gi;
const generatedID = /\b(rules-)?(key|mem|per|asg|tok)_[0-9A-Z]{26}/g;

/** What a reader meets: texts, hints and labels, also of closed groups. Commands and ids to copy keep the API's names. */
function wordsOfPage(): string {
  const body = document.body.cloneNode(true) as HTMLElement;
  body.querySelectorAll("code, style, script, .difference").forEach((e) => e.remove());
  const texts = document.createTreeWalker(body, NodeFilter.SHOW_TEXT);
  const all: (string | null)[] = [];
  while (texts.nextNode()) all.push(texts.currentNode.textContent);
  for (const e of body.querySelectorAll("[placeholder], [aria-label]")) {
    all.push(e.getAttribute("placeholder"), e.getAttribute("aria-label"));
  }
  return all.join("\n");
}

test("a company with only teams meets no needless word, and no generated id", async ({ page, install }) => {
  test.setTimeout(400_000); // fifty views, on a busy machine
  const settled = settling(page);
  await page.goto(install.link);
  const owner = { "Your name": "Olive", Email: "olive@initech.test", Password: password, Company: "Initech" };
  for (const [label, text] of Object.entries(owner)) await page.getByLabel(label, { exact: true }).fill(text);
  await page.getByRole("button", { name: "Create account" }).click();
  await page.getByRole("radio", { name: "Demo" }).click();
  await page.getByRole("button", { name: "Test and save" }).click();
  await page.getByRole("button", { name: "Everybody gets $20 a day" }).click();
  await expect(page.getByRole("button", { name: "Create key" })).toBeVisible();

  const base = new URL(install.link).origin;
  async function send<T>(method: string, path: string, data?: unknown) {
    const answer = await page.request.fetch(`${base}/v1${path}`, { method, data });
    expect(answer.ok(), await answer.text()).toBe(true);
    return (await answer.json()) as T;
  }
  const put = (path: string, data: unknown) => send("PUT", `/accounts/initech/${path}`, data);
  await put("entities", { entities: [{ id: "web", type: "team", name: "Web" }] });
  await put("assignments", {
    assignments: [{ entity: "web", capability: "usd", limit: dollars(500), cadence: "month" }],
  });
  const roles = [{ role: "project_admin", entity: "web" }];
  const lee = await send<{ id: string }>("POST", "/accounts/initech/members", { email: "lee@initech.test", roles });
  const key = await send<{ id: string; secret: string }>("POST", "/accounts/initech/keys", {
    name: "ci",
    entity: "web",
  });
  await put(`policies/rules-${key.id}`, {
    name: "ci",
    rate_limits: [{ capability: "requests", limit: 1, every: "day" }],
  });
  await put(`policies/rules-${key.id}/bindings`, { keys: [key.id] });
  await put("sinks/logs", { type: "http", url: "https://logs.example.com/calls", entity: key.id, sample: 0 });
  const { gateway_url: gateway } = await send<{ gateway_url: string }>("GET", "/me");
  const body = JSON.stringify({ model: "demo", max_tokens: 5, messages: [{ role: "user", content: "Hello" }] });
  const request = { method: "POST", headers: { Authorization: `Bearer ${key.secret}` }, body };
  await expect.poll(async () => (await fetch(`${gateway}/v1/chat/completions`, request)).status).toBe(429);

  const found = new Set<string>();
  async function read() {
    await settled();
    for (const line of (await page.evaluate(wordsOfPage)).split("\n")) {
      if (madeBySetup.test(line)) continue;
      if ([unneeded, jargon, generatedID].some((words) => line.match(words)))
        found.add(`${page.url().split("#")[1]}: ${line}`);
    }
  }
  await goTo(page, "/initech/overview");
  await page.reload(); // the page still remembers an account without a team
  await everyView(page, undefined, settled, async () => {
    await read();
    const rows = page.locator("#main .split .row[data-index]");
    if (await rows.count()) await rows.first().dispatchEvent("click").then(read);
  });
  const forms = [
    "overview?task=team",
    "overview?task=approvals",
    "members?new=member",
    "members?new=import",
    "keys?new=key",
    "policies?new=policy",
    "budgets?new=budget",
    "budgets?view=defaults&new=default",
    "alerts?view=channels&new=channel",
  ];
  for (const address of ["policies?show=all", `policies?entity=${key.id}`, "budgets?entity=general", ...forms]) {
    await goTo(page, `/initech/${address}`).then(read);
  }
  const dialogs = [
    ["teams?team=web", "Change limit"],
    [`members?person=${lee.id}`, "Change limit"],
    [`keys?key=${key.id}`, "Set rules"],
  ];
  for (const [address, name] of dialogs) {
    await goTo(page, `/initech/${address}`);
    await page.getByRole("button", { name }).click();
    await read();
  }
  expect([...found]).toEqual([]);
});
