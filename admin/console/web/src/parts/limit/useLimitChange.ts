// What is typed into "Change limit", and the writes that it means.
import { parseAmount, roundUp, show, typed } from "../../api/amount";
import { get } from "../../api/client";
import { useHasDefault, useInheritedDefaults } from "../../api/defaults";
import { send } from "../../api/edit";
import type { Cadence, Limit, useLimits } from "../../api/limits";
import { useMe } from "../../api/me";
import { useAccount, useAsk } from "../../api/queries";
import { sameMeasure } from "../../api/stops";
import { bucketAt, periodOf, startOfTyped } from "../../api/time";
import { periods } from "../../api/words";
import { place } from "../../place";
import { allocatable, useBudgetAbove, usePools } from "../Pool";
import { usePerChoice } from "../usePerChoice";
import { createStep, endStep, raise, raiseStep, setStep } from "./steps";

export type Limits = ReturnType<typeof useLimits>;
type Duration = "today" | "period" | "date" | "always";
type Draft = {
  text?: string;
  period?: string;
  soft?: boolean;
  setAside?: boolean;
  duration?: Duration;
  day: string;
  reason: string;
};

/** For how long the caller may change a limit. */
function durationsOf({ may, total, prepaid, policy, cadence, resetsAt }: Limit): Duration[] {
  const all: Duration[] = [];
  if (total !== undefined && !prepaid) {
    const isDaily = periodOf(cadence) === "day";
    if (isDaily || may.sets || !resetsAt) all.push("today");
    if (resetsAt && !isDaily) all.push("period");
    if (may.sets || may.lowers || !resetsAt) all.push("date");
  }
  return may.sets && !policy ? [...all, "always"] : all;
}

/** Why a lead may not move a limit by an amount. */
function beyondLead({ may, capability, resetsAt }: Limit, by: bigint, duration: Duration): string | undefined {
  if (may.sets || by === 0n) return undefined;
  if (by < 0n) return may.lowers ? undefined : "You can only raise this limit";
  if (!may.gives)
    return "You can only lower this limit. To raise it, ask for more, or have an owner let leads approve requests";
  if (may.upTo !== undefined && by > may.upTo) return `You can add up to ${show(capability, may.upTo)}`;
  return duration === "date" && resetsAt ? "You can raise this limit only until the budget resets" : undefined;
}

