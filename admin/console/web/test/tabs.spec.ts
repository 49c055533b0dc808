// A page that stays open follows what happens elsewhere.
import { as, dollars, emptyAccount, join, unique } from "./company";
import { ask, check, expect, ingest, signIn, test, url } from "./console";
import { goTo } from "./views";

test("an open tab follows a freeze, and solved problems leave the overview", async ({ open }) => {
  const account = await emptyAccount("tabs");
  const base = `/v1/accounts/${account}`;
  const setLimit = (limit: number) =>
    ask(`${base}/assignments`, "PUT", {
      assignments: [{ entity: "search", capability: "usd", limit: dollars(limit), cadence: "never" }],
    });
  await setLimit(3);
  await ingest({ id: "spent", account, entities: ["search"], usage: { requests: 1, usd: dollars(2) } });
  const call = { account, entities: ["search"], usage: { usd: dollars(2) } };
  await expect.poll(() => check(call)).toMatchObject({ code: "budget_exhausted" });
  const page = await open(`/${account}/overview?range=week`);
  const problems = page.getByRole("region", { name: "Needs attention" });
  await expect(problems).toContainText("Search refused");

  await setLimit(10);
  await ask(`${base}/freeze`, "POST");
  await expect(page.getByText("Initech is frozen")).toBeVisible();
  await ask(`${base}/unfreeze`, "POST");
  await expect(page.getByText("Initech is frozen")).toHaveCount(0);
  await expect(problems).not.toContainText("Search refused");
});

// All tests share one cluster, so the restart is played here. The node's side is tested in Go.
test("a page that is loaded while its node catches up resumes its session", async ({ page }) => {
  await signIn(page, "/acme/alerts");
  const detail = "The cluster did not respond in time. Retry in a few seconds.";
  await page.route(
    "**/console/session",
    (route) => route.fulfill({ status: 503, json: { status: 503, code: "unavailable", detail } }),
    { times: 1 },
  );
  await page.reload();
  await expect(page.getByRole("heading", { level: 1, name: "Alerts" })).toBeVisible();
});

test("a lead sees the request of a new hire without a key, and when the raise would end", async ({ browser, page }) => {
  const account = await emptyAccount("hire");
  const base = `/v1/accounts/${account}`;
  await ask(`${base}/defaults/everybody`, "PUT", {
    subject: "member",
    budgets: [{ capability: "usd", limit: dollars(1), cadence: "year" }],
    approval_limits: { usd: dollars(5) },
  });
  const hire = await (await browser.newContext()).newPage();
  await join(hire, account, `${unique("hire")}@acme.test`, { role: "member", entity: "search" });
  await join(page, account, `${unique("lead")}@acme.test`, { role: "project_admin", entity: "search" });
  const home = (await (await hire.request.get(`${url}${base}/me`)).json()) as { budgets: { assignment: string }[] };
  const request = await as<{ id: string }>(hire, `${base}/requests`, {
    assignment: home.budgets[0]?.assignment,
    amount: dollars(0.5),
    until: new Date(Date.now() + 3_600_000).toISOString(),
  });
  await hire.context().close();

  await page.goto(`${url}/console/#/${account}/requests?request=${request.id}`);
  await expect(page.getByText("As their lead")).toContainText(/which lasts until .*\d:\d\d/);
});

test("at a pasted address, a form outlasts Back and the search, and then returns the focus", async ({ open }) => {
  const account = await emptyAccount("pasted");
  const page = await open(`/${account}/keys`);
  await goTo(page, `/${account}/policies`);
  const opener = page.getByRole("button", { name: "New policy" }).first();
  const form = page.getByRole("dialog", { name: "New policy" });
  const name = form.getByRole("textbox", { name: "Name" }).first();
  await opener.press("Enter");
  await name.fill("Strict");

  await page.evaluate("history.back()");
  await page.getByRole("button", { name: "Keep editing" }).click();
  await name.press("Control+k");
  const search = page.getByRole("textbox", { name: "Search", exact: true });
  await search.press("Escape");
  await expect(search).toBeHidden();
  await expect(name).toHaveValue("Strict");

  await form.getByRole("button", { name: "Cancel" }).press("Enter");
  await expect(opener).toBeFocused();
});
