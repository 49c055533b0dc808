// A form asks first for what everybody needs, and amounts that are shown together add up.
import {
  brief,
  dollars as onAxis,
  finestStep,
  placesOfBudget,
  show,
  showLimit,
  showRemaining,
  showUsed,
} from "../src/api/amount";
import { limitText } from "../src/api/words";
import { dollars, emptyAccount } from "./company";
import { ask, expect, settling, test } from "./console";
import { goTo } from "./views";

/** The most fields that each form shows at first. */
const firstFields = {
  "budgets?entity=search&new=budget": 4,
  "budgets?view=defaults&new=default": 5,
  "budgets?new=place": 2,
  "keys?new=key": 3,
  "providers?new=provider": 2,
};

test("a new form has few fields, one closed disclosure, and no warning", async ({ open, page }) => {
  const settled = settling(page);
  const account = await emptyAccount("short");
  const budgets = [{ capability: "usd", limit: dollars(20), cadence: "day" }];
  await ask(`/v1/accounts/${account}/defaults/each-member`, "PUT", { subject: "member", budgets });
  await open(`/${account}/overview`);
  const dialog = page.getByRole("dialog");
  for (const [address, most] of Object.entries(firstFields)) {
    await goTo(page, `/${account}/${address}`);
    await expect(dialog.locator("details:not(.same)"), address).toHaveCount(1);
    await settled();
    await expect(dialog.locator("details[open]"), address).toHaveCount(0);
    expect(await dialog.locator("input:visible").count(), address).toBeLessThanOrEqual(most);
    await expect(dialog.locator(".warnings > *, .mantine-InputWrapper-error"), address).toHaveCount(0);
    await dialog.getByRole("button", { name: "Cancel" }).click();
    await expect(dialog).toHaveCount(0);
  }

  await goTo(page, `/${account}/budgets?entity=search&new=budget`);
  await expect(dialog.getByRole("combobox", { name: "For", exact: true })).toHaveValue("Search");
  await expect(dialog.locator(".form-preview"), "no preview of a limit of $0.00").toHaveCount(0);
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await goTo(page, `/${account}/keys?new=key`);
  await dialog.getByRole("combobox", { name: "Charged to" }).click();
  await expect(page.getByRole("option", { name: /^Search/ })).toBeVisible();
});

test("the disclosure opens for a value that is set, and for an error", async ({ open }) => {
  const account = await emptyAccount("opens");
  const budgets = [{ capability: "usd", limit: dollars(20), cadence: "day" }];
  await ask(`/v1/accounts/${account}/defaults/each-member`, "PUT", { subject: "member", budgets, idle_days: 9 });
  const page = await open(`/${account}/budgets?view=defaults&default=each-member`);
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Edit" }).click();
  await dialog.getByLabel("Idle days").fill("");
  await expect(dialog.getByLabel("Idle days")).toBeVisible();
  await dialog.getByLabel("Idle days").fill("9");
  await dialog.getByRole("button", { name: "Cancel" }).click();

  await page.getByRole("button", { name: "New default" }).click();
  await dialog.getByLabel("Limit", { exact: true }).fill("5");
  await expect(dialog.getByRole("link", { name: "See the existing default" })).toBeVisible();
});

test("an export takes any name, and its buttons are on a phone's screen", async ({ open, page }) => {
  const account = await emptyAccount("named");
  await page.setViewportSize({ width: 390, height: 844 });
  await open(`/${account}/providers`);
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "New export" }).click();
  await dialog.getByRole("textbox", { name: "Name" }).fill("My Langfuse");
  await dialog.getByRole("textbox", { name: "URL" }).fill("https://traces.example/api/public/otel/v1/traces");
  await dialog.getByRole("button", { name: "Create" }).click();
  await expect(page.getByRole("table", { name: "Log exports" })).toContainText("No batches");
  const box = (await page.getByRole("button", { name: "Delete my-langfuse" }).boundingBox())!;
  expect(box.x + box.width).toBeLessThanOrEqual(390);
});

/** The digits of a shown amount, as a count of its last place. */
const digitsOf = (text: string) => (text.startsWith("<") ? 0 : Number(text.replace(/\D/g, "")));

test("a budget's amounts add up to its limit, as they are shown", () => {
  const limit = 30_000_000;
  const wrong: string[] = [];
  for (let used = 0; used <= limit; used += 125_000) {
    if (digitsOf(show("usd", used)) + digitsOf(showRemaining("usd", limit - used)) !== 3)
      wrong.push(`${used} in cents`);
    for (const reserved of [0, 1, 4_444_444, 5_000_000].filter((amount) => used + amount <= limit)) {
      const places = placesOfBudget({ capability: "usd", limit, used, reserved });
      const shown = (amount: number) => digitsOf(show("usd", amount, places));
      const addsUp = shown(used) + shown(reserved) + shown(limit - used - reserved) === shown(limit);
      const looksSpent = used < limit && shown(used) === shown(limit);
      if (!addsUp || looksSpent) wrong.push(`${used} and ${reserved}`);
    }
  }
  expect(wrong).toEqual([]);
  expect(placesOfBudget({ capability: "usd", limit: dollars(20), used: 12_345_678_901 })).toBe(2);
});

test("a limit has the decimals of the usage beside it", () => {
  const budget = { capability: "usd", limit: 300_000, used: 260_000, cadence: "month" as const };
  expect([showUsed(budget), showLimit(budget)]).toEqual(["$0.00026", "$0.00030"]);
  expect(limitText({ ...budget, places: placesOfBudget(budget) })).toBe("$0.00030/month");
});

test("an axis has no label twice", () => {
  const tokens = (value: number) => brief("tokens", BigInt(Math.round(value)));
  for (const format of [onAxis, tokens]) {
    const steps = Array.from({ length: 18 }, (_, i) => [1, 2, 3, 5].map((n) => Number(`${n}e${i - 9}`))).flat();
    for (const step of steps.filter((s) => s >= finestStep(format))) {
      const labels = Array.from({ length: 8 }, (_, i) => format(i * step));
      expect([...new Set(labels)]).toEqual(labels);
    }
  }
});
