// The budgets of a person, a key, a team or a customer, and what the caller may do to the limit of each.
import { useActivity, type Activity } from "./activity";
import type { Schemas } from "./client";
import { credited, hasCredits, isVendors } from "./credits";
import { useChain, useMayBudget, useMe } from "./me";
import { useAccount, useMainCapability, type Balance, type Kin } from "./queries";
import { limitsAll } from "./stops";

/** An entity, a member, or both for a member's personal key. */
export type Holder = {
  name: string;
  entity?: string;
  member?: string;
  /** The metric that its limits are likeliest to be in, if that is not the account's main one. */
  metric?: string;
  /** These in place of the entity's own, such as an end user's. */
  budgets?: Balance[];
  /** The ids of the budgets to which the caller may add as a lead. */
  leadRaises?: string[];
};

/** A setter may do anything. A lead may give, up to an amount if that is known, or lower. */
type Rights = { sets?: boolean; gives?: boolean; upTo?: bigint; lowers?: boolean };

export type Limit = Pick<Balance, "entity" | "subject" | "capability" | "cadence" | "models" | "default" | "policy"> & {
  /** Empty for a budget that is still to be made. Until a member's first call, it begins with due_. */
  id: string;
  scope?: string[];
  /** Whose team limit it has. */
  team?: string;
  /** The lasting limit, and the limit in this period. Both are undefined if it is unlimited. */
  base?: bigint;
  total?: bigint;
  used: bigint;
  soft?: boolean;
  prepaid?: boolean;
  isPool?: boolean;
  startedAt?: string;
  resetsAt?: string | null;
  thresholds?: number[];
  may: Rights;
};

/** A hard limit on all calls, which applies whatever is changed. */
export type OtherLimit = { name: string; capability: string; remaining: bigint };

const big = (n?: number | null) => BigInt(n ?? 0);

function ofBalance(b: Balance & { alert_thresholds?: number[] }, may: Rights): Limit {
  const total = b.limit == null ? undefined : big(b.limit) - credited(b);
  return {
    ...b,
    id: b.assignment,
    total,
    base: total === undefined ? undefined : total - big(b.raised) - big(b.carried),
    used: big(b.used) + big(b.reserved) + big(b.in_doubt) - credited(b),
    soft: b.enforcement === "soft",
    prepaid: hasCredits(b),
    isPool: b.unallocated != null,
    startedAt: b.period_start,
    thresholds: b.alert_thresholds,
    resetsAt: b.resets_at,
    may: isVendors(b) ? {} : may,
  };
}

function ofMember({ budgets, limits }: Activity, sets: (entity: string) => boolean): Limit[] {
  return budgets.flatMap((a) => {
    const at = limits?.find((l) => l.budget.assignment === a.assignment);
    if (!at || hasCredits(a)) return [];
    const upTo = a.approval_limit ? big(a.approval_limit) : undefined;
    return {
      ...at.budget,
      ...at,
      id: a.assignment!,
      base: at.budget.limit == null ? undefined : big(at.budget.limit),
      total: a.limit == null ? undefined : big(a.limit) + big(at.moved),
      used: big(a.used) + big(a.reserved) + big(at.moved),
      soft: a.soft,
      resetsAt: a.resets_at,
      thresholds: at.budget.alert_thresholds,
      may: sets(at.entity) ? { sets: true } : { gives: a.may_give, upTo, lowers: a.may_lower },
    };
  });
}

/** The hard limits along a chain, and those that the activity of a member adds to them. */
function othersOf(chain: Kin[], activity: Activity | undefined, own: Limit[]): OtherLimit[] {
  const above = chain.flatMap((k) =>
    k.budgets.filter(limitsAll).map((b) => ({ ...b, name: k.name || k.id, remaining: b.available })),
  );
  const personal = activity?.budgets.filter((a) => !a.soft && !a.models?.length && a.remaining != null) ?? [];
  return [...above, ...personal]
    .filter((b) => !own.some((l) => l.id === b.assignment))
    .map(({ name, capability, remaining }) => ({ name, capability, remaining: big(remaining) }));
}

/** A limit on all calls. */
export const isGeneral = (l: Limit) => !l.models?.length && !l.scope?.length && !l.prepaid;

export const remainingOf = (l: Limit) => (l.total === undefined ? Infinity : Math.max(0, Number(l.total - l.used)));

/** A holder's limits, the likeliest to be meant first. If none is on all calls, one of them is still to be made. */
export function useLimits(of: Holder) {
  const me = useMe();
  const { id: account } = useAccount();
  const usual = useMainCapability();
  const main = of.metric ?? usual;
  const readsMember = of.entity ? me.holds("member:read") : me.can("assignment:read");
  const activity = useActivity(readsMember && me.can("ledger:read") ? of.member : undefined).data;
  const home = activity?.keys.find((k) => k.key.status === "active")?.key.entity ?? activity?.places[0]?.id;
  const chain = useChain(of.entity ?? home).data?.items ?? [];
  const setsHere = useMayBudget(of.entity, of.budgets?.[0]?.subject);
  const everywhere = me.holds("assignment:write");
  const places = me.places("assignment:write");
  // What is set at an admin's own place, or above it, is changed from above.
  const isBelowAdmin = (entity: string) => {
    const level = chain.findIndex((k) => k.id === entity);
    return chain.slice(0, Math.max(0, level)).some((k) => places.includes(k.id));
  };
  const setsAt = (entity: string) => everywhere || isBelowAdmin(entity);

  let own: Limit[] = [];
  let first: Pick<Limit, "entity" | "subject"> | undefined;
  if (of.entity) {
    const balances = of.budgets ?? chain.at(-1)?.budgets ?? [];
    own = balances.map((b) => ofBalance(b, { sets: setsHere, gives: of.leadRaises?.includes(b.assignment) }));
    if (setsHere && !of.budgets && chain.length) first = { entity: of.entity };
  } else if (activity) {
    own = ofMember(activity, setsAt);
    const entity = everywhere ? account : activity.places.map((p) => p.id).find(setsAt);
    if (entity) first = { entity, subject: `member:${activity.member.ledger_email ?? activity.member.email}` };
  }
  const isMain = (l: Limit) => isGeneral(l) && l.capability === main;
  if (first && !own.some(isMain)) {
    own.push({ ...first, id: "", capability: main, cadence: "month", used: 0n, may: { sets: true } });
  }
  const rank = (l: Limit) => [!!l.id && isMain(l), !!l.id && isGeneral(l), !l.id, true].indexOf(true);
  own.sort((a, b) => rank(a) - rank(b) || remainingOf(a) - remainingOf(b));
  return { own, others: othersOf(chain, activity, own), chain };
}

export function mayChange({ may, total, policy, prepaid }: Limit): boolean {
  const takesRaises = total !== undefined && !prepaid;
  if (may.sets) return !policy || takesRaises;
  return takesRaises && !!(may.gives || may.lowers);
}

export type Cadence = Schemas["Budget"]["cadence"];
