// A form says what saving would do, in the node's words.
import { ask, expect, test } from "./console";

test("a form shows what it would change and whom that frees, and writes nothing", async ({ open }) => {
  const account = `preview-${Date.now()}`, policy = `/v1/accounts/${account}/policies/careful`;
  await ask(`/v1/accounts/${account}`, "PUT", { name: "Previews", timezone: "Europe/Berlin" });
  await ask(policy, "PUT", { name: "Careful", default: true, models: { block: ["gpt-4o*", "o1*"] } });
  const page = await open(`/${account}/policies?policy=careful`), dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: /^Edit/ }).first().click();
  await dialog.getByText("Models", { exact: true }).click();
  const blocked = dialog.getByRole("combobox", { name: "Blocked models" });
  await blocked.press("Backspace");
  await blocked.fill("opus*");
  await blocked.press("Enter");
  const preview = dialog.getByRole("group", { name: "What this changes" });
  await expect(preview.getByRole("row", { name: /blocked models/ })).toContainText("gpt-4o*, opus*");
  await expect(dialog.getByRole("note")).toContainText("o1* is no longer blocked for the whole account.");
  await expect(dialog.getByRole("note")).toBeInViewport();
  const [warning, save] = [await dialog.getByRole("note").boundingBox(), await dialog.getByRole("button", { name: "Save" }).boundingBox()];
  expect(warning!.y).toBeLessThan(save!.y);
  const [fields, changes] = [await dialog.locator(".rule-groups").boundingBox(), await preview.boundingBox()];
  expect(changes!.y, "the changes cover no field").toBeGreaterThanOrEqual(fields!.y + fields!.height);
  expect(await ask(policy)).toMatchObject({ models: { block: ["gpt-4o*", "o1*"] } });
});
