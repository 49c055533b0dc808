import { readFileSync } from "node:fs";
import { ask, chooseAction, expect, test } from "./console";

test("somebody is invited with a role at a place, and it is explained what he may do", async ({ open }) => {
  const email = `ada-${Date.now()}@acme.test`;
  const page = await open("/acme/members");
  await page.getByRole("button", { name: "Invite" }).first().click();
  const dialog = page.getByRole("dialog"), details = page.getByRole("main");
  await dialog.getByLabel("Email").fill(email);
  await dialog.getByRole("textbox", { name: "Name" }).fill("Ada");
  await dialog.getByRole("combobox", { name: "Role" }).click();
  await page.getByRole("option", { name: "Project admin" }).click();
  await dialog.getByRole("combobox", { name: /^At/ }).fill("chatbot");
  await dialog.getByRole("button", { name: "Invite" }).click();
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(details.getByRole("heading", { name: "Ada", exact: true })).toBeVisible();
  const { items } = await ask("/v1/accounts/acme/members");
  const ada = items.find((m: { email: string }) => m.email === email);
  expect(ada).toMatchObject({ status: "invited", roles: [{ role: "project_admin", entity: "chatbot" }] });

  await details.getByLabel("Where").fill("search");
  await page.keyboard.press("Enter");
  const said = details.getByRole("status").filter({ hasText: /^(Yes|No)/ });
  await expect(said).toContainText("No");
  const { allowed } = await ask("/v1/accounts/acme/explain", "POST", { member: ada.id, action: "assignment:write", entity: "search" });
  expect(allowed).toBe(false);
  await chooseAction(page, "Withdraw invitation");
  await dialog.getByRole("button", { name: "Withdraw invitation" }).click();
  await expect(page.getByRole("row", { name: email })).toHaveCount(0);
});

test("the audit trail names people, is filtered by actor and exported, and its chain is verified", async ({ open }) => {
  const page = await open("/acme/audit?action=invitation.");
  const invited = (await ask("/v1/accounts/acme/members")).items.find((m: { email: string }) => m.email === "auditor@acme.test");
  const sentences = page.getByRole("grid", { name: "Changes" }).locator(".rows .wraps");
  await page.getByRole("combobox", { name: "Actor" }).fill(invited.name);
  await page.getByRole("option", { name: `${invited.name} (${invited.email})`, exact: true }).click();
  await expect(sentences).toHaveText([`${invited.name} accepted an invitation as Auditor of Acme.`]);
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export" }).click();
  await page.getByRole("menuitem", { name: "These changes, as NDJSON" }).click();
  expect(JSON.parse(readFileSync(await (await saved).path(), "utf8"))).toMatchObject({ action: "invitation.accept", actor: { id: invited.person } });
  const whole = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export" }).click();
  await expect(page.getByText("These files cannot be verified")).toBeVisible();
  await page.getByRole("menuitem", { name: "The whole trail, as NDJSON" }).click();
  const entries = readFileSync(await (await whole).path(), "utf8").trim().split("\n");
  const numbers = entries.map((line) => (JSON.parse(line) as { account_seq: number }).account_seq);
  expect(numbers).toEqual(entries.map((_, i) => i + 1));
  const table = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export" }).click();
  await page.getByRole("menuitem", { name: "This table, as CSV" }).click();
  const rows = readFileSync(await (await table).path(), "utf8").trim().split("\n");
  expect(rows.map((row) => row.split(",")[1])).toEqual(["What happened", ...(await sentences.allTextContents())]);
  await page.getByRole("button", { name: "Verify" }).click();
  await expect(page.getByText("changes are intact")).toBeVisible();
});
