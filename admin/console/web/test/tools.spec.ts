import { ask, barriers, expect, ingest, test } from "./console";
import { serveServices } from "./services";

test("an MCP server gets its prices, a policy its tools, and spend shows by tool", async ({ open }) => {
  const account = `tools-${Date.now()}`, path = `/v1/accounts/${account}`;
  await ask(path, "PUT", { name: account });
  for (const [model, usd] of [["mcp/exa/search", 3e9], ["mcp/exa/fetch", 1e9], ["gpt-4o", 9e9]] as const) {
    await ingest({ id: model.replaceAll("/", "-"), account, entities: [account], model, usage: { requests: 1, usd } });
  }

  const page = await open(`/${account}/providers?new=mcp-server`);
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("exa");
  await dialog.getByRole("textbox", { name: "URL" }).fill(`${await serveServices()}/mcp`);
  await dialog.getByLabel("API key", { exact: true }).fill("very-secret");
  await expect(dialog.getByLabel("Only for this account")).toBeChecked();
  await dialog.getByRole("button", { name: "Test and save" }).click();
  await expect(dialog.getByRole("alert")).toContainText("2 tools have no price");
  await dialog.getByLabel("Dollars per call of search").fill("half a cent");
  await expect(dialog.getByRole("button", { name: "Test and save" })).toBeDisabled();
  await dialog.getByLabel("Dollars per call of search").fill("0.005");
  await dialog.getByLabel("Dollars per call of other tools").fill("0");
  await page.mouse.move(0, 0); // axe would judge the colours under the pointer
  await expect.poll(() => barriers(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Test and save" }).click();
  await expect(page.getByRole("table", { name: "MCP servers" }).getByRole("row", { name: /^exa/ })).toContainText("search: $0.005");
  expect(await page.content()).not.toContain("very-secret");
  expect(await ask(`${path}/mcp-servers/exa`)).toMatchObject({ credential_set: true, prices: { search: 5_000_000, "*": 0 } });

  await page.getByRole("link", { name: "Spend by tool" }).click();
  await expect(page.getByRole("region", { name: "Table" }).getByRole("row")).toHaveText([/^Tool/, /^exa\/search\$3\.00/, /^exa\/fetch\$1\.00/, /^Total\$4\.00/]);

  await page.goto(`${page.url().split("#")[0]}#/${account}/policies?new=policy`);
  await dialog.getByRole("textbox", { name: "Name" }).fill("Agents");
  await dialog.getByText("MCP tools", { exact: true }).click();
  await dialog.getByRole("button", { name: "List the tools of exa" }).click();
  await dialog.getByRole("button", { name: "Block exa/delete_index" }).click();
  await dialog.getByLabel("Blocked MCP tools").first().fill("*/delete_*");
  await page.keyboard.press("Enter");
  await page.keyboard.press("Tab");
  await dialog.getByLabel("Refuse hosted MCP tools").check();
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("complementary").getByText("Blocked tools: exa/delete_index, */delete_*, hosted:mcp").first()).toBeVisible();
  expect(await ask(`${path}/policies/agents`)).toMatchObject({ tools: { allow: [], block: ["exa/delete_index", "*/delete_*", "hosted:mcp"] } });
});
