import { emptyAccount, join, unique } from "./company";
import { ask, expect, test, url, watch } from "./console";

test("a bill and a refund are booked, and the refund is reversed", async ({ page }) => {
  const account = await emptyAccount("bills");
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "web", type: "team" }] });
  await join(page, account, `${unique("fin")}@acme.test`, { role: "bookkeeper", entity: account });
  const faults = await watch(page);
  await page.goto(`${url}/console/#/${account}/statements`);
  const form = page.getByRole("dialog");
  const total = page.getByRole("row", { name: "Total cost" });
  const book = () => form.getByRole("button", { name: "Book", exact: true }).click();

  await page.getByRole("button", { name: "Book a bill" }).click();
  const buffer = Buffer.from("user_email,total_net_spend_usd\nkim@example.test,60\n");
  const today = new Date().toISOString().slice(0, 10);
  const name = `spend-${today.slice(0, 8)}01-to-${today}.csv`;
  await form.locator("input[type=file]").setInputFiles({ name, mimeType: "text/csv", buffer });
  await expect(form.getByRole("region", { name: "Unknown people" })).toContainText("kim@example.test: $60.00");
  await book();
  await expect(total).toContainText("$60.00");
  await expect(page.getByText("claude through")).toBeVisible();

  await page.getByRole("button", { name: "Book by hand" }).click();
  await form.getByRole("combobox", { name: "For team" }).fill("web");
  await form.getByRole("combobox", { name: "Provider" }).fill("claude");
  await form.getByLabel("Amount").fill("12.50");
  await form.getByLabel("Reason").fill("Outage");
  await expect(form).toContainText('"web" has spent only $0.00');
  await book();
  await expect(total).toContainText("$47.50");
  await page.getByRole("button", { name: "Reverse" }).click();
  await form.getByRole("button", { name: "Reverse" }).click();
  await expect(total).toContainText("$60.00");
  expect(faults).toEqual([]);
});
