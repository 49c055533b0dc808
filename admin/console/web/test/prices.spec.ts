import { ask, barriers, expect, ingest, signIn, openPage, test, token, url } from "./console";

/** A response as text: JSON.parse would round its prices. */
const priceOf = async (model: string) => (await fetch(`${url}/v1/prices/models?q=${model}`, { headers: { Authorization: `Bearer ${token}` } })).text();

test("an override keeps every digit and the prices that the form does not show, and can be removed", async ({ open }) => {
  const model = `lab/exact-${Date.now()}`;
  await ask("/v1/prices", "PATCH", { [model]: { input_cost_per_token: 1e-6, output_cost_per_token: 2e-6, input_cost_per_token_batches: 5e-7, provider_specific_entry: { fast: 6 } } });
  const page = await open("/acme/prices");
  await page.getByLabel("Search models").fill(model);
  const row = page.getByRole("grid", { name: "Prices" }).getByRole("row", { name: model });
  await expect(row).toContainText("Imported$1.00$2.00");
  await row.click();
  await page.getByRole("button", { name: "Override", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByLabel("Output", { exact: true })).toHaveValue("2");
  await dialog.getByLabel("Input").fill("1,5");
  await expect(dialog.getByRole("button", { name: "Save" })).toBeDisabled();
  await dialog.getByLabel("Input").fill("123456.789012345678"); // more digits than a double has
  await dialog.getByText("More options").click();
  await dialog.getByRole("combobox", { name: "Add or change other prices" }).fill("provider_specific_entry.us = 1.1");
  await page.keyboard.press("Enter");
  await page.keyboard.insertText("output_cost_per_token_batches = 1");
  await page.keyboard.press("Enter");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(row).toContainText("Override$123,456.789012345678$2.00");
  const stored = await priceOf(model);
  for (const kept of ['"input_cost_per_token":0.123456789012345678', '"input_cost_per_token_batches":0.0000005', '"output_cost_per_token_batches":0.000001', '"provider_specific_entry":{"fast":6,"us":1.1}']) expect(stored).toContain(kept);

  await page.getByRole("button", { name: "Remove override" }).click();
  await expect(dialog).toContainText("imported prices apply again");
  await dialog.getByRole("button", { name: "Remove" }).click();
  await expect(row).toContainText("Imported$1.00$2.00");
});

test("a broken price file is refused with its line, and a good one is merged", async ({ page }) => {
  const model = `merged-${Date.now()}`;
  await signIn(page, "/acme/prices?new=import");
  const dialog = page.getByRole("dialog");
  const choose = (price: string) => dialog.locator("input[type=file]").setInputFiles({ name: "prices.json", mimeType: "application/json", buffer: Buffer.from(`{\n"${model}": {\n"input_cost_per_token": ${price}}}`) });
  await choose('"cheap"');
  await expect(dialog.getByRole("alert")).toContainText('has an error in "input_cost_per_token" on line 3.');
  await choose("1e-7");
  await expect(dialog.getByRole("status")).toContainText("prices.json was imported");
  expect(await ask("/v1/prices")).toMatchObject({ prices: { [model]: { input_cost_per_token: 1e-7 }, demo: {} } });
});

test("a model without a price needs attention until it has one and its calls are repriced", async ({ open }) => {
  const model = `new-${Date.now()}`, account = model;
  await ask(`/v1/accounts/${account}`, "PUT", { name: account });
  await ingest({ id: "call", account, entities: [account], model, usage: { requests: 1, input_tokens: 2_000_000 } });
  const page = await open(`/${account}/overview?range=week`);
  await page.getByRole("region", { name: "Needs attention" }).getByRole("link", { name: "1 model without a price" }).click();
  await page.getByRole("button", { name: `Set a price for ${model}` }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Input").fill("0.75");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  await page.getByRole("button", { name: `Reprice calls of ${model}` }).click();
  await expect(dialog).toContainText("will cost $1.50 instead of $0.00");
  await dialog.getByRole("button", { name: "Reprice" }).click();
  await expect(page.getByRole("button", { name: `Reprice calls of ${model}` })).toHaveCount(0);
  expect(await ask(`/v1/accounts/${account}/usage/top`)).toMatchObject({ total: { usage: { usd: 1_500_000_000 } } });
});

test("a member reads prices, and is offered no change", async ({ page }) => {
  // The owners of the setup's account operate the cluster, so this one owns another.
  const account = `tenant-${Date.now()}`;
  await ask(`/v1/accounts/${account}`, "PUT", { name: "Tenant" });
  for (const model of ["in-house-7b", "gpt-4o"]) await ingest({ id: model, account, entities: [account], model, usage: { input_tokens: 10 } });
  const { invitation } = (await ask(`/v1/accounts/${account}/members`, "POST", { email: `pat-${Date.now()}@acme.test`, roles: [{ role: "owner", entity: account }] })) as { invitation: { link: string } };
  await page.goto(`${url}/console/${new URL(invitation.link, url).hash}`);
  await page.getByLabel("Name").fill("Pat");
  await page.getByLabel("Password", { exact: true }).fill("correct horse battery staple");
  await page.getByRole("button", { name: "Join" }).click();
  await openPage(page, "Prices");
  await expect(page.getByRole("region", { name: "Called without a price" })).toContainText("in-house-7b");
  await page.getByRole("row", { name: /^gpt-4o in use/ }).click();
  await expect(page.getByRole("complementary")).toContainText("Input$2.50 / 1M");
  await expect(page.getByRole("button", { name: /import|set a price|override/i })).toHaveCount(0);
});

test("a call shows its parts, a model's share, and why its cost is uncertain", async ({ open }) => {
  const page = await open("/acme/ledger?model=claude-opus-4-5");
  const row = page.getByRole("grid", { name: "Calls" }).getByRole("row", { name: "claude-haiku-4-5" });
  const { items: [line] } = (await ask("/v1/accounts/acme/ledger?event_id=demo-parts")) as { items: { parts: { usage: { usd: number } }[] }[] };
  await expect(row.getByRole("gridcell").last().locator("data").first()).toHaveAttribute("value", String(line!.parts[1]!.usage.usd));
  await row.click();
  const details = page.getByRole("complementary");
  await expect(details.getByRole("region", { name: "Part 1" })).toContainText("claude-haiku-4-5");
  await expect(details.getByRole("region", { name: "Part 2" })).toContainText(/input tokens13,800\$[\d.]+ \/ 1M.*Price sourcebuilt in/);

  await page.goto(page.url().replace(/#.*/, "#/acme/overview?range=week"));
  await page.getByRole("region", { name: "Needs attention" }).getByRole("link", { name: "with an uncertain cost" }).click();
  await expect(page.getByRole("combobox", { name: "Kind of call" })).toHaveValue("Uncertain cost");
  await page.getByRole("row", { name: "gpt-4.1" }).click();
  await expect(details.getByRole("note")).toContainText(/usage that Bursar cannot price: “tool_tokens”.*tool_tokens1500/);
  await expect.poll(() => barriers(page)).toEqual([]);
});

test("a link of the overview keeps the focus when another row arrives above it", async ({ open, page }) => {
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route("**/v1/accounts/acme/provider-health*", async (route) => {
    await released;
    await route.fulfill({ json: { items: [{ provider: "late", own: true, status: "down", last_error: "HTTP 503" }] } });
  });
  await open("/acme/overview?range=week");
  const rows = page.getByRole("region", { name: "Needs attention" });
  const link = rows.getByRole("link", { name: "with an uncertain cost" });
  await link.focus();
  release();
  await expect(rows).toContainText("The provider late is failing");
  await expect(link).toBeFocused();
});

test("editing a provider or a policy keeps its price settings", async ({ open }) => {
  const account = `keep-${Date.now()}`, path = `/v1/accounts/${account}`;
  const pricing = { price_prefix: "azure", price_as: { "prod-chat": "azure/eu/gpt-4o" }, price_factor: "0.85" }, unpriced = { allow_unpriced: true, refuse_unpriced_tools: true };
  await ask(path, "PUT", { name: account });
  await ask(`${path}/providers/eu`, "PUT", { kind: "openai", base_url: "https://eu.example/v1", headers: { "X-Team": "secret" }, ...pricing });
  await ask(`${path}/policies/lab`, "PUT", { name: "Lab", ...unpriced });
  const page = await open(`/${account}/providers`);
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Edit eu" }).click();
  await expect(dialog.getByLabel("Price factor")).toHaveValue("0.85");
  await dialog.getByLabel("Priority").fill("3");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${path}/providers/eu`)).toMatchObject({ priority: 3, header_names: ["X-Team"], ...pricing });

  await page.goto(page.url().replace(/#.*/, `#/${account}/policies?policy=lab`));
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await dialog.getByText("Limits", { exact: true }).click();
  await dialog.getByLabel("Concurrency", { exact: true }).fill("3");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${path}/policies/lab`)).toMatchObject({ concurrent: 3, ...unpriced });
});
