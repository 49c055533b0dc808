import { emptyAccount } from "./company";
import { ask, barriers, day, expect, ingest, test } from "./console";

test("a plan is made, set, edited and cancelled, and a new budget follows its period", async ({ open }) => {
  const account = await emptyAccount("allowance");
  const base = `/v1/accounts/${account}`;
  const stored = () => ask(`${base}/entities/globex/plan`) as Promise<{ period: { end: string } }>;
  await ask(`${base}/entities`, "PUT", { entities: [{ id: "globex", type: "org" }] });
  const page = await open(`/${account}/customers?view=plans&new=plan`);
  const form = page.getByRole("dialog");
  const field = (name: string) => form.getByRole("textbox", { name, exact: true });
  async function choose(name: string, option: string) {
    await form.getByRole("combobox", { name, exact: true }).click();
    await page.getByRole("option", { name: option, exact: true }).click();
  }
  async function submit(name: string) {
    await form.getByRole("button", { name, exact: true }).click();
    await expect(form).toBeHidden();
  }
  await field("Name").fill("Pro");
  await field("Allowance").fill("1000");
  await choose("Paid in", "Tokens");
  await field("Roll-over").fill("400");
  await field("Price").fill("24.99");
  await submit("Create");
  await page.getByRole("button", { name: "Edit" }).click();
  await field("Name").fill("Professional");
  await submit("Save");
  expect(await ask(`${base}/policies/pro`)).toMatchObject({
    allowance: { amount: 1000, roll_over: 400, price: 24.99 },
  });

  await page.evaluate(`location.hash = "/${account}/budgets?entity=globex"`);
  await page.getByRole("button", { name: "Set a plan" }).click();
  await field("Seats").fill("3");
  await submit("Save");
  await ingest({ account, id: "planned", entities: ["globex"], usage: { tokens: 120 } });
  const plan = page.getByRole("region", { name: "Plan", exact: true });
  await expect(plan).toContainText(/Professional, 3 seats.*3,000 tokens.*120 tokens/);
  await expect(page.getByRole("list", { name: "History of credits" })).toContainText("Plan allowance");
  await expect(page.getByRole("list", { name: "History of credits" }).getByRole("button")).toHaveCount(0);

  await plan.getByRole("button", { name: "Change plan" }).click();
  await form.getByLabel("Billing day").fill(day(9).toISOString().slice(0, 16));
  await field("Overage limit").fill("500");
  await submit("Save");
  await plan.getByText("Closed periods").click();
  await expect(plan.getByRole("listitem")).toContainText("120 used");
  await plan.getByRole("button", { name: "Change plan" }).click();
  await choose("Next change", "Cancel the plan");
  await form.getByLabel("Paused").check();
  expect(await barriers(page)).toEqual([]);
  await submit("Save");
  const { end } = (await stored()).period;
  expect(await stored()).toMatchObject({ quantity: 3, overage_limit: 500, paused: true, then: { plan: "", at: end } });

  await page.getByRole("button", { name: "New budget" }).last().click();
  await field("Limit").fill("20");
  await expect(form).toContainText("This budget resets on the billing day of globex");
  await submit("Create");
  expect(await ask(`${base}/balances?entity=globex&capability=usd`)).toMatchObject({ items: [{ resets_at: end }] });

  await plan.getByRole("button", { name: "Change plan" }).click();
  await choose("Next change", "None");
  await choose("Plan", "None: cancel now");
  await form.getByLabel("Paused").uncheck();
  await submit("Save");
  await expect(plan).toContainText("cancelled");
  await page.evaluate(`location.hash = "/${account}/alerts"`);
  await expect(page.getByText(/used 120 tokens in the period that closed/)).toBeVisible();
});
