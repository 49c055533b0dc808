// Whom a change would stop. Each function is a check for useCheckedSave, and says nothing if the caller may not look.
import { show } from "./amount";
import { api, get, post, type Schemas } from "./client";
import { readPages } from "./lists";
import { ownedName } from "./names";
import type { Balance } from "./queries";
import { fromNow, periodOf } from "./time";
import { budgetName, count } from "./words";

type Objection = { title: string; says: string };
type Measured = Pick<Schemas["Budget"], "capability" | "cadence" | "models">;

const named = 3; // of those who are stopped

/** "Ada, Bob, Cy and 4 others". */
export const someOf = (names: string[]) =>
  new Intl.ListFormat("en").format(names.length > named + 1 ? [...names.slice(0, named), `${names.length - named} others`] : names);

export const sameMeasure = (a: Measured, b: Measured) =>
  a.capability === b.capability && periodOf(a.cadence) === periodOf(b.cadence) && (a.models ?? []).toSorted().join() === (b.models ?? []).toSorted().join();

/** Whether a budget is a hard limit on every call below its entity. */
export const limitsAll = (b: Balance) => b.enforcement === "hard" && b.available != null && !b.models?.length && !b.scope.length && !b.subject;

export const untilReset = (b: Balance) => (b.resets_at ? `until it resets ${fromNow(b.resets_at)}` : "until it is raised");

const chainOf = async (account: string, id: string) => (await get("/v1/accounts/{account}/entities/{id}/chain", { account, id })).items;

/** Those who can spend under a default now, and have already used its new limit. */
export async function stoppedByDefault(account: string, was: Schemas["Default"], to: Schemas["Default"]): Promise<Objection | undefined> {
  const most = 1000;
  const query = { subtree: to.under, subjects: true, live_keys: true, sort_by: "utilization", order: "desc", limit: most } as const;
  const { items, next } = await get("/v1/accounts/{account}/tree", { account }, query);
  const hasTeamLimit = (row: (typeof items)[number]) => {
    const lasting = row.limit == null ? null : BigInt(row.limit) - BigInt(row.raised ?? 0) - BigInt(row.carried ?? 0);
    const hasIt = (b: Schemas["Budget"]) => sameMeasure(b, row) && String(b.limit) === String(lasting);
    return was.team_limits?.some(hasIt) && !was.budgets.some(hasIt);
  };
  const following = items.filter((row) => row.default === was.id && !hasTeamLimit(row));
  const stopped = following.filter((row) => !row.refusing && to.budgets.some((b) =>
    b.enforcement !== "soft" && b.limit != null && sameMeasure(b, row) && BigInt(row.used) >= BigInt(b.limit) + BigInt(row.raised ?? 0)));
  if (!stopped.length) return undefined;
  const who = (to.subject || to.type || "").replaceAll("_", " ");
  const n = new Set(stopped.map((row) => row.subject ?? row.entity)).size;
  return { title: `This stops ${next ? "at least " : ""}${count(n, who)} at once`, says: `Their usage has already reached the new limit. If you save, their calls are refused ${untilReset(stopped[0]!)}.` };
}

/** A move puts an entity under other budgets, of which one may be used up. */
export async function stoppedByMove(account: string, id: string, parent: string): Promise<Objection | undefined> {
  const [now, then] = await Promise.all([chainOf(account, id), chainOf(account, parent).catch(() => [])]); // the move says what is wrong with the parent
  for (const above of then.filter((k) => !now.some((was) => was.id === k.id))) {
    const full = above.budgets.find((b) => limitsAll(b) && b.refusing);
    if (full) return { title: "This stops its calls", says: `“${budgetName(full)}” of ${above.name || above.id} is used up, so the calls would be refused ${untilReset(full)}.` };
  }
}

type Proposal = { policy: Schemas["Policy"]; bindings?: Schemas["Bindings"] };

