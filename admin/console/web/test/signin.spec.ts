// An account's sign-in rule, as the people whom it stops meet it.
import type { Page } from "@playwright/test";
import { as, emptyAccount, invite, join, unique } from "./company";
import { ask, barriers, check, expect, signIn, test, url } from "./console";
import { codeOf, plugInAuthenticator, serveIdentityProvider } from "./factors";

const password = "correct horse battery staple";
const member = { role: "member", entity: "search" };
const require = (account: string, rule: string) =>
  ask(`/v1/accounts/${account}`, "PUT", { sign_in: { require: rule } });
const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

/** Saves a picture of the page if PICTURES names a folder. */
async function picture(page: Page, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/${name}.png` });
}

async function look(page: Page, name: string) {
  expect(await barriers(page)).toEqual([]);
  await picture(page, name);
}

async function acceptByPassword(page: Page, account: string) {
  const { invitation } = await invite(account, `${unique("hire")}@acme.test`, "New Hire", member);
  await page.goto(invitation.link);
  await expect(page.getByRole("main")).toContainText("requires 2FA");
  await page.getByLabel("Password", { exact: true }).fill(password);
  await press(page, "Join");
  await expect(page.getByRole("heading", { name: /requires 2FA/ })).toBeVisible();
}

async function enableApp(page: Page) {
  await press(page, "Enable 2FA");
  const secret = (await page.locator("main code").textContent())!;
  await look(page, "enable-app");
  await page.getByRole("textbox", { name: "Code" }).fill(codeOf(secret));
  await press(page, "Enable 2FA");
  await expect(page.getByLabel("Secret").getByRole("listitem")).toHaveCount(10);
  await look(page, "recovery-codes");
  const recovery = await page.getByLabel("Secret").getByRole("listitem").allTextContents();
  await press(page, "Continue");
  return recovery;
}

async function makesAWorkingKey(page: Page) {
  await expect(page.getByRole("navigation").getByRole("link", { name: "Home" })).toBeVisible();
  await page
    .getByRole("button", { name: /^(New|Create) key/ })
    .first()
    .click();
  await page.getByRole("dialog").getByLabel("Name").fill("laptop");
  await page
    .getByRole("dialog")
    .getByRole("button", { name: /^Create/ })
    .click();
  await expect(page.getByRole("dialog")).toContainText(/bk_\w{20}/);
  const key = /bk_\w+/.exec((await page.getByRole("dialog").getByLabel("Secret").first().textContent())!)![0];
  expect(await check({ key, usage: { requests: 1 } })).toMatchObject({ allowed: true });
}

test("under Require 2FA, a new hire enables an app and gets a key", async ({ page }) => {
  const account = await emptyAccount("app");
  await require(account, "second_factor");
  await acceptByPassword(page, account);
  await look(page, "requires-2fa");
  await enableApp(page);
  await makesAWorkingKey(page);
});

test("under Require 2FA, an app is replaced and not turned off", async ({ page }) => {
  const account = await emptyAccount("replace");
  await require(account, "second_factor");
  await acceptByPassword(page, account);
  await enableApp(page);
  await press(page, "You");
  await page.getByRole("menuitem", { name: "Profile" }).click();
  const app = page.getByRole("region", { name: "Authenticator app" });
  await expect(app.getByRole("button")).toHaveText(["Replace the app"]);
  await press(page, "Replace the app");
  const secret = (await app.locator("code").textContent())!;
  await app.getByRole("textbox", { name: "Code" }).fill(codeOf(secret, 1));
  await press(page, "Replace the app");
  await expect(app).toContainText("2FA is on");
});

test("under Require 2FA, a new hire adds a passkey and gets a key", async ({ page }) => {
  const account = await emptyAccount("passkey");
  await require(account, "second_factor");
  await plugInAuthenticator(page);
  await acceptByPassword(page, account);
  await press(page, "Add a passkey");
  await expect(page.getByRole("button", { name: "Enable 2FA" })).toBeHidden(); // the password alone adds no factor now
  await look(page, "use-passkey");
  await press(page, "Use a passkey");
  await makesAWorkingKey(page);
});

test("under SSO only, a new hire is asked for no password and gets a key", async ({ page }) => {
  const account = await emptyAccount("sso");
  const email = `${unique("hire")}@acme.test`;
  const provider = {
    issuer: await serveIdentityProvider(email),
    client_id: "bursar",
    client_secret: "s",
    domains: ["acme.test"],
  };
  await ask(`/v1/accounts/${account}/identity-providers/okta`, "PUT", provider);
  await require(account, "oidc");
  await page.goto((await invite(account, email, "New Hire", member)).invitation.link);
  await expect(page.getByRole("main")).toContainText("requires SSO");
  await expect(page.getByLabel("Password")).toBeHidden();
  await look(page, "invitation-sso");
  await page.getByRole("link", { name: "Continue with SSO" }).click();
  await makesAWorkingKey(page);
});

test("a terminal's login names the rule, and goes on once it is met", async ({ page }) => {
  const account = await emptyAccount("login");
  await join(page, account, `${unique("ada")}@acme.test`, member);
  await require(account, "second_factor");
  const asked = await as<{ user_code: string }>(page, "/v1/oauth/device", { client_id: "bursar" });
  await page.goto(`${url}/console/#/login?code=${asked.user_code}`);
  await enableApp(page);
  await press(page, "Approve");
  await expect(page.getByRole("heading", { name: "Login approved" })).toBeVisible();
});

