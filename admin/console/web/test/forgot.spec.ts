import { barriers, expect, test, url } from "./console";

test("the sign-in page asks for a reset mail, and a bad link says so", async ({ page }) => {
  await page.goto(`${url}/console/`);
  await page.getByLabel("Email").fill("nobody@acme.test");
  await page.getByRole("button", { name: "Forgot your password?" }).click();
  await expect(page.getByLabel("Email")).toHaveValue("nobody@acme.test");
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Send reset link" }).click();
  await expect(page.getByRole("status")).toContainText("If nobody@acme.test has a Bursar password");

  await page.goto(`${url}/console/#/reset/rst_unknown`);
  await page.getByLabel("New password").fill("correct horse battery staple");
  await expect(page).not.toHaveURL(/rst_/); // the secret does not stay in the address
  await page.getByRole("button", { name: "Change password" }).click();
  await expect(page.getByRole("alert")).toHaveText("The reset link is invalid, was already used, or has expired. Request a new one.");
  await page.getByRole("button", { name: "Back to sign-in" }).click();
  await expect(page.getByRole("heading", { name: "Sign in to Bursar" })).toBeVisible();
});