/** The calls of the last 30 days that a policy would refuse, beyond those that it refuses as it is. */
export async function stoppedByPolicy(account: string, id: string, to: Proposal, was?: Proposal): Promise<Objection | undefined> {
  const replay = async (p?: Proposal) => {
    const applies = p && p.policy.mode !== "observe" && (p.policy.default || p.bindings?.keys?.length || p.bindings?.entities?.length);
    if (!applies) return undefined;
    // A ledger that is too long to replay must not keep anybody from saving.
    return (await api.POST("/v1/accounts/{account}/simulations", { params: { path: { account } }, body: { policies: [{ id, policy: p.policy, bindings: p.bindings ?? {} }] } })).data;
  };
  const after = await replay(to);
  if (!after?.refused) return undefined;
  const before = await replay(was);
  const refusedOf = (entity: string, of = after) => of.items.filter((i) => i.entity === entity).reduce((n, i) => n + i.refused, 0);
  const ids = [...new Set(after.items.map((i) => i.entity))].filter((entity) => refusedOf(entity) > (before ? refusedOf(entity, before) : 0));
  if (!ids.length) return undefined;
  const names = await post("/v1/accounts/{account}/names", { account }, { ids: ids.slice(0, named + 1) });
  return {
    title: `This stops calls of ${someOf(ids.map((entity) => ownedName(names.items.find((n) => n.id === entity) ?? { name: entity })))}`,
    says: `It would have refused ${after.refused.toLocaleString("en")} of the last 30 days’ ${count(after.calls, "call")}. To try the policy without refusing calls, set the policy’s mode to “Only record”.`,
  };
}

/** The budgets that are allocated from a pool itself, and not from one of its allocations. Undefined: too many to read. */
async function allocationsOf(account: string, pool: Balance) {
  const budgets = await readPages((after) =>
    get("/v1/accounts/{account}/assignments", { account }, { capability: pool.capability, limit: 1000, after }),
  );
  if (budgets.next) return undefined;
  const query = { subtree: pool.entity, capabilities: [pool.capability], limit: 1000 };
  const below = await readPages((after) => get("/v1/accounts/{account}/tree", { account }, { ...query, after }));
  if (below.next) return undefined;
  const allocated = new Set(budgets.items.filter((a) => a.mode === "allocated").map((a) => a.id));
  const rows = below.items.filter((row) => row.entity !== pool.entity && allocated.has(row.assignment) && sameMeasure(row, pool));
  const top = Math.min(...rows.map((row) => row.depth));
  const isDirect = async (row: Schemas["TreeRow"]) => {
    if (row.depth === top) return true;
    if (rows.some((other) => other.id === row.parent)) return false;
    return !(await chainOf(account, row.entity)).slice(0, -1).some((above) => rows.some((other) => other.id === above.id));
  };
  const direct = await Promise.all(rows.map(isDirect));
  return rows.filter((_, i) => direct[i]);
}

/** Under a guarantee, calls without an allocation get what the pool has left, less what the allocations have left. */
export async function stoppedByGuarantee(account: string, pool: Balance): Promise<Objection | undefined> {
  const allocations = await allocationsOf(account, pool);
  if (!allocations) {
    return {
      title: "This may stop calls for which nothing is set aside",
      says: "Bursar cannot check whether this change would stop any calls, because the account has too many budgets. If you continue, other calls can use only the part of this budget that is not set aside. When that part runs out, they are refused.",
    };
  }
  const [left, promised] = [BigInt(pool.available ?? 0), allocations.reduce((sum, a) => sum + BigInt(a.available ?? 0), 0n)];
  if (left > promised || left === 0n) return undefined;
  const below = await get("/v1/accounts/{account}/entities/{id}/children", { account, id: pool.entity }, { limit: 250 });
  const others = below.items.filter((k) => k.this_month[pool.capability] && !allocations.some((a) => a.id === k.id || a.parent === k.id)).map((k) => k.name || k.id);
  const short = promised > left ? ` The budgets that are set aside have ${show(pool.capability, promised)} remaining, but together they can spend only the ${show(pool.capability, left)} that this budget has left.` : "";
  return {
    title: `This stops ${others.length ? someOf(others) : "everybody else"} at once`,
    says: `Other calls have already used all of the ${show(pool.capability, pool.unallocated ?? 0)} that are not set aside, so they are refused ${untilReset(pool)}.${short}`,
  };
}
