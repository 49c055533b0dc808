import { ask, barriers, expect, test, url, watch } from "./console";
import { emptyAccount, join, unique } from "./company";

type Granted = Record<"device_code" | "user_code" | "refresh_token" | "entity", string>;

async function post(path: string, form: Record<string, string>): Promise<Granted> {
  const response = await fetch(`${url}/v1/oauth/${path}`, { method: "POST", body: new URLSearchParams(form) });
  return (await response.json()) as Granted;
}

test("a login waits for a click, and its person ends it", async ({ page }) => {
  const faults = await watch(page);
  const account = await emptyAccount("login");
  await join(page, account, `${unique("dev")}@acme.test`, { role: "member", entity: "search" });
  const device = await post("device", { client_id: "<b>cli</b>", scope: "control" });
  const poll = () => post("token", { grant_type: "urn:ietf:params:oauth:grant-type:device_code", device_code: device.device_code });
  await page.goto(`${url}/console/#/${account}`); // the link is pasted into a tab that shows the console
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Home");
  await page.goto(`${url}/console/#/login?code=${device.user_code}`);
  await expect(page.getByRole("main")).toContainText(`${device.user_code}A program that calls itself <b>cli</b>`);
  await page.keyboard.press("Enter");
  await expect.poll(() => barriers(page)).toEqual([]);
  expect(await poll()).toMatchObject({ error: "authorization_pending" });
  await page.getByRole("button", { name: "Approve" }).click();
  await expect(page.getByRole("heading", { name: "Login approved" })).toBeVisible();
  const { refresh_token, entity } = await poll();
  expect(entity).toBe("search");

  await page.goto(`${url}/console/#/${account}/profile`);
  await page.getByRole("table", { name: "Logins" }).getByRole("button", { name: /^End/ }).click();
  await expect(page.getByRole("table", { name: "Logins" })).toBeHidden();
  expect(await post("token", { grant_type: "refresh_token", refresh_token })).toMatchObject({ error: "invalid_grant" });
  expect(faults).toEqual([]);
});

test("the page of a login offers no sign-in that cannot approve it", async ({ page }) => {
  await page.goto(`${url}/console/#/login?code=BCDF-GHJK&account=acme`);
  await expect(page.getByRole("main")).toContainText("approve your terminal’s login");
  await expect(page.getByLabel("Token")).toBeHidden();
  await page.getByRole("button", { name: "Use SSO" }).click();
  await expect(page.getByLabel("Account ID")).toHaveValue("acme");
});

test("an owner trusts an issuer, and finds why its token was refused", async ({ open }) => {
  const account = await emptyAccount("trust"), issuer = "kubernetes/serviceaccount";
  const key = (await ask(`/v1/accounts/${account}/keys`, "POST", { name: "pods", entity: "search" })) as { id: string };
  const pair = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign"]);
  const page = await open(`/${account}/settings?show=trusts`), dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "New trust" }).click();
  await dialog.getByText("Kubernetes", { exact: true }).click();
  await dialog.getByRole("textbox", { name: "Name", exact: true }).fill("pods");
  await dialog.getByLabel("Audience").fill(account);
  await dialog.getByLabel("Issuer").fill(issuer);
  await dialog.getByLabel("Namespace").fill("search*");
  await expect(dialog.getByText("Enter one full namespace")).toBeVisible();
  await dialog.getByLabel("Namespace").fill("search");
  await dialog.getByRole("combobox", { name: "Key", exact: true }).click();
  await page.getByRole("option", { name: "pods (search)" }).click();
  await dialog.getByLabel("Public keys").fill(JSON.stringify({ keys: [await crypto.subtle.exportKey("jwk", pair.publicKey)] }));
  await expect.poll(() => barriers(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("table", { name: "Trusts" })).toContainText("sub=system:serviceaccount:search:*");
  expect(await ask(`/v1/accounts/${account}/trusts/pods`)).toMatchObject({ issuer, audience: account, key: key.id });

  const unsigned = [{ alg: "none" }, { iss: issuer, aud: account }].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  await post("token", { grant_type: "urn:ietf:params:oauth:grant-type:jwt-bearer", assertion: `${unsigned}.` });
  await page.goto(`${url}/console/#/${account}/refusals`);
  await page.getByText("A token", { exact: true }).click();
  await expect(page.getByRole("complementary")).toContainText('trust "pods" refused a token: it is not signed with RSA, ECDSA or Ed25519');
});