test("a session from before the app is asked for the code before it changes the password", async ({
  page,
  browser,
}) => {
  const account = await emptyAccount("again");
  const email = `${unique("ada")}@acme.test`;
  await join(page, account, email, member);
  await page.goto(`${url}/console/#/${account}/profile`);
  await page.getByLabel("Current password").fill(password);
  const other = await browser.newPage();
  await as(other, "/v1/session", { email, password });
  const { secret } = await as<{ secret: string }>(other, "/v1/me/totp", undefined);
  const { recovery_codes: codes } = await as<{ recovery_codes: string[] }>(other, "/v1/me/totp/confirm", {
    code: codeOf(secret),
  });
  await other.close();
  await page.getByLabel("New password").fill("nine loud otters swim north");
  await page.getByRole("region", { name: "Password" }).getByRole("button", { name: "Save" }).click();
  await page.getByLabel("Your password").fill(password);
  await page.getByLabel("2FA code").fill(codes[0]!);
  await look(page, "confirm-it-is-you");
  await press(page, "Continue");
  await expect(page.getByText("Password changed.")).toBeVisible();
});

test("an owner sees what a rule and a revocation stop, and resets a member's 2FA", async ({ page, browser }) => {
  const account = await emptyAccount("owner");
  const email = `${unique("ada")}@acme.test`;
  const ada = await browser.newPage();
  await join(ada, account, email, { role: "owner", entity: account });
  await as(ada, "/v1/tokens", { name: "billing-backend", role: "admin", account });
  await ada.close();
  await signIn(page, `/${account}/settings`);
  await page.getByRole("tab", { name: "Sign-in" }).click();
  await page.getByLabel("Require 2FA").check();
  await expect(page.getByRole("note")).toContainText(`must turn on 2FA to keep using this account: 1 (${email})`);
  await look(page, "rule-preview");

  const { items } = (await ask(`/v1/accounts/${account}/members`)) as { items: { id: string }[] };
  await page.goto(`${url}/console/#/${account}/members?person=${items[0]!.id}`);
  await press(page, "More for Ada Lovelace");
  await page.getByRole("menuitem", { name: "Revoke keys" }).click();
  await expect(page.getByRole("dialog")).toContainText("1 access token that they created: “billing-backend”");
  await picture(page, "revoke-keys");
  await press(page, "Cancel");
  await press(page, "More for Ada Lovelace");
  await page.getByRole("menuitem", { name: "Reset password and 2FA" }).click();
  await press(page, "Reset");
  await expect(page.getByRole("dialog").getByLabel("Secret")).toContainText("#/invitation/inv_");
  await picture(page, "reset");
});
