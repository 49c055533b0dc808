import { expect, test } from "./console";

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
