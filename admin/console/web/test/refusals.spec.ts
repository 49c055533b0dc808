import { ask, check, expect, test } from "./console";

test("why bob was refused: the proof, the level that is full, and a limit that lets him through again", async ({ open }) => {
  const bob = { account: "acme", entities: ["bob"], model: "claude-sonnet-4-5", usage: { requests: 1, input_tokens: 150_000, output_tokens: 20_000 } }; // what bob has left depends on the date
  expect((await check(bob)).code).toBe("budget_exhausted");
  const page = await open("/acme/overview");
  await page.getByRole("region", { name: "Needs attention" }).getByRole("link", { name: /Bob refused/ }).click();
  await expect(page.getByRole("heading", { level: 1, name: "Refusals" })).toBeVisible();
  const details = page.getByRole("complementary");
  await expect(details.getByRole("heading", { name: "Budget exceeded: Bob" })).toBeVisible();
  const { items } = await ask("/v1/accounts/acme/refusals?entity=bob&limit=1");
  const { used, reserved, requested, limit } = items[0].denied_by;
  expect(used + reserved + requested).toBeGreaterThan(limit);
  await expect(details.getByRole("table", { name: "Proof" })).toContainText("$20.00");
  await expect(details.getByRole("status").filter({ hasText: "refused again" })).toContainText("Bob");
  await details.getByRole("button", { name: "Change limit" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByText(/bursar budget set/)).not.toContainText("--replace"); // the command keeps what the form keeps
  await expect(dialog.getByText("It would have refused")).toBeVisible(); // the button has its final place then
  await dialog.getByRole("button", { name: "Save" }).click(); // what is proposed has room
  await expect(details.getByRole("status").filter({ hasText: "The call would be allowed now" })).toBeVisible();
  await expect(details).toContainText("is $25.00 now");
  const [budget] = (await ask("/v1/accounts/acme/balances?entity=bob")).items;
  expect(budget.limit).toBe(25_000_000_000);
  expect(await ask(`/v1/accounts/acme/assignments/${budget.assignment}`)).toMatchObject({ alert_thresholds: [50, 80, 100] });
  await expect.poll(async () => (await check(bob)).allowed).toBe(true);
});

test("a limit is raised for a while, shows it apart, and ends before its time", async ({ open }) => {
  const page = await open("/acme/budgets?entity=editor");
  const details = page.getByRole("complementary"), card = details.getByRole("region", { name: /tokens/ }).first();
  const before = (await ask("/v1/accounts/acme/balances?entity=editor&capability=tokens")).items[0].limit;
  const dialog = page.getByRole("dialog");
  await details.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByRole("combobox", { name: "Budget" }).click();
  await page.getByRole("option", { name: /tokens/ }).click();
  await dialog.getByRole("radio", { name: "Today only" }).check();
  await dialog.getByLabel("New limit").fill(String(before + 5000));
  await dialog.getByLabel("Reason").fill("launch week");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(card.getByRole("button", { name: "End the change of 5,000" })).toBeVisible();
  await expect(card).toContainText("launch week");
  expect((await ask("/v1/accounts/acme/balances?entity=editor&capability=tokens")).items[0]).toMatchObject({ limit: before + 5000, raised: 5000 });
  await card.getByRole("button", { name: "End the change of 5,000" }).click();
  await expect(card.getByText("launch week")).toHaveCount(0);
  expect((await ask("/v1/accounts/acme/balances?entity=editor&capability=tokens")).items[0].limit).toBe(before);
});

test("a policy is made and bound, and shows whose calls it holds", async ({ open }) => {
  const page = await open("/acme/policies");
  await page.getByRole("button", { name: "New policy" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("Careful");
  await dialog.getByText("Models", { exact: true }).click();
  await dialog.getByRole("combobox", { name: "Blocked models" }).fill("o3");
  await page.keyboard.press("Enter");
  await dialog.getByText("Limits", { exact: true }).click();
  await dialog.getByRole("button", { name: "Add rate limit" }).click();
  await dialog.getByRole("button", { name: "Create" }).click();
  const details = page.getByRole("complementary");
  await details.getByLabel("Bind to").fill("insights");
  await details.getByRole("button", { name: "Bind", exact: true }).click();
  await expect(details.getByRole("link", { name: "insights" })).toBeVisible();
  expect((await ask("/v1/accounts/acme/policies/careful")).rate_limits[0].limit).toBe(60);
  await page.goto(page.url().replace(/#.*/, "#/acme/policies?entity=analyst"));
  await expect(page.getByRole("region", { name: "Effective policy for Dave" })).toContainText("60 requests/minute");
});

test("a policy is replayed against the ledger, and an edit keeps what the form does not show", async ({ open }) => {
  const policy = { name: "Replayed", holds: "full", models: { block: ["claude-sonnet-4-5"] }, rate_limits: [{ capability: "requests", limit: 600, every: "minute", burst: 70 }] };
  await ask("/v1/accounts/acme/policies/replayed", "PUT", policy);
  const page = await open("/acme/policies?policy=replayed");
  const details = page.getByRole("complementary"), dialog = page.getByRole("dialog");
  await details.getByRole("button", { name: "Replay 30 days" }).click();
  const { total } = await ask("/v1/accounts/acme/usage/top?model=claude-sonnet-4-5");
  await expect(details).toContainText(`would have refused ${total.events.toLocaleString("en")} of`);
  await details.getByRole("button", { name: "Edit" }).click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("Renamed");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask("/v1/accounts/acme/policies/replayed")).toMatchObject({ ...policy, name: "Renamed" });
});
