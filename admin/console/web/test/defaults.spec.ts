import { dollars, emptyAccount } from "./company";
import { ask, check, expect, ingest, test } from "./console";

test("a default gives each end user a budget for some models; one gets an exception, and the default is deleted", async ({ open }) => {
  const account = await emptyAccount("defaults"), path = `/v1/accounts/${account}`;
  const page = await open(`/${account}/budgets?view=defaults&new=default`);
  const dialog = page.getByRole("dialog"), details = page.getByRole("complementary");
  await dialog.getByRole("combobox", { name: "For", exact: true }).click();
  await page.getByRole("option", { name: "Each end user" }).click();
  await dialog.getByLabel("Limit", { exact: true }).fill("2");
  await dialog.getByRole("combobox", { name: "Period" }).click();
  await page.getByRole("option", { name: "Yearly" }).click();
  await dialog.getByText("More options").click();
  await dialog.getByRole("combobox", { name: "Models" }).fill("gpt-4*");
  await dialog.getByLabel("Maximum count").fill("500");
  await dialog.getByText("CLI equivalent").click();
  await expect(dialog.getByText(`bursar default set ${account} each-end-user --subject end_user --budget 'usd=2/year@gpt-4*' --alert-thresholds 50,80,100 --max 500`)).toBeVisible();
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(details).toContainText("$2.00/year on gpt-4*");
  expect(await ask(`${path}/defaults/each-end-user`)).toMatchObject({ subject: "end_user", max: 500, budgets: [{ limit: dollars(2), models: ["gpt-4*"] }] });

  const call = (user: string, usd: number) => ({ account, entities: ["search"], model: "gpt-4o", subjects: { end_user: user }, usage: { usd: dollars(usd) } });
  await Promise.all(["u-17", "v-1"].map((user) => ingest({ id: user, ...call(user, 1.5) })));
  await expect(details.getByRole("list", { name: "Values" }).getByRole("link")).toHaveCount(2);
  await details.getByLabel("Find an end user").fill("u-");
  await expect(details.getByRole("list", { name: "Values" }).getByRole("link")).toHaveText(["u-17$1.50 of $2.00"]);
  await details.getByRole("link", { name: "u-17" }).click();
  await expect(details).toContainText("From a default budget");
  await details.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByLabel("New limit").fill("9");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(details).toContainText(/This is an exception to a default budget\..*Remaining\$7\.50/);
  expect([await check(call("u-17", 5)), await check(call("v-1", 1))]).toMatchObject([{ allowed: true }, { allowed: false }]);

  await details.getByRole("button", { name: "Close" }).click();
  await details.getByRole("button", { name: "Edit" }).click();
  await dialog.getByLabel("Limit", { exact: true }).fill("3");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(details.getByRole("link", { name: "v-1" })).toContainText("$1.50 of $3.00");
  await details.getByRole("button", { name: "Delete" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText("No default budgets yet")).toBeVisible();
});

test("the tree says which budgets come from a default, and a policy's budget for everybody warns that it is shared", async ({ open }) => {
  const account = await emptyAccount("pot"), path = `/v1/accounts/${account}`;
  await ask(`${path}/defaults/orgs`, "PUT", { type: "org", budgets: [{ capability: "usd", limit: dollars(5), cadence: "month" }] });
  const page = await open(`/${account}/budgets`);
  await expect(page.getByRole("row", { name: "Engineering" })).toContainText(/default.*\$5\.00/);

  await page.goto(page.url().replace(/#.*/, `#/${account}/policies?new=policy`));
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("Daily");
  await dialog.getByText("Callers", { exact: true }).click();
  await dialog.getByRole("combobox", { name: "Blocked members" }).fill("bad@acme.test");
  await dialog.getByRole("combobox", { name: "Blocked IPs" }).fill("10.0.0.7");
  await dialog.getByText("Limits", { exact: true }).click();
  await dialog.getByRole("button", { name: "Add budget" }).click();
  await dialog.getByLabel("Limit", { exact: true }).fill("20");
  await dialog.getByLabel("Everybody").check();
  await expect(dialog.getByRole("status").filter({ hasText: "The whole account shares" }).getByRole("link")).toHaveText("default budget");
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("complementary")).toContainText("Account-wide budget: $20.00/month");
  expect(await ask(`${path}/policies/daily/bindings`)).toMatchObject({ entities: [account] });
  expect(await ask(`${path}/policies/daily`)).toMatchObject({
    default: false,
    members: { deny: ["bad@acme.test"] },
    ips: { block: ["10.0.0.7"] },
    budgets: [{ limit: dollars(20) }],
  });
});

test("a default's form says what members usually spend, and whom a limit would have stopped", async ({ open }) => {
  const account = await emptyAccount("replay");
  const calls = [["ada", 1, 2], ["bob", 1, 4], ["cy", 1, 30], ["cy", 3, 16]] as const;
  for (const [name, daysAgo, usd] of calls) {
    const at = new Date(Date.now() - daysAgo * 86_400_000).toISOString();
    await ingest({ account, id: `${name}-${daysAgo}`, entities: ["search"], member: `${name}@acme.test`, at, usage: { usd: dollars(usd) } });
  }
  await expect.poll(() => ask(`/v1/accounts/${account}/ledger`)).toMatchObject({ items: calls.map(() => ({})) });
  const page = await open(`/${account}/budgets?view=defaults&new=default`);
  const replay = page.getByRole("region", { name: "Replay of Daily spend" });
  await expect(replay).toContainText("median $4.00, 95th percentile $30.00");
  await page.getByRole("dialog").getByLabel("Limit", { exact: true }).fill("15");
  await expect(replay).toContainText("would have stopped 1 of 3 members, who used $16.00 beyond it.cy@acme.test2 days, up to $30.00");
});
