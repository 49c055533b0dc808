import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { ask, expect, ingest, test } from "./console";

test("a webhook is told of a threshold once, the alert shows it on the budget's curve, and a delivery is made again", async ({ open }) => {
  const entity = `z-alerts-${Date.now()}`, heard: string[] = []; // z: other tests know what the tree begins with
  const receiver = createServer((asked, answer) => { heard.push(String(asked.headers["webhook-id"])); asked.resume(); answer.end("thanks"); }).listen(0, "127.0.0.1");
  try {
    await new Promise((up) => receiver.once("listening", up));
    await ask("/v1/accounts/acme/entities", "PUT", { entities: [{ id: entity, type: "project", parent: "acme-inc" }] });
    await ask("/v1/accounts/acme/assignments", "PUT", { assignments: [{ entity, capability: "requests", limit: 10, cadence: "year", alert_thresholds: [50, 80] }] });

    const page = await open("/acme/alerts");
    await page.getByRole("button", { name: "New channel" }).first().click();
    const dialog = page.getByRole("dialog"), details = page.getByRole("complementary");
    await dialog.getByText("Webhook").click();
    await dialog.getByRole("textbox", { name: "Name" }).fill(entity);
    await dialog.getByLabel("Address").fill(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`);
    await dialog.getByRole("combobox", { name: "Only for" }).fill(entity);
    await dialog.getByRole("button", { name: "Create" }).click();
    await expect(dialog.getByLabel("Secret")).toHaveText(/^whsec_/);
    await dialog.getByRole("button", { name: "Done" }).click();
    await details.getByRole("button", { name: "Send a test" }).click();
    await expect(details.getByRole("status").filter({ hasText: /Delivered/ })).toBeVisible();

    await ingest({ id: entity, account: "acme", entities: [entity], usage: { requests: 8 } });
    const sent = details.getByRole("list", { name: "Deliveries" }).getByRole("listitem").filter({ hasText: "Threshold reached" });
    await expect(sent).toContainText("delivered");
    const before = heard.length;
    await sent.getByRole("button", { name: /^Send/ }).click();
    await expect.poll(() => heard.slice(before).some((id) => heard.indexOf(id) < before), "the receiver can tell that it has had it").toBe(true);

    await page.goto(page.url().replace(/#.*/, `#/acme/alerts?entity=${entity}`));
    await page.getByRole("grid", { name: "Alerts" }).getByRole("row", { name: /80%/ }).filter({ hasText: entity }).first().click();
    await expect(details.getByRole("img", { name: /with its thresholds/ })).toBeVisible();
    expect((await ask(`/v1/accounts/acme/alerts?entity=${entity}&event=budget.threshold_reached`)).items.map((a: { threshold: number }) => a.threshold)).toEqual([80]);
  } finally {
    receiver.close();
    receiver.closeAllConnections();
  }
});
