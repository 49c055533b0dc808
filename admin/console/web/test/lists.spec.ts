// Lists that grow with a vendor's customers are drawn a page at a time.
import { emptyAccount } from "./company";
import { ask, expect, test } from "./console";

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

  await page.getByPlaceholder("A team or a key").fill("c1100");
  await page.getByRole("button", { name: "Bind", exact: true }).click();
  await expect(pager).toContainText("101–200 of 2,000");
  expect(await ask(`${path}/policies/pro/bindings`)).toMatchObject({ entities: ids });
});
