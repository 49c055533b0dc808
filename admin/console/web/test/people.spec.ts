import { readFileSync } from "node:fs";
import { ask, expect, test, url, watch } from "./console";
import { codeOf, plugInAuthenticator } from "./factors";

test("somebody who is invited signs in, and comes in again with a second factor", async ({ page }) => {
  const faults = await watch(page);
  const email = `grace-${Date.now()}@acme.test`, password = "correct horse battery staple";
  const { invitation } = await ask("/v1/accounts/acme/members", "POST", { email, roles: [{ role: "project_admin", entity: "chatbot" }] });
  await page.goto(`${url}/console/${new URL(invitation.link, url).hash}`);
  await expect(page).not.toHaveURL(/inv_/); // the secret does not stay in the address
  await expect(page.getByLabel("Name")).toBeVisible();
  await page.reload();
  await page.getByLabel("Name").fill("Grace");
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Join" }).click();
  await expect(page.getByRole("heading", { level: 1, name: "Overview" })).toBeVisible();

  await page.getByRole("button", { name: "You" }).click();
  await page.getByRole("menuitem", { name: "Profile" }).click();
  await page.getByRole("button", { name: "Enable 2FA" }).click();
  const app = page.getByRole("region", { name: "Authenticator app" });
  const secret = (await app.locator("code").textContent())!;
  await app.getByRole("textbox", { name: "Code" }).fill(codeOf(secret));
  await app.getByRole("button", { name: "Enable 2FA" }).click();
  const codes = app.getByLabel("Secret").getByRole("listitem");
  await expect(codes.nth(4)).toBeVisible();
  const recovery = await codes.allTextContents();
  const [file] = await Promise.all([page.waitForEvent("download"), app.getByRole("button", { name: "Download" }).click()]);
  expect(readFileSync(await file.path(), "utf8").trim().split("\n")).toEqual(recovery);
  await page.reload(); // the invitation is forgotten by now
  await expect(app).toContainText("Disable 2FA");

  await page.getByRole("button", { name: "You" }).click();
  await page.getByRole("menuitem", { name: "Sign out" }).click();
  await expect(page.getByRole("region", { name: "Name and email" })).toBeHidden(); // until then, "Email" finds the profile
  await page.getByLabel("Email").fill(email);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Sign in" }).click();
  await expect(page.getByLabel("Code")).not.toHaveAttribute("inputmode"); // a recovery code has letters
  await page.getByLabel("Code").fill(recovery[0]!);
  await page.getByRole("button", { name: "Sign in" }).click();
  await expect(page.getByRole("main")).toContainText("Authenticator app");
  expect(faults.filter((f) => !/status of 401/.test(f))).toEqual([]); // the browser reports the question for the code
});

test("somebody adds a passkey and comes in with it alone", async ({ page }) => {
  await plugInAuthenticator(page);
  const { invitation } = await ask("/v1/accounts/acme/members", "POST", { email: `hedy-${Date.now()}@acme.test`, roles: [{ role: "project_admin", entity: "chatbot" }] });
  await page.goto(invitation.link); // a passkey belongs to the host of the public address
  await page.getByLabel("Name").fill("Hedy");
  await page.getByLabel("Password", { exact: true }).fill("correct horse battery staple");
  await page.getByRole("button", { name: "Join" }).click();
  await expect(page.getByRole("navigation").getByRole("link", { name: "Keys" })).toBeVisible();
  await page.getByRole("button", { name: "You" }).click();
  await page.getByRole("menuitem", { name: "Profile" }).click();
  await page.getByRole("button", { name: "Add a passkey" }).click();
  await expect(page.getByRole("region", { name: "Passkeys" }).getByRole("button", { name: /^Remove/ })).toBeVisible();

  await page.getByRole("button", { name: "You" }).click();
  await page.getByRole("menuitem", { name: "Sign out" }).click();
  await page.getByRole("button", { name: "Use a passkey" }).click();
  await expect(page.getByRole("table", { name: "Sessions" }).getByRole("row", { name: "here" })).toContainText("passkey");
});
