import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { ask, expect, test, url, watch } from "./console";

test("a page of somebody else's shows one team's budgets, with a token by callback and no cookie", async ({ page }) => {
  const { token } = await ask("/v1/accounts/acme/embeds", "POST", { entity: "chatbot", permissions: ["entity:read", "assignment:read", "assignment:write"] });
  const html = readFileSync(new URL("../../../../docs/embedding.html", import.meta.url), "utf8").replace("https://bursar.example", url); // what the documentation shows is what works
  const site = createServer((asked, answer) => void answer.setHeader("Content-Type", "text/html").end(asked.url === "/bursar-token" ? token : html)).listen(0, "127.0.0.1");
  try {
    await new Promise((up) => site.once("listening", up));
    const origin = `http://localhost:${(site.address() as AddressInfo).port}`; // another site than the node's
    await ask("/v1/accounts/acme", "PUT", { embed_origins: [origin] });
    const faults = await watch(page);
    await page.goto(origin);
    const frame = page.frameLocator("iframe");
    await expect(frame.getByRole("treegrid").getByRole("row", { name: "Support chatbot" })).toBeVisible();
    await expect(frame.getByRole("row", { name: "Weekly reports" })).toHaveCount(0);
    expect(await page.context().cookies()).toEqual([]);
    expect(faults.filter((f) => !f.includes(origin))).toEqual([]);
  } finally {
    site.close();
    site.closeAllConnections();
    await ask("/v1/accounts/acme", "PUT", { embed_origins: [] });
  }
});
