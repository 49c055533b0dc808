// A vendor's first sale, in the console alone.
import { expect } from "./console";
import { password, test } from "./install";

test("from an empty install, a plan and a pack are sold, and part of the pack is taken back", async ({
  page,
  install,
}) => {
  const dialog = page.getByRole("dialog");
  const press = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
  const fill = (name: string, text: string) => page.getByRole("textbox", { name, exact: true }).fill(text);
  const view = (name: string) => page.getByRole("radiogroup", { name: "View" }).getByText(name).click();
  async function submit(name: string) {
    await press(name);
    await expect(dialog).toBeHidden();
  }
  await page.goto(install.link);
  await page.getByLabel("Your name").fill("Ada");
  await page.getByLabel("Email").fill("ada@shop.test");
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByLabel("Company").fill("Shop");
  await press("Create account");
  await page.getByRole("navigation").getByRole("link", { name: "Overview" }).click();
  await page.getByRole("link", { name: "Customers" }).click();
  await page.getByRole("link", { name: "Define your credits" }).click();
  await fill("Units per dollar", "100");
  await press("Save");
  await expect(page.getByRole("combobox", { name: "Rates of" })).toHaveValue("credits");

  await view("Plans");
  await press("New plan");
  await fill("Name", "Pro");
  await fill("Allowance", "2000");
  await fill("Price", "25");
  await submit("Create");
  await expect(page.getByRole("row", { name: "Pro" })).toContainText(/2,000 credits\/month.*\$25\.00/);
  await expect(page.getByRole("navigation").getByRole("link", { name: "Customers" })).toBeVisible();

  await view("All");
  await press("New customer");
  await fill("Name", "グローベックス");
  await submit("Create");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("グローベックス");
  await expect(page.getByRole("heading", { name: "Its calls are not limited" })).toBeVisible();
  await press("Stop customers without a plan");
  await submit("Stop them");
  await expect(page.getByRole("heading", { name: "Its calls are not limited" })).toBeHidden();
  const balance = page.locator(".credit-balance strong");
  await press("Grant credits");
  await fill("Amount", "500");
  await fill("Price", "10");
  await submit("Grant");
  await expect(balance).toHaveText("500");
  await press("Set a plan");
  await submit("Save");
  await expect(balance).toHaveText("2,500");
  await expect(page.getByRole("region", { name: "Plan", exact: true })).toContainText("Price of a seat$25.00");

  await press("Change plan");
  await page.getByRole("combobox", { name: "Next change" }).click();
  await page.getByRole("option", { name: "Cancel the plan" }).click();
  await expect(page.getByRole("group", { name: "What this changes" })).toContainText("cancels the plan on");
  await submit("Cancel");

  const timeline = page.getByRole("region", { name: "Timeline" });
  async function changePack(action: string) {
    await timeline.getByRole("button", { name: /^More for the 500 credits/ }).click();
    await page.getByRole("menuitem", { name: action }).click();
  }
  await changePack("Take back credits");
  await fill("Amount", "501");
  await expect(dialog.getByRole("button", { name: "Take back" })).toBeDisabled();
  await fill("Amount", "200");
  await expect(dialog.getByRole("status")).toHaveText("300 credits of this grant will remain.");
  await submit("Take back");
  await expect(balance).toHaveText("2,300");
  await expect(timeline.getByRole("listitem")).toHaveText([
    /taken back−200/,
    /Plan allowance/,
    /Plan set.*Pro.* · by /,
    /granted300 left/,
  ]);
  await expect(timeline).toContainText("from the 500 credits granted on");
  await expect(timeline).toContainText("sold for $10.00 · 200 taken back");
  await changePack("Take back credits");
  await fill("Amount", "301");
  await expect(dialog).toContainText("up to 300.");
  await submit("Cancel");
  await changePack("Void");
  await expect(dialog.getByRole("heading")).toHaveText(/^Void the 500 credits granted on \d+ \w+ \d{4}\?$/);
  await submit("Void");
  await expect(balance).toHaveText("2,000");
  await expect(page.getByRole("main")).not.toContainText(/plan~|manual_/);

  await press("Statement");
  await expect(page.getByRole("region", { name: "Prepaid credits" }).locator("td")).toHaveText([
    "0",
    "2,500",
    "0",
    "0",
    "300",
    "200",
    "2,000",
  ]);
  const revenue = page.getByRole("region", { name: "Revenue and margin" });
  await revenue.getByText("Grant", { exact: true }).click();
  await expect(revenue).toContainText("Plan allowance");
  await expect(revenue).toContainText("granted on");
  await expect(revenue).not.toContainText(/plan~|manual_/);
  await expect(revenue).toContainText("Their model cost is not in the total");

  await view("Plans");
  await page.getByRole("row", { name: "Pro" }).click();
  await expect(page.getByRole("link", { name: "1 customer" })).toBeVisible();
  await expect(page.getByRole("button", { name: /^Unbind/ })).toHaveCount(0);
  await page.getByRole("link", { name: "1 customer" }).click();
  await expect(page).toHaveURL(/plan=pro/);
  await expect(page.getByRole("row", { name: "グローベックス" })).toBeVisible();

  await press("New customer");
  await fill("Name", "グローベックス");
  await press("Create");
  await expect(dialog.getByRole("textbox", { name: "ID" })).toHaveAccessibleDescription(/This ID is taken/);
  await fill("ID", "second");
  await submit("Create");
  await press("Grant credits");
  await fill("Amount", "50");
  await fill("Reason", "Welcome pack");
  await submit("Grant");
  await press("Statement");
  await revenue.getByText("Grant", { exact: true }).click();
  await expect(revenue).toContainText("Welcome pack");
  await view("All");
  await page.setViewportSize({ width: 390, height: 800 });
  await expect(page.getByRole("row", { name: "グローベックス" }).getByText("second")).toBeVisible();
});
