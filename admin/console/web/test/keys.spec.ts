import { ask, check, chooseAction, expect, test } from "./console";

test("a key is made, let through, revoked, and refused on every node", async ({ open }) => {
  const name = `browser-${Date.now()}`;
  await ask("/v1/accounts/acme/policies/no-o3", "PUT", { name: "No o3", models: { block: ["o3"] } });
  const page = await open("/acme/keys");
  await page.getByRole("button", { name: "New key" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByRole("combobox", { name: "Charged to" }).fill("carol");
  await dialog.getByRole("combobox", { name: "Policies" }).click();
  await page.getByRole("option", { name: "No o3" }).click();
  await dialog.getByRole("button", { name: "Add budget" }).dispatchEvent("click"); // the list of policies lies over it
  await dialog.getByLabel("Limit", { exact: true }).fill("3");
  await dialog.getByRole("button", { name: "Create" }).click();
  const secret = (await dialog.getByLabel("Secret").textContent())!;
  expect(secret).toMatch(/^bk_\w{49}$/);
  await dialog.getByRole("button", { name: "Done" }).click();

  const verdict = async () => {
    const said = await check({ key: secret });
    return said.allowed ? "allowed" : said.code;
  };
  expect(await verdict()).toBe("allowed");
  await chooseAction(page, "Revoke");
  await page.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await expect(page.getByRole("dialog").getByRole("status")).toContainText("3 of 3 nodes");
  expect(await verdict()).toBe("key_revoked");
  await page.getByRole("dialog").getByRole("button", { name: "Done" }).click();
  await page.getByRole("searchbox").fill(name); // a revoked key goes to the end of the list, where no row is drawn
  await expect(page.getByRole("row", { name })).toContainText("revoked");
  const { items } = await ask("/v1/accounts/acme/keys");
  expect(items.find((k: { name: string }) => k.name === name)).toMatchObject({ status: "revoked", policies: ["no-o3"], budgets: [{ limit: 3_000_000_000 }] });
  expect(await page.content()).not.toContain(secret);
});
