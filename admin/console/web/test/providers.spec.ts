import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { emptyAccount } from "./company";
import { ask, expect, test, url } from "./console";
import { serveServices } from "./services";

test("a provider is set up with a credential that nobody sees again, and its end says who answers instead", async ({ open }) => {
  const account = await emptyAccount("provider"), base = `${await serveServices()}/v1`;
  const page = await open(`/${account}/providers`);
  await page.getByRole("button", { name: "New provider" }).first().click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.locator("input:visible")).toHaveCount(2); // the provider and its key
  await dialog.getByText("More options").click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("eu");
  await dialog.getByLabel("API key", { exact: true }).fill("sk-very-secret");
  await dialog.getByLabel("Base URL").fill(base);
  await dialog.getByText("Only for this account").click();
  await dialog.getByRole("button", { name: "Test and save" }).click();
  const row = page.getByRole("table", { name: "Providers" }).getByRole("row", { name: /^eu/ });
  await expect(row).toContainText("credential encrypted");
  expect(await page.content()).not.toContain("sk-very-secret");
  expect(await ask(`/v1/accounts/${account}/providers`)).toMatchObject({ items: [{ id: "eu", kind: "openai", credential_set: true, base_url: base }] });

  await page.getByLabel("Route for a model").fill("gpt-4o");
  await expect(page.getByRole("status").filter({ hasText: "eu" })).toBeVisible();
  await row.getByRole("button", { name: "Delete eu" }).click();
  await expect(dialog).toContainText("No other provider is listed here. Requests for models that no other provider serves are refused");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(row).toHaveCount(0);
  expect(await ask(`/v1/accounts/${account}/providers`)).toMatchObject({ items: [] });
});

test("a provider's budget is set in its form, and the overview leads back to it", async ({ open }) => {
  const account = await emptyAccount("capped");
  await ask(`/v1/accounts/${account}/providers/eu`, "PUT", { kind: "openai", base_url: `${await serveServices()}/v1` });
  const page = await open(`/${account}/providers`);
  const dialog = page.getByRole("dialog");
  const row = page.getByRole("table", { name: "Providers" }).getByRole("row", { name: /^eu/ });
  await row.getByRole("button", { name: "Edit eu" }).click();
  await dialog.getByRole("textbox", { name: "Budget", exact: true }).fill("500");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(row).toContainText("left of $500");

  await page.goto(page.url().replace(/providers$/, "overview?range=month"));
  await page.getByRole("link", { name: /^eu/ }).click();
  await expect(row).toContainText("left of $500");
});

