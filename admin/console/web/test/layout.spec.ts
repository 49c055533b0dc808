// Every page as an owner, a lead and a member: on a desktop in the light and on a phone in the dark, with long names.
import type { Page } from "@playwright/test";
import { as, dollars, invite, join, unique } from "./company";
import { ask, barriers, check, expect, ingest, settling, test, url, watch } from "./console";
import { flaws } from "./flaws";
import { everyView, goTo, openAccount } from "./views";

/** The ids that Bursar makes, and this test's own. All of them have names. */
const ids = String.raw`\b(key|mem|per|asg|tok)_[0-9A-Z]{26}|\braw-[a-z]+`;

const long = (name: string) => `${name} Qualitätssicherungsabteilungsleitungsstellvertretung and a few more words`;
const team = "raw-team";

async function crowdedAccount(page: Page, role: string) {
  const account = unique(role);
  const path = `/v1/accounts/${account}`;
  const put = (what: string, body: unknown) => ask(`${path}/${what}`, "PUT", body);
  await ask(path, "PUT", {
    name: long("Initech"),
    help_text: long("Ask"),
    help_url: `https://wiki.example/${"x".repeat(120)}`,
  });
  await put("entities", {
    entities: [
      { id: "raw-project", type: "project", name: long("Search") },
      { id: team, type: "team", parent: "raw-project", name: long("Crawl") },
    ],
  });
  const daily = { capability: "usd", limit: dollars(20), cadence: "day" };
  await put("defaults/everybody", {
    subject: "member",
    budgets: [daily],
    team_limits: [{ ...daily, entity: team, limit: dollars(50) }],
  });
  const yearly = { entity: team, capability: "usd", limit: dollars(120_000), cadence: "year", alert_thresholds: [80] };
  await put("assignments", { assignments: [yearly] });
  await put("policies/careful", { name: long("Careful"), models: { block: ["o3"] } });
  await put("policies/careful/bindings", { entities: [team] });

  const roles = [...new Set(["member", role])].map((held) => ({
    role: held,
    entity: held === "owner" ? account : team,
  }));
  const email = `${unique("a".repeat(40))}@acme.test`;
  const member = await invite(account, email, long("Ada"), ...roles);
  const data = {
    token: member.invitation.link.split("/").at(-1),
    name: long("Ada"),
    password: "correct horse battery staple",
  };
  const accept = async () => (await page.request.post(`${url}/v1/invitations/accept`, { data })).status();
  await expect.poll(accept, "a busy node says 429").toBe(200);
  if (role === "owner") await join(page, "acme", email, { role, entity: "acme" }); // its owners operate the cluster

  const own = await as<{ secret: string }>(page, `${path}/keys`, { name: long("laptop"), entity: team, own: true });
  const shared = (await ask(`${path}/keys`, "POST", { name: long("nightly"), entity: team })) as { secret: string };
  await ingest({ id: "tiny", key: own.secret, model: "gpt-4o-mini", usage: { usd: 3_300_000 } });
  await ingest({ id: "large", key: shared.secret, model: "gpt-4o", usage: { usd: dollars(112_345) } });
  await ingest({ id: "last", key: own.secret, model: `house-${"m".repeat(60)}`, usage: { usd: dollars(50) } });
  await check({ key: own.secret, usage: { usd: dollars(51) } });
  const home = (await (await page.request.get(`${url}${path}/me`)).json()) as { budgets: { assignment: string }[] };
  await as(page, `${path}/requests`, {
    assignment: home.budgets[0]!.assignment,
    amount: dollars(5),
    reason: long("For"),
  });
  return { account, member: member.id };
}

const screens = [
  { width: 390, height: 844, colorScheme: "dark" },
  { width: 1360, height: 860, colorScheme: "light" },
] as const;

for (const role of ["owner", "team_lead", "member"]) {
  test(`${role}: on every page, text fits, things have names, and axe finds nothing serious`, async ({ page }) => {
    test.skip(role !== "member" && !process.env.BURSAR_FULL, "takes a minute: set BURSAR_FULL=1");
    test.setTimeout(400_000); // up to forty views on two screens, on a busy machine
    const faults = await watch(page);
    const settled = settling(page);
    const { account, member } = await crowdedAccount(page, role);
    const found: string[] = [];
    async function inspect() {
      for (const { colorScheme, ...size } of screens) {
        await page.setViewportSize(size);
        await page.emulateMedia({ colorScheme });
        await expect(page.locator("html")).toHaveAttribute("data-mantine-color-scheme", colorScheme);
        const look = async () =>
          settled().then(async () => [...(await page.evaluate(flaws, ids)), ...(await barriers(page))]);
        const seen = (await look()).length ? await look() : []; // a chart takes a moment to follow the window
        found.push(...seen.map((flaw) => `${page.url().split(account)[1]} at ${size.width}: ${flaw}`));
      }
    }
    await openAccount(page, account);
    await everyView(page, undefined, settled, async () => {
      await inspect();
      const rows = page.locator("#main .split .row[data-index]");
      if (!(await rows.count())) return;
      await rows.first().dispatchEvent("click");
      await inspect();
    });
    const ofOthers =
      role === "member" ? [] : [`members?person=${member}`, `budgets?entity=${team}`, "explore?by=spender"];
    const ofOperators = role === "owner" ? ["accounts", "cluster", "customers", "setup"] : [];
    for (const place of ["profile", "explore?view=cache", ...ofOthers, ...ofOperators]) {
      await goTo(page, `/${account}/${place}`);
      await inspect();
    }
    expect(found).toEqual([]);
    expect(faults).toEqual([]);
  });
}

test("each kind of flaw is found", async ({ page }) => {
  await page.setContent(`<main id="main"><p class="card" style="width: 40px">overflowing</p><p>raw-team</p>
    <ol class="ranking" style="text-align: right"><li><data>$1.00</data></li><li><data>$0.003</data></li></ol></main>`);
  expect((await page.evaluate(flaws, ids)).join()).toMatch(/leaves p\.card.*the id raw-team.*another precision/);
});