export function useLimitChange(limit: Limit, { own, chain }: Limits, needs?: bigint) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const [draft, setDraft] = usePerChoice<Draft>(limit.id, { day: "", reason: "" });
  const durations = durationsOf(limit);
  const duration = draft.duration ?? (durations.includes("always") ? "always" : durations[0]!);
  const lasts = duration === "always";
  const present = (l: Limit) => (lasts ? l.base : l.total);
  const now = present(limit);
  const proposed = needs && now ? roundUp(limit.capability, needs > (now * 5n) / 4n ? needs : (now * 5n) / 4n) : now;
  const text = draft.text ?? (proposed === undefined ? "" : typed(limit.capability, proposed));
  const amount = parseAmount(limit.capability, text);
  const soft = (lasts ? draft.soft : undefined) ?? !!limit.soft;
  const period = (lasts ? draft.period : undefined) ?? periodOf(limit.cadence);

  const path = { account, id: limit.id };
  const stored = useAsk(["assignment", limit.id], () => get("/v1/accounts/{account}/assignments/{id}", path), {
    enabled: !!limit.may.sets && limit.id.startsWith("asg_"),
    refetchInterval: false,
    placeholderData: undefined,
  });
  const defaults = useInheritedDefaults(me.can("assignment:read"));
  const { hasDefault } = useHasDefault(chain);
  const canBeAllocation = !limit.subject && !limit.prepaid && !limit.scope?.length;
  const entity = canBeAllocation ? limit.entity : undefined;
  const above = useBudgetAbove(entity, limit.capability, period, limit.models);
  const wasSetAside = stored.data?.mode === "allocated";
  const setAside = (lasts && above ? draft.setAside : undefined) ?? wasSetAside;
  const pool = usePools(entity).pools.find((p) => setAside && p.assignment === above?.assignment);
  const chosenMode = setAside ? "allocated" : "cap";
  const mode = setAside === wasSetAside ? undefined : chosenMode;

  /** The holder's budgets that count what this one does, in some period. A person may have one at several levels. */
  const counting = (cadence: string) =>
    own.filter(
      (l) =>
        l.id &&
        sameMeasure(l, { ...limit, cadence: cadence as Cadence }) &&
        String(l.scope ?? "") === String(limit.scope ?? ""),
    );
  const alike = counting(periodOf(limit.cadence)).filter((l) => l === limit || (l.may.sets && !l.policy));
  const isNew = !limit.id || period !== periodOf(limit.cadence);
  const meter = isNew ? counting(period)[0] : limit; // the budget whose usage goes on
  const isFree = (p: string) => p === periodOf(limit.cadence) || counting(p).every((l) => l.total === undefined);
  const isTied = limit.prepaid || limit.isPool || wasSetAside;
  const usual = isTied ? [] : Object.keys(periods).filter((p) => p !== "minute" && isFree(p));
  const inZone = (period === "never" ? period : { every: period, timezone: zone }) as Cadence;
  const cadence = isNew ? inZone : limit.cadence;

  const endOfDay = period === "day" ? undefined : bucketAt(new Date(), "day", zone)[1].toISOString();
  const until = { today: endOfDay, date: startOfTyped(draft.day, zone) ?? undefined }[duration as string];
  const raiseOf = (l: Limit) => ({ amount: amount! - l.total!, until, reason: draft.reason || undefined });

  /** Whether a budget has to change. Any of the alike that stayed lower, or kept refusing, would undo the change. */
  function differs(l: Limit): boolean {
    const was = present(l);
    if (amount === undefined) return false;
    if (l === limit) return was !== amount || soft !== !!l.soft || !!mode;
    return was !== undefined && !l.soft && (was < amount || soft);
  }
  const targets = isNew ? alike : alike.filter(differs);

  function steps() {
    if (amount === undefined) return [];
    const terms = { limit: amount, soft, mode } as const;
    if (!lasts) return targets.map((l) => raiseStep(account, l, raiseOf(l)));
    if (!isNew) return targets.map((l) => setStep(account, l, terms));
    const like = { ...(alike.find((l) => l.entity === account) ?? limit) };
    like.thresholds ??= stored.data?.alert_thresholds;
    // The new budget comes first, so that calls are never without a limit.
    const first = meter ? setStep(account, meter, terms) : createStep(account, like, cadence, terms);
    return [first, ...targets.map((l) => endStep(account, l, !!l.default || hasDefault(l)))];
  }

  async function save() {
    if (lasts) for (const { write } of steps()) await send(write);
    else for (const l of targets) await raise(account, l, raiseOf(l));
  }

  const hasOfPool = wasSetAside && !isNew ? (now ?? 0n) : 0n;
  const most = pool && allocatable(pool) + hasOfPool;
  const isOverPool = most !== undefined && amount !== undefined && amount > most;
  const unreadable = text !== "" && amount === undefined ? "Enter a number, such as 250." : undefined;
  const fault = unreadable ?? beyondLead(limit, (amount ?? now ?? 0n) - (now ?? 0n), duration);
  const lacksDate = duration === "date" && !until;
  // A view cannot lift its vendor's default.
  const isCustomers = defaults.data?.items.some((d) => d.id === limit.default && d.customer_managed);
  const mayExempt = limit.may.sets && !!limit.default && !limit.prepaid && (!place.root || isCustomers);
  const isLoading = stored.isLoading || defaults.isLoading;
  return {
    ...draft,
    ...{ text, amount, soft, period, cadence, duration, until, fault, pool, most, isNew, meter, targets },
    setAside,
    above: lasts && limit.may.sets ? above : undefined,
    durations: isNew ? durations.slice(-1) : durations,
    set: (to: Partial<Draft>) => setDraft({ ...draft, ...to }),
    periods: [...new Set([periodOf(limit.cadence), ...usual].sort((a, b) => usual.indexOf(a) - usual.indexOf(b)))],
    steps: fault || isOverPool || lacksDate || isLoading ? [] : steps(),
    save,
    exempt: mayExempt ? () => send(endStep(account, limit, true).write) : undefined,
  };
}

export type LimitChange = ReturnType<typeof useLimitChange>;