test("a self-hosted provider is asked for its price, which may be 0", async ({ open }) => {
  const account = await emptyAccount("hosting");
  const page = await open(`/${account}/providers`);
  await page.getByRole("button", { name: "New provider" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("combobox", { name: "Provider" }).click();
  await page.getByRole("option", { name: /^vLLM/ }).click();
  await dialog.getByLabel("Base URL").fill(`${await serveServices()}/v1`);
  await dialog.getByText("More options").click();
  await dialog.getByText("Only for this account").click();
  const save = dialog.getByRole("button", { name: "Test and save" });
  await expect(save).toBeDisabled();
  await dialog.getByLabel("Input price").fill("0");
  await dialog.getByLabel("Output price").fill("0");
  await save.click();
  await expect(dialog).toHaveCount(0);
  const provider: unknown = await ask(`/v1/accounts/${account}/providers/vllm`);
  expect(provider).toMatchObject({ own_prices: true });
  expect(JSON.stringify(provider)).not.toContain("needs a price");
});

test("a sink gets no content unless somebody says so", async ({ open }) => {
  const page = await open("/acme/providers");
  await page.getByRole("button", { name: "New export" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("traces");
  await dialog.getByRole("textbox", { name: "URL" }).fill("https://traces.example/v1/traces");
  await dialog.getByRole("button", { name: "Create" }).click();
  const row = page.getByRole("table", { name: "Log exports" }).getByRole("row", { name: /^traces/ });
  await expect(row).toContainText("no content");
  expect(await ask("/v1/accounts/acme/sinks")).toMatchObject({ items: [{ privacy: true, encoding: "protobuf" }] });
  await row.getByRole("button", { name: "Edit traces" }).click();
  await dialog.getByText("More options").click();
  await dialog.getByRole("slider").press("Home");
  await dialog.getByText("OTLP/JSON").click();
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(row).toContainText("0 %");
  expect(await ask("/v1/accounts/acme/sinks")).toMatchObject({ items: [{ sample: 0, encoding: "json", privacy: true, entity: null, header_names: [] }] });
  await row.getByRole("button", { name: "Delete traces" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(row).toHaveCount(0);
});

test("a cloud's preset asks for its own fields, and a provider that fails shows the cause", async ({ open }) => {
  const account = `cloud-${Date.now()}`, path = `/v1/accounts/${account}`;
  await ask(path, "PUT", { name: account });
  const closed = createServer().listen(0, "127.0.0.1");
  await once(closed, "listening");
  const nowhere = `http://127.0.0.1:${(closed.address() as AddressInfo).port}`;
  closed.close();
  await ask(`${path}/providers/down`, "PUT", { kind: "openai", base_url: `${nowhere}/v1`, models: ["m"], weight: 1 });

  const page = await open(`/${account}/providers?new=provider`);
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("combobox", { name: "Provider" }).click();
  await page.getByRole("option", { name: "Amazon Bedrock", exact: true }).click();
  await dialog.getByText("More options").click();
  await dialog.getByText("Only for this account").click();
  await expect(dialog.getByRole("button", { name: "Test and save" })).toBeDisabled();
  await dialog.getByLabel("Region").fill("eu-west-1");
  await dialog.getByLabel("Base URL").fill(nowhere);
  await dialog.getByText("Access keys").click();
  await dialog.getByLabel("Access key ID").fill("AKIAINVENTED");
  await dialog.getByLabel("Secret access key").fill("invented-secret");
  await dialog.getByLabel("Model aliases").first().fill("m = us.anthropic.m");
  await page.keyboard.press("Enter");
  await dialog.getByLabel("Weight").fill("3");
  await dialog.getByRole("button", { name: "Test and save" }).click();
  await expect(dialog.getByRole("alert")).toContainText("Connection refused");
  await dialog.getByRole("button", { name: "Save anyway" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${path}/providers/bedrock`)).toMatchObject({ kind: "bedrock", region: "eu-west-1", weight: 3, credential_set: true, on_hangup: "drain" });
  await page.getByLabel("Route for a model").fill("m");
  await expect(page.getByRole("status").filter({ hasText: "bedrock" })).toContainText("bedrock as us.anthropic.m (75%) or down (25%)");

  const { secret } = await ask(`${path}/keys`, "POST", { name: "k", entity: account }) as { secret: string };
  const { gateway_url: gateway } = await ask("/v1/me") as { gateway_url: string };
  const call = () => fetch(`${gateway}/v1/chat/completions`, { method: "POST", headers: { Authorization: `Bearer ${secret}` }, body: '{"model":"m","messages":[]}' });
  await expect.poll(async () => (await call()).status).toBe(502);
  await expect(page.getByRole("table", { name: "Providers" }).getByRole("row", { name: /^down/ })).toContainText("it refused the connection");
});

test("a cost report runs when it is saved, and its results say why it failed", async ({ open }) => {
  const page = await open("/acme/statements");
  await page.getByRole("button", { name: "Reconcile daily" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("bill");
  await dialog.getByLabel("Admin key", { exact: true }).fill("sk-admin-secret");
  await dialog.getByText("More options").click();
  await dialog.getByPlaceholder("gpt-*").fill("gpt-*");
  await dialog.getByPlaceholder("gpt-*").press("Enter");
  await dialog.getByRole("textbox", { name: "Base URL" }).fill(url); // has no cost report
  await dialog.getByRole("button", { name: "Create" }).click();
  const row = page.getByRole("table", { name: "Cost reports" }).getByRole("row", { name: /^bill/ });
  await row.getByRole("button", { name: "Results of bill" }).click();
  await expect(dialog.getByRole("status")).toContainText("The run failed");
  expect(await page.content()).not.toContain("sk-admin-secret");
  await dialog.getByRole("button", { name: "Close" }).click();
  await row.getByRole("button", { name: "Run now: bill" }).click();
  await expect.poll(async () => ((await ask("/v1/cost-reports/bill/runs")) as { items: unknown[] }).items.length).toBe(2);
  await row.getByRole("button", { name: "Delete cost report bill" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(row).toHaveCount(0);
});

test("a provider that serves only its aliases keeps its names from the others", async ({ open }) => {
  const account = `claims-${Date.now()}`, path = `/v1/accounts/${account}`;
  await ask(path, "PUT", { name: account });
  const aliases = { private: "llama", "team/*": "*", retired: "" };
  await ask(`${path}/providers/inhouse`, "PUT", { kind: "openai", base_url: "https://inhouse.example.com/v1", aliases, aliases_only: true });
  await ask(`${path}/providers/vendor`, "PUT", { kind: "openai", base_url: "https://vendor.example.com/v1" });

  const page = await open(`/${account}/providers`);
  await page.getByLabel("Route for a model").fill("team/qwen");
  await expect(page.getByRole("status").filter({ hasText: "inhouse" })).toHaveText("inhouse as qwen");
  await page.getByRole("button", { name: "Edit inhouse" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Priority").fill("2");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  expect(await ask(`${path}/providers/inhouse`)).toMatchObject({ priority: 2, aliases, aliases_only: true, models: [] });
});

test("a model's route says which clients can use it, before and after translation is turned on", async ({ open }) => {
  const account = `translates-${Date.now()}`, path = `/v1/accounts/${account}`;
  await ask(path, "PUT", { name: account });
  await ask(`${path}/providers/house`, "PUT", { kind: "openai", base_url: "https://llm.example.com/v1", models: ["qwen*"] });

  const page = await open(`/${account}/providers`);
  await page.getByLabel("Route for a model").fill("qwen3");
  const clients = page.getByRole("list", { name: "Clients" }).getByRole("listitem");
  await expect(clients).toHaveText([/: house$/, /: house$/, /^Messages \(Claude Code\): not served/]);
  await page.getByRole("button", { name: "Edit house" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Translate for clients of other APIs").check();
  await dialog.getByRole("combobox", { name: "APIs that it speaks" }).click();
  await page.getByRole("option", { name: "Only Chat Completions" }).click();
  await expect(dialog).toContainText("--translate --apis chat");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(clients).toHaveText([/: house$/, /: house \(translated\)$/, /: house \(translated\)$/]);
  expect(await ask(`${path}/providers/house`)).toMatchObject({ translate: true, apis: ["chat"] });
});
