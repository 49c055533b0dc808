import { emptyAccount } from "./company";
import { ask, barriers, check, chooseAction, expect, test } from "./console";

test("a key is made, let through, revoked, and refused on every node", async ({ open }) => {
  const name = `browser-${Date.now()}`;
  await ask("/v1/accounts/acme/policies/no-o3", "PUT", { name: "No o3", models: { block: ["o3"] } });
  const page = await open("/acme/keys");
  await page.getByRole("button", { name: "New key" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByRole("combobox", { name: "Charged to" }).fill("carol");
  await dialog.getByRole("combobox", { name: "Charged to" }).blur(); // its list would lie over the disclosure
  await dialog.getByText("More options").click();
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

test("keys of one name are told apart, and several are bound to a policy at once", async ({ open }) => {
  const account = await emptyAccount("bind");
  const base = `/v1/accounts/${account}`;
  const made: { id: string; secret: string }[] = [];
  for (const [name, entity] of [["prod", "eng"], ["prod", "search"], ["batch", "search"]]) made.push(await ask(`${base}/keys`, "POST", { name, entity }));
  await ask(`${base}/policies/no-o3`, "PUT", { name: "No o3", models: { block: ["o3"] } });
  const mayCall = (model: string) => Promise.all(made.map(async ({ secret }) => (await check({ key: secret, model })).allowed));

  const page = await open(`/${account}/keys?search=prod`);
  const dialog = page.getByRole("dialog");
  await expect(page.getByRole("checkbox", { name: "Select prod" })).toHaveCount(2);
  await page.getByRole("checkbox", { name: "Select all" }).check();
  await expect(page.getByRole("complementary")).toBeHidden();
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Bind 2 keys to a policy" }).click();
  await dialog.getByRole("combobox", { name: "Policy" }).click();
  await page.getByRole("option", { name: "No o3" }).click();
  await dialog.getByRole("button", { name: "Bind", exact: true }).click();
  await expect(dialog).toContainText("“No o3” applies to 2 keys");
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(dialog).toBeHidden();
  await expect.poll(() => mayCall("o3")).toEqual([false, false, true]);

  await page.goto(page.url().replace(/#.*/, `#/${account}/policies?new=policy&group=models`));
  await dialog.getByRole("textbox", { name: "Name" }).fill("検索");
  await dialog.getByRole("combobox", { name: "Blocked models" }).fill("gpt-4o");
  await page.keyboard.press("Enter");
  const picker = dialog.getByRole("combobox", { name: "Teams or keys" });
  for (const [text, problem] of [["prdo", "Nothing is called “prdo”"], ["prod", "“prod” has several matches"]] as const) {
    await picker.fill(text);
    await picker.press("Enter");
    await expect(dialog).toContainText(problem);
  }
  await expect(page.getByRole("option")).toHaveText([/prod.*Engineering$/, /prod.*Engineering › Search$/]);
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("option", { name: "Engineering › Search" }).click();
  await picker.fill("Batch");
  await picker.press("Enter");
  await expect(dialog.locator(".mantine-Pill-label")).toHaveText(["prod · Search", "batch", "gpt-4o"]);
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(dialog).toBeHidden();
  await expect.poll(() => mayCall("gpt-4o")).toEqual([true, false, false]);
});
