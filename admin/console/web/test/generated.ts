// An account as nobody would design it, from a seed: every kind of period and budget, tiny and huge amounts, ended keys, long names.
import { dollars, emptyAccount, invite, unique } from "./company";
import { ask, check, ingest } from "./console";

const periods = ["minute", "hour", "day", "week", "month", "year", "never"];
const limits = [0, 1, dollars(0.004), dollars(20), 1e18, null];
const spends = [1, dollars(0.0001), dollars(19.98), dollars(5_000_000)];
const names = ["W".repeat(200), "東京 <b>&amp; مرحبا 🙂", "a very long name ".repeat(11).trim(), "-"];

export async function generatedAccount(seed: number) {
  const pick = <T>(all: T[]) => all[(seed = (seed * 48_271) % 0x7fff_ffff) % all.length]!;
  const account = await emptyAccount("generated"), base = `/v1/accounts/${account}`, put = (what: string, body: unknown) => ask(`${base}/${what}`, "PUT", body);
  const terms = (cadence: string) => ({ capability: pick(["usd", "usd", "tokens", "requests"]), limit: pick(limits), cadence, enforcement: pick(["hard", "soft"]) });
  const teams = periods.map((period) => `${period}-${"x".repeat(pick([1, 100]))}`);
  await put("entities", { entities: teams.map((id) => ({ id, type: "team", parent: "search", name: pick(names) })) });
  await put("assignments", { assignments: [
    { entity: "eng", capability: "usd", limit: 1e18, cadence: "month", guarantee_allocations: true },
    { entity: "search", capability: "usd", limit: 1e17, cadence: "month", mode: "allocated" },
    { entity: "search", capability: "tokens", limit: 1, cadence: "week", enforcement: "soft", models: ["gpt-*"], carry_over: { max: 1 } },
    ...periods.map((period, i) => ({ entity: teams[i], ...terms(period) })),
  ] });
  await put("defaults/members", { subject: "member", budgets: [{ ...terms(pick(periods)), limit: dollars(20) }] });
  await put("defaults/users", { under: "search", subject: "end_user", budgets: [{ ...terms(pick(periods)), limit: 1 }] });
  const email = `${unique("m".repeat(40))}@acme.test`;
  await invite(account, email, pick(names), { role: "member", entity: teams[0]! });
  for (const [i, entity] of teams.entries()) {
    const expires_at = i === 0 ? new Date(Date.now() + 60_000).toISOString() : i === 1 ? "9000-01-01T00:00:00Z" : null;
    const key = (await ask(`${base}/keys`, "POST", { name: pick(names), entity, expires_at, budgets: [{ ...terms(periods[i]!), limit: pick([1, 1e18]) }] })) as { id: string; secret: string };
    const call = { account, entities: [key.id], model: pick(["gpt-4o", "m".repeat(120)]), member: email, subjects: { end_user: pick(names).slice(0, 60) } };
    await ingest({ id: `call-${i}`, ...call, usage: { usd: pick(spends), tokens: pick([1, 1e15]), requests: 1 } });
    await check({ key: key.secret, usage: { usd: pick(spends), tokens: 2, requests: 2 } });
    if (i === 2) await ask(`${base}/keys/${key.id}`, "DELETE");
    if (i === 3) await ask(`${base}/keys/${key.id}/disable`, "POST");
  }
  return account;
}
