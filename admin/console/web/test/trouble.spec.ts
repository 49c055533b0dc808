import { expect, signIn, test } from "./console";

// All tests share one cluster, so its state is played here. The node's side is tested in Go.
test("a dead node and a lost quorum show on every page, and a reload still reads", async ({ open, page }) => {
  let health = { status: "degraded", nodes: 3, live: 2, leader: true, ready: true };
  await page.route("**/v1/cluster/health*", (route) => route.fulfill({ json: health }));
  await open("/acme/alerts");
  const banner = page.getByRole("status", { name: "Cluster status" });
  await expect(banner).toContainText("Degraded: 1 node down. No redundancy.");

  health = { status: "unavailable", nodes: 3, live: 1, leader: false, ready: false };
  await page.route((u) => u.pathname.startsWith("/v1/") && !u.pathname.startsWith("/v1/cluster") && !u.search.includes("consistency=stale"), (route) => route.fulfill({ status: 503, json: { status: 503, code: "unavailable" } }));
  await page.goto("about:blank").then(() => page.goto(`${process.env.BURSAR_ADMIN}/console/`));
  await expect(banner).toContainText("Quorum lost: 2 of 3 nodes down. Calls fail");
  await expect(page.getByRole("region", { name: "Runs out first" }).getByRole("listitem").first()).toBeVisible();
  await banner.getByRole("link", { name: "View nodes" }).click();
  await expect(page.getByRole("region", { name: "Health" })).toContainText("UnavailableCalls fail");

  await page.getByRole("button", { name: "Switch to dark" }).click(); // it breaches no policy of the page
  await expect(page.locator("html")).toHaveAttribute("data-mantine-color-scheme", "dark");
});

test("segments that are short of copies show, and a removal that loses lines needs a second step", async ({ page }) => {
  const shown: { segments?: object } = {};
  await page.route((u) => u.pathname === "/v1/cluster", async (route) => route.fulfill({ json: { ...((await (await route.fetch()).json()) as object), segments: shown.segments } }));
  const removals: string[] = [];
  await page.route((u) => u.pathname.endsWith("/remove"), (route) => {
    const { search } = new URL(route.request().url());
    removals.push(search);
    return route.fulfill(search ? { json: {} } : { status: 409, json: { status: 409, code: "conflict", detail: "No verified copy is left of lines 1 to 200.", numbers: { segments_lost: 1 } } });
  });
  await signIn(page, "/acme/cluster");
  const tile = page.getByRole("region", { name: "Ledger copies" });
  await expect(tile).toContainText("Unknown");
  shown.segments = { total: 412, short: 2, unavailable: 1, checked_at: null };
  await page.reload();
  await expect(tile).toContainText("2 of 412");
  await expect(tile).toContainText("1 without any copy");
  await expect(tile).toContainText("Last full check unknown");

  await page.getByRole("button", { name: /^More for/ }).first().click();
  await page.getByRole("menuitem", { name: "Remove" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("button", { name: "Remove", exact: true }).click();
  await expect(dialog).toContainText("lines 1 to 200");
  await dialog.getByRole("checkbox").check();
  await dialog.getByRole("button", { name: "Remove", exact: true }).click();
  await expect(dialog).toBeHidden();
  expect(removals).toEqual(["", "?accept_loss=true"]);
});
