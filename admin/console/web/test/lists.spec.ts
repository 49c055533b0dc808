// Lists that grow with a vendor's customers are drawn a page at a time.
import { emptyAccount } from "./company";
import { ask, expect, ingest, test } from "./console";

test("a plan of 2,000 customers draws 100, and a change keeps all others", async ({ open }) => {
  const account = await emptyAccount("plan");
  const path = `/v1/accounts/${account}`;
  const ids = Array.from({ length: 2_000 }, (_, i) => `c${1000 + i}`);
  for (let i = 0; i < ids.length; i += 100) {
    const entities = ids
      .slice(i, i + 100)
      .map((id) => ({ id, type: "team", parent: "search", name: `Customer ${id}` }));
    await ask(`${path}/entities`, "PUT", { entities });
  }
  await ask(`${path}/policies/pro`, "PUT", { models: { block: ["o3"] } });
  await ask(`${path}/policies/pro/bindings`, "PUT", { entities: ids });

  const page = await open(`/${account}/policies?policy=pro`);
  const pager = page.getByRole("group", { name: "Pages of bindings" });
  await expect(pager).toContainText("1–100 of 2,000");
  await expect(page.getByRole("button", { name: /^Unbind/ })).toHaveCount(100);
  await pager.getByRole("button", { name: "Next" }).click();
  await page.getByRole("button", { name: "Unbind Customer c1100" }).click();
  await expect(page.getByRole("dialog")).toContainText("o3 is no longer blocked for c1100.");
  await page.getByRole("dialog").getByRole("button", { name: "Unbind" }).click();
  await expect(pager).toContainText("101–200 of 1,999");
  expect(await ask(`${path}/policies/pro/bindings`)).toMatchObject({ entities: ids.filter((id) => id !== "c1100") });

  await page.getByLabel("Bind to").fill("c1100");
  await page.getByRole("button", { name: "Bind", exact: true }).click();
  await expect(pager).toContainText("101–200 of 2,000");
  expect(await ask(`${path}/policies/pro/bindings`)).toMatchObject({ entities: ids });
});

test("revenue and prepaid credits are paged, and find any customer", async ({ open }) => {
  const account = await emptyAccount("revenue");
  const put = (path: string, body: object) => ask(`/v1/accounts/${account}${path}`, "PUT", body);
  const ids = Array.from({ length: 25 }, (_, i) => `c${10 + i}`);
  await put("/entities", { entities: ids.map((id) => ({ id, type: "customer", name: `Shop ${id}` })) });
  await put("/policies/pro", { allowance: { capability: "requests", amount: 500, cadence: "month", price: 25 } });
  await put("/entity-plans", { plans: ids.map((entity) => ({ entity, plan: "pro" })) });
  await ingest({ account, id: "tiny", entities: ["c34"], usage: { usd: 1000 } });

  const page = await open(`/${account}/statements`);
  await page.getByRole("link", { name: "Revenue and prepaid credits" }).click();
  const cards = ["Revenue and margin", "Prepaid credits"].map((name) => page.getByRole("region", { name }));
  await expect(cards[0]!.locator("tbody tr").first()).toContainText("Shop c34"); // it has cost a millionth of a dollar
  await expect(cards[0]!).not.toContainText("−$0.00");
  await expect(page.getByRole("region", { name: "Deferred" })).toContainText("$625.00"); // of all pages
  await expect(page.getByRole("img", { name: "Revenue by month" })).toBeVisible();
  await expect(cards[0]!.locator("thead th")).toHaveText(["Customer", "Revenue", "Model cost", "Margin"]);
  for (const card of cards) {
    await expect(card.locator("tbody tr")).toHaveCount(20);
    await card.getByRole("button", { name: "Next" }).click();
    await expect(card.locator("tbody tr")).toHaveCount(5);
  }
  await page.getByRole("combobox", { name: "Find a customer" }).fill("shop c3");
  await page.getByRole("option", { name: "Shop c33" }).click();
  for (const card of cards) await expect(card.locator("tbody tr")).toHaveText([/Shop c33/]);
  await cards[1]!.getByRole("link", { name: "Shop c33" }).click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Shop c33");
});
