// What the console can change, it can undo or correct in the same place.
import { dollars, emptyAccount, invite, join, unique } from "./company";
import { ask, chooseAction, day, expect, ingest, test, url } from "./console";

type Listed<T> = { items: T[] };

test("an exception returns to its default on the person's page, and follows it again", async ({ open, browser }) => {
  const account = await emptyAccount("exception");
  const path = `/v1/accounts/${account}`;
  const setDefault = (limit: number) =>
    ask(`${path}/defaults/everybody`, "PUT", {
      subject: "member",
      budgets: [{ capability: "usd", limit: dollars(limit), cadence: "month" }],
    });
  await setDefault(20);
  const ada = await (await browser.newContext()).newPage();
  await join(ada, account, `${unique("ada")}@acme.test`, { role: "member", entity: "search" });
  const { items } = (await ask(`${path}/members`)) as Listed<{ id: string }>;
  const page = await open(`/${account}/members?person=${items[0]!.id}`);
  const dialog = page.getByRole("dialog");
  const remaining = page.getByRole("region", { name: "Remaining" });
  await page.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByLabel("New limit").fill("35");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("An exception to the default: $35.00/month")).toBeVisible();
  await setDefault(50);
  await page.getByRole("button", { name: "Return to the default" }).click();
  await dialog.getByRole("button", { name: "Return to the default" }).click();
  await expect(remaining).toContainText("$50.00");
  await expect(page.getByText("An exception")).toHaveCount(0);

  // A limit of another period comes with an exemption from the default, and both end together.
  await page.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByLabel("New limit").fill("5");
  await dialog.getByRole("combobox", { name: "Period" }).click();
  await page.getByRole("option", { name: "a day", exact: true }).click();
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("An exception to the default: Unlimited")).toBeVisible();
  await page.getByText("Set for them alone: $5.00/day").locator("..").getByRole("button").click();
  await dialog.getByRole("button", { name: "Return to the default" }).click();
  await expect(remaining).toContainText("$50.00");
});

for (const type of ["webhook", "slack"]) {
  test(`a ${type} channel is edited, and keeps what is not changed`, async ({ open }) => {
    const account = await emptyAccount("channel");
    const path = `/v1/accounts/${account}/channels/ops`;
    await ask(path, "PUT", { type, url: "http://127.0.0.1:9/hook/token", status: "disabled" });
    const before = (await ask(path)) as { url: string };
    const page = await open(`/${account}/alerts?view=channels&channel=ops`);
    const dialog = page.getByRole("dialog");
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    await dialog.getByRole("combobox", { name: "Events" }).click();
    await page.getByRole("option", { name: "Unusual spend" }).click();
    await dialog.getByRole("heading").click();
    await dialog.getByRole("button", { name: "Save" }).click();
    await expect(dialog).toHaveCount(0); // a new secret would keep it open
    expect(await ask(path)).toMatchObject({ type, url: before.url, status: "disabled", events: ["spend.spike"] });
  });
}

test("an invitation gets a new link, and is withdrawn", async ({ open, request }) => {
  const account = await emptyAccount("invited");
  const nina = await invite(account, `${unique("nina")}@acme.test`, "Nina", { role: "member", entity: "search" });
  const page = await open(`/${account}/members?person=${nina.id}`);
  await page.getByRole("button", { name: /a new link/ }).click();
  const link = await page.getByLabel("Secret").innerText();
  const accept = async (of: string) => {
    const data = { token: of.split("/").at(-1), name: "Nina", password: "correct horse battery staple" };
    return (await request.post(`${url}/v1/invitations/accept`, { data })).status();
  };
  expect(link).toContain("#/invitation/");
  await expect.poll(() => accept(nina.invitation.link)).toBe(404);
  await chooseAction(page, "Withdraw invitation");
  await page.getByRole("dialog").getByRole("button", { name: "Withdraw invitation" }).click();
  await expect(page.getByRole("dialog")).toHaveCount(0);
  await expect.poll(() => accept(link)).toBe(404);
});

