import { as, emptyAccount, join, unique } from "./company";
import { barriers, check, chooseAction, expect, test } from "./console";

test("suspending a member says what stops, stops it, and a key can be handed over", async ({ open, browser }) => {
  const account = await emptyAccount("leaver");
  const hers = await (await browser.newContext()).newPage();
  await join(hers, account, `${unique("ada")}@acme.test`, { role: "member", entity: "search" });
  const { secret } = await as<{ secret: string }>(hers, `/v1/accounts/${account}/keys`, { name: "nightly", entity: "search" });
  const verdict = async () => ((await check({ key: secret })) as { code: string }).code;

  const page = await open(`/${account}/members`);
  const dialog = page.getByRole("dialog"), details = page.getByRole("complementary");
  await page.getByRole("row", { name: "Ada Lovelace" }).click();
  await chooseAction(page, "Suspend");
  await expect(dialog).toContainText("1 API key of their own stops");
  await dialog.getByRole("button", { name: "Suspend" }).click();
  await expect(page.getByRole("button", { name: "Reinstate" })).toBeVisible();
  expect(await verdict()).toBe("key_disabled");

  await page.getByRole("link", { name: "Keys", exact: true }).click();
  await page.getByRole("combobox", { name: "Owner" }).click();
  await page.getByRole("option", { name: "Owners who have left" }).click();
  await page.getByRole("row", { name: /nightly.*suspended.*disabled/ }).click();
  await expect(details.getByRole("status").filter({ hasText: "Its owner is suspended" })).toBeVisible();
  await expect.poll(() => barriers(page)).toEqual([]);
  await chooseAction(page, "Hand over");
  await expect(dialog).toContainText("It becomes a shared key of Search");
  await dialog.getByRole("button", { name: "Hand over" }).click();
  await expect(details).toContainText("None (shared key)");
  expect(await verdict()).toBe("ungoverned");
});
