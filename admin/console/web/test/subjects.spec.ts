import { ask, barriers, expect, ingest, test } from "./console";

test("an end user's calls are found from Explore, from a line and by typing", async ({ open }) => {
  await ask("/v1/accounts/subjects", "PUT", { name: "Subjects" });
  for (const [i, user] of ["<b>u-1", "<b>u-1", "u-2"].entries()) {
    await ingest({ id: `e${i}`, account: "subjects", entities: ["subjects"], usage: { usd: 1_000_000_000 }, subjects: { end_user: user, task: "42" } });
  }
  await expect.poll(() => ask("/v1/accounts/subjects/ledger")).toHaveProperty("items.length", 3);
  const page = await open("/subjects/explore?by=subject:end_user");
  await page.getByRole("row", { name: "<b>u-1" }).getByRole("link").first().click();
  const calls = page.getByRole("grid", { name: "Calls" });
  await expect(calls).toHaveAttribute("aria-rowcount", "4");
  await calls.getByRole("row").nth(1).click();
  await page.getByRole("link", { name: "42", exact: true }).click();
  await expect(calls).toHaveAttribute("aria-rowcount", "5");
  await page.getByRole("textbox", { name: "Tag" }).fill("end_user:u-2");
  await page.keyboard.press("Enter");
  await expect(calls).toHaveAttribute("aria-rowcount", "3");
});

test("a fallback and the detection of subjects are set in forms", async ({ open }) => {
  await ask("/v1/accounts/fallbacks", "PUT", { name: "Fallbacks" });
  const page = await open("/fallbacks/policies?new=policy&group=exceeded");
  await page.getByRole("textbox", { name: "Name" }).fill("Cheaper");
  await page.getByRole("button", { name: "Add fallback" }).click();
  await page.getByRole("textbox", { name: "Requested model" }).click();
  await page.keyboard.type("large-*");
  await expect(page.getByRole("button", { name: "Create" })).toBeDisabled();
  await page.getByRole("textbox", { name: "Fallback model" }).fill("small");
  await expect.poll(() => barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("complementary").getByText("large-* falls back to small").first()).toBeVisible();
  expect(await ask("/v1/accounts/fallbacks/policies/cheaper")).toHaveProperty("fallbacks", [{ from: "large-*", to: "small" }]);

  await open("/fallbacks/settings");
  await page.getByRole("switch", { name: "Detect end users" }).click();
  await expect(page.getByRole("switch", { name: "Detect end users" })).not.toBeChecked();
  expect(await ask("/v1/accounts/fallbacks")).toHaveProperty("detect_subjects", false);
});
