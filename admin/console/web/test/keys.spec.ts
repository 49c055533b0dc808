import { ask, check, expect, test } from "./console";

test("a key is made, let through, revoked, and refused on every node", async ({ open }) => {
  const name = `browser-${Date.now()}`;
  const page = await open("/acme/keys");
  await page.getByRole("button", { name: "New key" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByLabel("Entity").fill("carol");
  await dialog.getByLabel("Budget a month").fill("3");
  await dialog.getByRole("button", { name: "Create" }).click();
  const secret = (await dialog.getByLabel("Secret").textContent())!;
  expect(secret).toMatch(/^bk_\w{49}$/);
  await dialog.getByRole("button", { name: "Done" }).click();

  const verdict = async () => {
    const said = await check({ key: secret });
    return said.allowed ? "allowed" : said.code;
  };
  expect(await verdict()).toBe("allowed");
  const details = page.getByRole("complementary");
  await details.getByRole("button", { name: "Revoke" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await expect(page.getByRole("dialog").getByRole("status")).toContainText("3 of 3 nodes");
  expect(await verdict()).toBe("key_revoked");
  await page.getByRole("dialog").getByRole("button", { name: "Done" }).click();
  await expect(page.getByRole("row", { name })).toContainText("revoked");
  const { items } = await ask("/v1/accounts/acme/keys");
  expect(items.find((k: { name: string }) => k.name === name).status).toBe("revoked");
  expect(await page.content()).not.toContain(secret);
});
