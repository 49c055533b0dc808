// The hard dollar limits of a person, a team or a key, and the writes that change one.
import { useActivity, type Activity } from "./activity";
import { api, take, type Schemas } from "./client";
import { hasCredits } from "./credits";
import { useChain, useMe } from "./me";
import { useAccount, type Balance, type Kin } from "./queries";
import { limitsAll } from "./stops";

/** A member, or a team or a key. A member's own key has both. */
export type Holder = { name: string; entity?: string; member?: string };

/** A limit that can be changed. */
export type Limit = {
  /** Of the budget. Until a member's first call, it stands for one that a default will give. */
  id: string;
  entity: string; subject?: string; default?: string; cadence: Schemas["Budget"]["cadence"]; resetsAt: string | null;
  /** Whose team limit it has. */
  team?: string;
  /** The lasting limit, and the limit in this period, with raises. */
  base: bigint; total: bigint;
  used: bigint; thresholds?: number[];
};

/** A limit that applies whatever is changed. */
export type OtherLimit = { name: string; remaining: bigint; limit?: bigint; every?: string | { every: string; count?: number } };

export const hasBegun = (l: Limit) => !l.id.startsWith("due_");

const isMain = (a: Schemas["Allowance"]) => a.capability === "usd" && !a.soft && !a.models?.length && a.remaining != null;

const otherOf = (a: Schemas["Allowance"]): OtherLimit => ({ name: a.name, remaining: BigInt(a.remaining!), limit: a.limit == null ? undefined : BigInt(a.limit), every: a.every });

const mainBudgetsOf = (k: Kin) => k.budgets.filter((b) => b.capability === "usd" && limitsAll(b));

const otherOfBalance = (k: Kin, b: Balance): OtherLimit => ({ name: b.policy ? `the policy ${b.policy}` : k.name || k.id, remaining: BigInt(b.available!), limit: BigInt(b.limit!), every: b.cadence });

/** The activity has only those shared budgets that end first today. `above` has those that may do so after the change. */
function ofMember(activity: Activity, above: Kin[], mayChange: (entity: string) => boolean) {
  const isTheirs = (b: Balance) => activity.limits?.some((l) => l.budget.assignment === b.assignment);
  const own: Limit[] = [], others = above.flatMap((k) => mainBudgetsOf(k).filter((b) => !isTheirs(b)).map((b) => otherOfBalance(k, b)));
  const isAbove = (a: Schemas["Allowance"]) => a.of === "shared" && above.some((k) => k.budgets.some((b) => b.assignment === a.assignment));
  for (const a of activity.budgets.filter((x) => isMain(x) && !isAbove(x))) {
    const at = activity.limits?.find((l) => l.budget.assignment === a.assignment);
    if (!at || at.policy || hasCredits(a) || !mayChange(at.entity)) others.push(otherOf(a));
    else {
      const { default: from, cadence, limit, alert_thresholds: thresholds } = at.budget, moved = BigInt(at.moved ?? 0);
      own.push({ id: a.assignment!, entity: at.entity, team: at.team, subject: at.subject, default: from, cadence, thresholds, resetsAt: a.resets_at, base: BigInt(limit!), total: BigInt(a.limit!) + moved, used: BigInt(a.used ?? 0) + BigInt(a.reserved ?? 0) + moved });
    }
  }
  return { own, others };
}

function ofEntity(chain: Kin[], owner?: Activity) {
  const own: Limit[] = [], others = owner?.budgets.filter((a) => isMain(a) && a.of === "member").map(otherOf) ?? [];
  for (const k of chain) {
    for (const b of mainBudgetsOf(k)) {
      const total = BigInt(b.limit!), base = total - BigInt(b.raised ?? 0) - BigInt(b.carried ?? 0);
      if (k !== chain.at(-1) || b.policy || hasCredits(b)) others.push(otherOfBalance(k, b));
      else own.push({ id: b.assignment, entity: k.id, default: b.default, cadence: b.cadence, resetsAt: b.resets_at, base, total, used: BigInt(b.used) + BigInt(b.reserved) + BigInt(b.in_doubt) });
    }
  }
  return { own, others };
}

/** The limits of a holder, the tightest of its own first. `place` is where a first limit would be set. */
export function useLimits(of: Holder) {
  const me = useMe();
  const { id: account } = useAccount();
  const activity = useActivity(of.entity && !me.holds("member:read") ? undefined : of.member);
  const chain = useChain(of.entity ?? activity.data?.keys.find((k) => k.key.status === "active")?.key.entity ?? activity.data?.places[0]?.id);
  const everywhere = me.holds("assignment:write");
  // What is set at an admin's own place, or above it, is changed from above.
  const mayChange = (entity: string) => everywhere || (entity !== account && !me.places("assignment:write").includes(entity));
  const found = of.entity ? chain.data && ofEntity(chain.data.items, activity.data) : activity.data && ofMember(activity.data, chain.data?.items ?? [], mayChange);
  found?.own.sort((a, b) => Number(a.total - a.used) - Number(b.total - b.used));
  const member = of.entity ? undefined : activity.data;
  const entity = of.entity ?? (everywhere ? account : member?.places.map((p) => p.id).find(mayChange));
  return { found, error: of.entity ? chain.error : activity.error, place: entity ? { entity, subject: member && `member:${member.member.ledger_email ?? member.member.email}` } : undefined };
}

/** Raises or lowers a limit for a while. */
export async function raise(account: string, l: Limit, body: Schemas["Raise"]) {
  const post = (id: string) => take(api.POST("/v1/accounts/{account}/assignments/{id}/raises", { params: { path: { account, id } }, body }));
  if (hasBegun(l)) return post(l.id);
  // Only a budget that exists has raises. An exception makes it, and deleting that returns it to its default.
  const exception = { entity: l.entity, subject: l.subject, capability: "usd", cadence: l.cadence, limit: l.base as unknown as number, alert_thresholds: l.thresholds };
  const made = await take(api.PUT("/v1/accounts/{account}/assignments", { params: { path: { account } }, body: { assignments: [exception] } }));
  const id = made.assignments[0]!.id!;
  return post(id).finally(() => take(api.DELETE("/v1/accounts/{account}/assignments/{id}", { params: { path: { account, id } } })));
}
