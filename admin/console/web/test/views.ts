// A walk through all that the menu leads to.
import type { Page } from "@playwright/test";
import { expect, url } from "./console";

/** Goes to an address without loading the page again. */
export const goTo = (page: Page, address: string) =>
  page.evaluate(
    (hash) => {
      location.hash = hash;
    },
    address.replace(/^[^#]*#/, ""),
  );

/** Opens an account. Only the first loads the page. */
export async function openAccount(page: Page, account: string) {
  await (page.url().startsWith(url) ? goTo(page, `/${account}`) : page.goto(`${url}/console/#/${account}`));
  await expect(page.locator(`nav a[href*="/${account}/"]`).first()).toBeVisible();
}

/** By CSS: a search by role computes the accessible name of every element. */
const linksOf = (page: Page, css: string) =>
  page.locator(css).evaluateAll((all) =>
    all.map((a) => ({
      href: a.getAttribute("href")!,
      name: (a.querySelector(".mantine-NavLink-label") ?? a).textContent,
    })),
  );

/** Expects the pages of the menu, if given, and calls visit for each that is not skipped, and for each of its views and tabs. */
export async function everyView(
  page: Page,
  menu: string[] | undefined,
  settled: () => Promise<void>,
  visit: () => Promise<void>,
  skipped: string[] = [],
) {
  const offered: string[] = [];
  await settled();
  for (const item of await linksOf(page, "nav a")) {
    await goTo(page, item.href).then(settled);
    const section = await linksOf(page, ".section-pages a");
    for (const { href, name } of section.length ? section : [item]) {
      if (/Cluster|Customers|Accounts/.test(name) || offered.includes(name)) continue; // these depend on the cluster
      offered.push(name);
      if (skipped.includes(name)) continue;
      await goTo(page, href);
      await expect(page.locator("#main h1")).toHaveText(name);
      await settled();
      const views = page.locator('.head [aria-label="View"] label, .page > .mantine-Tabs-root [role="tab"]');
      for (let i = 0, n = await views.count(); i < Math.max(1, n); i++) {
        if (i > 0) await views.nth(i).dispatchEvent("click").then(settled); // a page opens with its first
        await visit();
        const rowLedAway = (await page.locator("#main h1").textContent()) !== name; // a person has a page of their own
        if (rowLedAway) await goTo(page, href).then(settled);
      }
    }
  }
  if (menu) expect(offered.toSorted()).toEqual(menu.toSorted());
}
