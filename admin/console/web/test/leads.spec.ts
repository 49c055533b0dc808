import { as, dollars, emptyAccount, join, unique } from "./company";
import { ask, barriers, check, chooseAction, expect, test, url } from "./console";

type Key = { id: string; secret: string };

/** An account with the team Web, which has a shared key. */
async function withTeam() {
  const account = await emptyAccount("leads");
  const path = `/v1/accounts/${account}`;
  await ask(`${path}/entities`, "PUT", { entities: [{ id: "web", type: "team", name: "Web", parent: "search" }] });
  const budgets = [{ capability: "usd", limit: dollars(20), cadence: "day" }];
  await ask(`${path}/defaults/each`, "PUT", { subject: "member", budgets, approval_limits: { usd: dollars(12) } });
  await ask(`${path}/defaults/keys`, "PUT", { type: "key", budgets, approval_limits: { usd: dollars(12) } });
  const key = (await ask(`${path}/keys`, "POST", { name: "nightly", entity: "web", budgets })) as Key;
  return { account, path, key };
}

test("a lead gives more, sets an end date and pauses a key", async ({ page, browser }) => {
  const { account, path, key } = await withTeam();
  const hers = await (await browser.newContext()).newPage();
  await join(hers, account, `${unique("ada")}@acme.test`, { role: "member", entity: "web" });
  const { member } = await as<{ member: string }>(hers, `${path}/keys`, { name: "laptop", entity: "web" });
  await join(page, account, `${unique("lee")}@acme.test`, { role: "team_lead", entity: "web" });
  const dialog = page.getByRole("dialog");
  const details = page.getByRole("complementary");

  await page.goto(`${url}/console/#/${account}/members?person=${member}`);
  const save = dialog.getByRole("button", { name: "Save" });
  await page.getByRole("button", { name: "Change limit" }).click();
  await expect(dialog).toContainText("You may add up to $12.00");
  await expect(dialog.getByRole("radio", { name: /From now on|Only warn/ })).toHaveCount(0);
  await dialog.getByLabel("New limit").fill("33");
  await expect(save).toBeDisabled();
  await dialog.getByLabel("New limit").fill("25");
  await expect.poll(() => barriers(page)).toEqual([]);
  await save.click();
  await expect(page.getByRole("region", { name: "Remaining" })).toContainText("$25.00");
  await page.getByRole("button", { name: "End the change of $5.00" }).click();
  await expect(page.getByRole("region", { name: "Remaining" })).toContainText("$20.00");
  await page.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByLabel("New limit").fill("3");
  await save.click();
  await expect(page.getByRole("region", { name: "Remaining" })).toContainText("$3.00");

  await chooseAction(page, "Revoke keys");
  await dialog.getByRole("button", { name: "Revoke and sign out" }).click();
  await expect(page.getByText("No personal key.")).toBeVisible();

  await page.getByRole("button", { name: "Set end date" }).click();
  await dialog.getByLabel("First day without access").fill("2099-04-01");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText(/Access ends on .*2099 at 00:00/)).toBeVisible();

  await page.goto(`${url}/console/#/${account}/keys?key=${key.id}`);
  await details.getByRole("button", { name: "Change limit" }).click();
  await dialog.getByLabel("New limit").fill("25");
  await save.click();
  await expect(details).toContainText("Added until");
  await chooseAction(page, "Disable");
  await expect(details.getByRole("button", { name: "Enable" })).toBeVisible();
  expect(await check({ key: key.secret })).toMatchObject({ code: "key_disabled" });
  await ask(`${path}/keys/${key.id}/disable`, "POST");
  await page.reload();
  await expect(details).toContainText("Only an admin can enable it");
});

test("a key is found by its secret, which reaches no address, and is moved", async ({ open }) => {
  const { account, key } = await withTeam();
  const page = await open(`/${account}/keys`);
  const addresses: string[] = [];
  page.on("request", (request) => addresses.push(request.url()));
  page.on("framenavigated", (frame) => addresses.push(frame.url()));

  await page.getByRole("searchbox").fill(key.secret);
  await expect(page).toHaveURL(/search=bk_/);
  await expect(page.getByRole("row", { name: /nightly/ })).toBeVisible();
  await page.keyboard.press("ControlOrMeta+k");
  await page.getByRole("textbox", { name: "Search" }).fill(`OPENAI_API_KEY="${key.secret}"`);
  await page.getByRole("button", { name: /nightly/ }).click();

  await chooseAction(page, "Move");
  await page.getByRole("combobox", { name: "Charge to" }).fill("search");
  await page.getByRole("dialog").getByRole("button", { name: "Move" }).click();
  await expect(page.getByRole("complementary").getByRole("link", { name: "Search" })).toBeVisible();
  expect(addresses.filter((address) => address.includes(key.secret.slice(6, 20)))).toEqual([]);
});
