import { emptyAccount } from "./company";
import { amountIn, ask, chooseAction, day, expect, ingest, signIn, test } from "./console";

test("the overview's numbers are the API's, to the unit", async ({ open, page }) => {
  const [from, to] = [day(-1).toISOString(), day(0).toISOString()];
  await page.clock.setSystemTime(Date.parse(to) + 12 * 3_600_000); // midnight does not pass in the page
  await open("/acme/overview?range=yesterday&who=user");
  const { total } = await ask(`/v1/accounts/acme/usage/top?from=${from}&to=${to}`);
  await expect(amountIn(page, "Spend")).toHaveAttribute("value", String(total.usage.usd));
  await expect(amountIn(page, "Calls")).toHaveAttribute("value", String(total.events));
  const { items } = await ask(`/v1/accounts/acme/usage/top?group_by=entity&entity_type=user&from=${from}&to=${to}`);
  const first = page.getByRole("region", { name: "Who spent most" }).getByRole("listitem").first();
  await expect(first).toContainText(items[0].name);
  await expect(first.locator("data")).toHaveAttribute("value", String(items[0].usage.usd));
});

test("the tree opens by keyboard, says so in its address, and another tab shows the same", async ({ open, context }) => {
  const page = await open(`/${await emptyAccount("tree")}/budgets`);
  const row = (name: string) => page.getByRole("treegrid").getByRole("row", { name });
  await row("Search").waitFor(); // the only organization starts open
  await page.goto(page.url().replace(/#.*/, "#/acme/budgets?open=acme-inc"));
  await row("chatbot").waitFor();
  await row("Acme Inc.").focus();
  await page.keyboard.press("ArrowLeft");
  await expect(row("chatbot")).toHaveCount(0);
  await page.keyboard.press("ArrowRight");
  await row("chatbot").waitFor();
  await page.keyboard.press("ArrowDown");
  await expect(row("Support chatbot")).toBeFocused();
  await page.keyboard.press("Enter");
  await expect(page.getByRole("complementary").getByRole("heading", { name: "Support chatbot" })).toBeVisible();
  await expect(page).toHaveURL(/open=acme-inc/);
  const other = await context.newPage();
  await other.goto(page.url());
  await expect(other.getByRole("complementary").getByRole("heading", { name: "Support chatbot" })).toBeVisible();
  await expect(other.getByRole("row", { name: "Weekly reports" })).toBeVisible();
  await page.keyboard.press("Escape");
  await expect(page.getByRole("complementary")).toHaveCount(0);
});

test("a limit is changed, and a second browser sees it", async ({ open, browser }) => {
  const page = await open("/acme/budgets?entity=translator&new=budget");
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Limit", { exact: true }).fill("12.50");
  await dialog.getByText("CLI equivalent").click();
  await expect(dialog.getByText("bursar budget set acme translator usd 12.5 --every month")).toBeVisible();
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Strict limits").check();
  await expect(dialog.getByText("--strict && bursar policy bind acme strict-translator translator")).toBeVisible();
  await dialog.getByLabel("Strict limits").uncheck();
  await dialog.getByRole("button", { name: "Create" }).click();
  const details = page.getByRole("complementary");
  await expect(details.getByText("$12.50").first()).toBeVisible();

  const there = await (await browser.newContext()).newPage();
  await signIn(there, "/acme/budgets?entity=translator");
  await expect(there.getByRole("complementary").getByText("$12.50").first()).toBeVisible();

  await details.getByRole("button", { name: "Change limit" }).click();
  await page.getByLabel("New limit").fill("9007199.254740993"); // more nano-dollars than a double can tell apart
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(details.locator('data[value="9007199254740993"]').first()).toBeVisible();
  await expect(there.getByRole("complementary").locator('data[value="9007199254740993"]').first()).toBeVisible(); // without a reload
  const { items } = await ask("/v1/accounts/acme/balances?entity=translator");
  expect(items).toHaveLength(1);
  await there.context().close();
});

test("a limit says whom it would have refused, and the end of a budget what holds its calls then", async ({ open }) => {
  const page = await open("/acme/budgets?entity=analyst");
  const details = page.getByRole("complementary");
  await details.getByRole("button", { name: "Change limit" }).click();
  await page.getByLabel("New limit").fill("10");
  const said = page.getByRole("status").filter({ hasText: "It would have refused" });
  await expect(said).toContainText(/Dave \d+×/);
  const from = new Date(Date.UTC(new Date().getUTCFullYear(), new Date().getUTCMonth() - 1, 1)).toISOString();
  const { refused } = await ask("/v1/accounts/acme/simulations", "POST", { from, assignments: [{ entity: "analyst", capability: "usd", limit: 10_000_000_000, cadence: "month" }] });
  const shown = Number(/(\d+) calls/.exec((await said.textContent())!)![1]);
  expect(refused - shown, "calls that were made since").toBeLessThan(40);
  expect(shown).toBeLessThanOrEqual(refused);
  await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();

  await details.getByRole("region", { name: /^Monthly spend of/ }).getByRole("button", { name: "Delete budget" }).click();
  await expect(page.getByRole("dialog")).toContainText("Acme Inc. has the least");
  await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
  expect((await ask("/v1/accounts/acme/balances?entity=analyst&capability=usd")).items).toHaveLength(1);
});

test("a team is added below a project, and its end says what stops", async ({ open }) => {
  const name = `shift-${Date.now()}`;
  const page = await open("/acme/budgets?entity=chatbot");
  const dialog = page.getByRole("dialog"), details = page.getByRole("complementary");
  await chooseAction(page, "Add team");
  await dialog.getByRole("textbox", { name: "Name" }).fill(name);
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(details.getByRole("heading", { name })).toBeVisible();
  expect(await ask(`/v1/accounts/acme/entities/${name}`)).toMatchObject({ parent: "chatbot", type: "team", archived: false });
  await details.getByRole("button", { name: `More for ${name}` }).click();
  await page.getByRole("menuitem", { name: "Archive" }).click();
  await expect(dialog).toContainText("No call was charged to it");
  await dialog.getByRole("button", { name: "Archive" }).click();
  await expect(details).toContainText("archived");
});

test("a call's cost is explained by its terms, and new calls come in on top", async ({ open }) => {
  const page = await open("/acme/ledger?model=gpt-4o&entity=translator");
  const calls = page.getByRole("grid", { name: "Calls" });
  await calls.getByRole("row").nth(1).click();
  const details = page.getByRole("complementary");
  await expect(details.getByText("Total", { exact: true })).toBeVisible();
  const { items } = await ask(`/v1/accounts/acme/ledger?model=gpt-4o&entity=translator&sort=time&limit=2&from=${day(-29).toISOString()}`);
  await expect(details.locator("header data")).toHaveAttribute("value", String(items[0].usage.usd));
  await page.keyboard.press("j");
  await expect(page).toHaveURL(new RegExp(`line=${items[1].seq}\\b`));

  await page.goto(page.url().replace(/#.*/, "#/acme/ledger?line=1")); // far beyond the first page
  await expect(details).toContainText("Line1, at log index");
  await details.getByRole("button", { name: "Close" }).click();
  await expect(details).toHaveCount(0);
  await calls.getByRole("row").nth(1).waitFor();
  const id = `console-${Date.now()}`;
  await ingest({ id, account: "acme", entities: ["newcomer"], usage: { requests: 1, input_tokens: 10, output_tokens: 1 }, model: "gpt-4o" });
  await expect(calls.getByRole("row", { name: "newcomer" })).toBeVisible();
  await page.keyboard.press("Control+k");
  await page.getByRole("dialog").getByRole("textbox", { name: "Search" }).fill(id);
  await page.getByRole("dialog").getByText("event in the ledger").click();
  await expect(details.getByRole("link", { name: "newcomer" }).first()).toBeVisible();
});

test("the demo's broken cache is found from Explore, and leads to its ledger lines", async ({ open }) => {
  const page = await open("/acme/explore?range=30d");
  await page.getByRole("link", { name: "Cache misses" }).click();
  await page.getByLabel("Find a member").fill("Merry");
  await expect(page).toHaveURL(/search=Merry/);
  await page.getByRole("row", { name: /^Merry Meerkat 29 / }).click();
  await page.getByRole("list", { name: "Latest misses" }).getByRole("link").first().click();
  await expect(page.getByRole("complementary")).toContainText("migrate-tests");
});
