// A vendor finds a customer, and changes their plan.
import { dollars, emptyAccount } from "./company";
import { ask, barriers, expect, test } from "./console";

test("the account menu finds an account that is not among the first", async ({ open, page }) => {
  const last = await emptyAccount("menu");
  await page.route("**/v1/accounts?limit=100", async (route) => { // as with very many accounts
    const { items } = (await (await route.fetch()).json()) as { items: object[] };
    await route.fulfill({ json: { items: Array.from({ length: 100 }, (_, i) => (i ? { ...items[0], id: `other-${i}` } : items[0])), next: "other-99" } });
  });
  await open("/acme/keys");
  await page.getByRole("button", { name: /^Account: / }).click();
  await expect(page.getByText("There are more.")).toBeVisible();
  await page.keyboard.type(last);
  await page.getByRole("menuitem", { name: last }).click();
  await expect(page).toHaveURL(new RegExp(`#/${last}/keys`));
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Keys");
});

test("a form stays open when new accounts push its own from among the first", async ({ open, page }) => {
  const account = await emptyAccount("pushed");
  const own = (await ask(`/v1/accounts/${account}`)) as object;
  let isPushedOut = false;
  await page.route("**/v1/accounts?limit=100", (route) =>
    route.fulfill({ json: isPushedOut ? { items: [{ id: "other", name: "Other" }], next: "other" } : { items: [own] } }),
  );
  await open(`/${account}/overview?task=team`);
  const dialog = page.getByRole("dialog", { name: "Add a team" });
  await dialog.getByRole("textbox", { name: "Name", exact: true }).fill("Research");
  isPushedOut = true;
  const askedAlone = page.waitForResponse(`**/v1/accounts/${account}`);
  await dialog.getByRole("button", { name: "Add team" }).click();
  await askedAlone;
  await expect(dialog.getByRole("status")).toHaveText("Research is ready.");
  await dialog.getByRole("button", { name: "Done" }).click();
});

test("prepaid customers are listed in the metric of their credits", async ({ open }) => {
  const account = await emptyAccount("prepaid"), base = `/v1/accounts/${account}`;
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "globex", type: "org" }] });
  const { assignments } = (await ask(`${base}/assignments`, "PUT", { assignments: [{ entity: "globex", capability: "requests", limit: 0, cadence: "never" }] })) as { assignments: { id: string }[] };
  await ask(`${base}/assignments/${assignments[0]!.id}/credit-grants/pack`, "PUT", { amount: 750 });
  const page = await open(`/${account}/customers?type=org&sort=balance`);
  await expect(page.getByRole("grid", { name: "Customers" }).locator("[data-id]").first()).toHaveText(/globex.*750.*Credit grants/);
});

test("customers are sorted by balance, and one changes plans", async ({ open }) => {
  const account = await emptyAccount("plans"), base = `/v1/accounts/${account}`;
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "globex", type: "org" }, { id: "initech", type: "org" }] });
  for (const [plan, limit, customer] of [["free", 5, "initech"], ["pro", 50, "globex"]] as const) {
    await ask(`${base}/policies/${plan}`, "PUT", { budgets: [{ capability: "usd", limit: dollars(limit), cadence: { every: "hour", count: 5 } }] });
    await ask(`${base}/entities/${customer}/policies`, "PUT", { policies: [plan] });
  }
  const page = await open(`/${account}/customers?type=org&sort=balance`);
  const rows = page.getByRole("grid", { name: "Customers" }).locator("[data-id]");
  await expect(rows).toHaveText([/initech.*free.*\$5\.00.*5-hour spend/, /globex.*pro.*\$50\.00/, /Engineering.*No limit/]);
  expect(await barriers(page)).toEqual([]);
  await rows.first().click();
  await page.getByRole("link", { name: "Show in Budgets" }).click();
  await page.getByRole("button", { name: "More for initech" }).click();
  await page.getByRole("menuitem", { name: "Policies" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByRole("status")).toHaveText("These policies give it $5.00/5h.");
  await dialog.getByRole("combobox", { name: "Policies" }).press("Backspace");
  await page.keyboard.type("pro");
  await page.getByRole("option", { name: "pro" }).click();
  await dialog.getByRole("heading").click();
  await dialog.getByRole("button", { name: "Save" }).click();
  await expect(dialog).toBeHidden();
  expect(await ask(`${base}/entities/initech/policies`)).toEqual({ policies: ["pro"] });
});
