// What follows a person without further settings: the weekly summary, and their spend when their SSO group changes.
import { emptyAccount, join, unique } from "./company";
import { ask, expect, test, url } from "./console";
import { startIssuer } from "./services";

test("finance gets the weekly summary by one click, and stops it by another", async ({ page }) => {
  const account = await emptyAccount("summary");
  const email = `${unique("finance")}@acme.test`;
  const channels = () => ask(`/v1/accounts/${account}/channels`);
  await join(page, account, email, { role: "finance", entity: account });
  await page.goto(`${url}/console/#/${account}/teams`);
  const summary = page.getByRole("switch", { name: /^Email me a weekly summary/ });
  await summary.click();
  await expect.poll(channels).toMatchObject({ items: [{ to: [email], events: ["summary.weekly"] }] });
  await page.reload();
  await expect(summary).toBeChecked();
  await summary.click();
  await expect.poll(channels).toMatchObject({ items: [] });
});

test("spend follows the groups of a new identity provider, and an older one keeps its setting", async ({ open }) => {
  const account = await emptyAccount("groups");
  const providers = `/v1/accounts/${account}/identity-providers`;
  const issuer = await startIssuer();
  const roles = [{ group: "Books", role: "finance", entity: account }];
  await ask(`${providers}/older`, "PUT", { issuer, client_id: "a", client_secret: "b", domains: ["acme.test"], roles });
  const page = await open(`/${account}/settings?show=sign-in`);
  const dialog = page.getByRole("dialog");

  await page.getByRole("button", { name: "New identity provider" }).click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("okta");
  await dialog.getByRole("textbox", { name: "Issuer" }).fill(issuer);
  await dialog.getByRole("textbox", { name: "Client ID" }).fill("a");
  await dialog.getByLabel("Client secret", { exact: true }).fill("b");
  await dialog.getByPlaceholder("acme.test", { exact: true }).fill("acme.test");
  await dialog.getByRole("button", { name: "Add" }).click();
  await dialog.getByRole("textbox", { name: "Group", exact: true }).fill("Data");
  await dialog.getByLabel("Role", { exact: true }).first().click();
  await page.getByRole("option", { name: "Auditor" }).click();
  await expect(dialog.getByRole("checkbox")).toHaveCount(0);
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(dialog).toHaveCount(0);

  await page.getByRole("button", { name: "Edit older" }).click();
  await expect(dialog.getByRole("checkbox", { name: /^Spend follows the group/ })).not.toBeChecked();
  await dialog.getByRole("textbox", { name: "Groups claim" }).fill("teams");
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toHaveCount(0);
  const { items } = (await ask(providers)) as { items: { id: string; roles: { move_keys?: boolean }[] }[] };
  expect(Object.fromEntries(items.map((p) => [p.id, !!p.roles[0]?.move_keys]))).toEqual({ okta: true, older: false });
});