test("a corrected price reprices its calls, and the ledger shows their present cost", async ({ open }) => {
  const account = await emptyAccount("repriced");
  const model = unique("model");
  await ask(`/v1/prices/overrides/${model}`, "PUT", { input_cost_per_token: 0.000001 });
  for (const id of ["first", "second"]) {
    const metadata = { "bursar.overrun": "input usd=250000000 tokens=250000" };
    await ingest({ id, account, entities: ["search"], model, usage: { input_tokens: 1_000_000 }, metadata });
  }
  const spent = async () =>
    ((await ask(`/v1/accounts/${account}/usage/top`)) as { total: { usage: { usd?: number } } }).total.usage.usd;
  await expect.poll(spent).toBe(dollars(2));
  const page = await open(`/${account}/prices?edit=${model}`);
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByLabel("Input")).toHaveValue("1");
  await dialog.getByLabel("Input").fill("3");
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Effective from").fill(day(-1).toISOString().slice(0, 10));
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toContainText(/2 calls .* will cost \$6\.00 instead of \$2\.00/);
  expect(await spent()).toBe(dollars(2));
  await dialog.getByRole("button", { name: "Reprice" }).click();
  await expect.poll(spent).toBe(dollars(6));

  await page.goto(`${url}/console/#/${account}/audit`);
  await page.getByRole("searchbox", { name: "Search changes" }).fill(`REPRICED ${model}`);
  await expect(page.getByRole("grid", { name: "Changes" }).locator("[data-id]")).toHaveText([/repriced 2 calls of/]);

  await page.goto(`${url}/console/#/${account}/ledger`);
  const top = page.locator("#main .row[data-index='0']");
  await expect(top).toContainText("reprice");
  await expect(page.getByRole("row", { name: "Total of 2 calls" })).toContainText("$6.00");
  await page.getByRole("button", { name: "Time", exact: true }).click();
  await expect(top).not.toContainText("reprice");
  await top.click();
  const details = page.getByRole("complementary");
  await expect(details).toContainText("used $0.25 more than Bursar had reserved for it, because it had more input");
  await expect(details).not.toContainText("bursar.overrun");
  await details.getByRole("button", { name: "Correct this call" }).click();
  await expect(details).toContainText("This call will count as $0.00 instead of $3.00");
});

test("what is no address is pointed out, and a name beside an address is kept", async ({ open }) => {
  const account = await emptyAccount("addresses");
  const page = await open(`/${account}/members?new=member`);
  const dialog = page.getByRole("dialog");
  const submit = dialog.getByRole("button", { name: /^Invite/ });
  await expect(dialog.getByRole("combobox", { name: /^At/ })).toHaveValue("Search"); // the only project
  for (const text of [
    "ann@acme.test, bob.acme.test",
    "ann@acme.test bob.acme.test",
    "bob.acme.test, Ann <ann@acme.test>",
  ]) {
    await dialog.getByLabel("Email").fill(text);
    await expect(dialog, text).toContainText("“bob.acme.test” is not an email address");
    await expect(submit).toBeDisabled();
  }
  await dialog.getByLabel("Email").fill('"Ito, Ada" <ada@acme.test>; Lee, Bo <bo@acme.test>, cy@acme.test,');
  await expect(submit).toHaveText("Invite 3");
  await expect(submit).toBeEnabled();
  const email = `${unique("nina")}@acme.test`;
  await dialog.getByLabel("Email").fill(`Nina New <${email}>`);
  await submit.click();
  await expect(dialog).toContainText("Nina New is invited");
  expect(await ask(`/v1/accounts/${account}/members`)).toMatchObject({ items: [{ email, name: "Nina New" }] });
});

test("a discounted call names its discount, also after that has ended", async ({ open }) => {
  const account = await emptyAccount("discounted");
  const model = "mistral/mistral-large-latest"; // no other test calls this seller
  await ask("/v1/prices/discounts/mistral", "PUT", { percent: "12.5" });
  await expect.poll(() => ask(`/v1/prices?model=${model}`)).toMatchObject({ discount: { percent: "12.5" } });
  await ingest({ id: "call", account, entities: ["search"], model, usage: { input_tokens: 1_000_000 } });
  await expect.poll(() => ask(`/v1/accounts/${account}/ledger`)).toMatchObject({ items: [{ event_id: "call" }] });
  await ask("/v1/prices/discounts/mistral", "DELETE");
  const page = await open(`/${account}/ledger?event=call`);
  await expect(page.getByRole("complementary")).toContainText("Discount12.5%");
});
