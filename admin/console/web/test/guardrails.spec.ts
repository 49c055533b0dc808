import { ask, barriers, expect, test } from "./console";
import { emptyAccount } from "./company";
import { serveServices } from "./services";

test("an owner adds a guardrail and attaches it to a policy", async ({ open }) => {
  const account = await emptyAccount("guardrail"), services = await serveServices();
  const page = await open(`/${account}/policies?view=guardrails`), dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "New guardrail" }).first().click();
  await dialog.getByLabel("Name").fill("pii");
  await dialog.getByRole("textbox", { name: "URL" }).fill(`${services}/wrong`);
  await dialog.getByRole("button", { name: "Test and save" }).click();
  await expect(dialog.getByRole("alert")).toContainText(/Wrong path.*calls under this guardrail are refused/);
  expect(await ask(`/v1/accounts/${account}/guardrails`)).toMatchObject({ items: [] });
  await dialog.getByRole("textbox", { name: "URL" }).fill(`${services}/scan`);
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Fail open").check();
  await expect.poll(() => barriers(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Test and save" }).click();
  const table = page.getByRole("table", { name: "Guardrails" });
  await expect(table).toContainText("in no policy");
  expect(await ask(`/v1/accounts/${account}/guardrails/pii`)).toMatchObject({ type: "http", scan: "requests", mode: "enforce", fail_open: true });

  const views = page.getByRole("radiogroup", { name: "View" });
  await views.getByText("Policies").click();
  await page.getByRole("button", { name: "New policy" }).first().click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("Careful");
  await dialog.getByText("Content", { exact: true }).click();
  await dialog.getByPlaceholder("None: no text is scanned").click();
  await page.getByRole("option", { name: "pii" }).click();
  await dialog.getByRole("textbox", { name: "Name" }).press("Enter");
  await expect(dialog).toBeHidden();
  expect(await ask(`/v1/accounts/${account}/policies/careful`)).toMatchObject({ guardrails: ["pii"] });
  await views.getByText("Guardrails").click();
  await expect(table.getByRole("link", { name: "Careful" })).toBeVisible();
});
