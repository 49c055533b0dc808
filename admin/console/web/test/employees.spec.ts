// What an employee meets first: the sign-in page, and the company's own help.
import { as, emptyAccount, join, unique } from "./company";
import { ask, check, expect, test, url } from "./console";

// All tests share a cluster of many accounts, so the node's answer is played here. Its side is tested in Go.
test("with one account, SSO comes first and needs no account ID", async ({ page }) => {
  const json = { one_account: true, account: "acme", providers: ["okta"], sso_only: true };
  await page.route("**/console/sign-in", (route) => route.fulfill({ json }));
  await page.goto(`${url}/console/`);
  await expect(page.locator("main :is(a, button, input)")).toHaveText([
    "Continue with SSO",
    "Use a password",
    "Use an access token",
  ]);
  await expect(page.getByRole("link")).toHaveAttribute("href", /\/v1\/session\/oidc\/acme\/okta\?/);
  await page.getByRole("button", { name: "Use a password" }).click();
  await expect(page.getByLabel("Email")).toBeVisible();
});

test("an account's help is text, on Home and in a refusal", async ({ page }) => {
  const account = await emptyAccount("help");
  const [text, link] = ["Ask <b>IT</b>.", "https://wiki.example/ai"];
  await join(page, account, `${unique("ada")}@acme.test`, { role: "owner", entity: account });
  await page.goto(`${url}/console/#/${account}/settings`);
  await page.getByLabel("Help text").fill(text);
  await page.getByLabel("Help link").fill(link);
  await page.getByRole("button", { name: "Update help" }).click();
  await page.getByRole("link", { name: "Home" }).click();
  await expect(page.getByRole("region", { name: "Help" })).toHaveText(`${text} ${link}`);

  const key = await as<{ secret: string }>(page, `/v1/accounts/${account}/keys`, { name: "ci", entity: "search" });
  await ask(`/v1/accounts/${account}/freeze`, "POST");
  const message = `The account is frozen. ${text} ${link}`;
  expect(await check({ key: key.secret, usage: { requests: 1 } })).toMatchObject({ message });
  const { gateway_url: gateway } = (await ask("/v1/me")) as { gateway_url: string };
  const request = {
    method: "POST",
    headers: { Authorization: `Bearer ${key.secret}` },
    body: '{"model":"demo","messages":[]}',
  };
  expect(await (await fetch(`${gateway}/v1/chat/completions`, request)).json()).toMatchObject({ error: { message } });
});
