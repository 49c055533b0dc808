// What an entity can spend now, given every hard budget at and above it. The server works that out; see
// admin/internal/budgets/spendable.go.
import { Text } from "@mantine/core";
import { nameOf, show, showRemaining } from "../api/amount";
import type { Schemas } from "../api/client";
import { hasCredits } from "../api/credits";
import { useChain } from "../api/me";
import { useMainCapability, type Kin } from "../api/queries";
import { fromNow } from "../api/time";
import { noun } from "../api/words";
import { place } from "../place";
import { Amount } from "./Amount";

export type Spending = Schemas["MetricSpending"];

export const isSpent = (s: Partial<Spending>): boolean => !!s.stopped;

/** Whether a pool's rest stops only the pool's own calls, while the allocations below it go on. */
const isOwnRest = (s: Spending, entity: string): boolean =>
  !!s.limited_by?.unallocated && s.limited_by.entity === entity;

/** What an entity can spend of a metric; undefined if nothing limits it. */
export const spendingOf = (kin: Kin | undefined, capability: string): Spending | undefined =>
  kin?.stopped ? { capability, spendable: 0, stopped: true } : kin?.spending?.find((s) => s.capability === capability);

/** Whether something other than an entity's own budget decides what it can spend. */
export const isLimitedFromAbove = (s: Spending, entity: string): boolean =>
  s.spendable != null && s.limited_by?.entity !== entity;

/** Why no more can be spent, as the end of a sentence. */
export function whyNoMore(s: Partial<Spending>): string {
  const by = s.limited_by;
  if (!by) return "calls are stopped";
  if (isSpent(s) && Number(s.spendable) > 0) return `${by.name} has too little left for the latest call`;
  if (by.unallocated && isSpent(s)) return `nothing is set aside for it, and the rest of ${by.name} is used up`;
  if (by.unallocated) return `the rest of ${by.name} is set aside for others`;
  return isSpent(s) ? `the budget of ${by.name} is used up` : `that is all that ${by.name} has left`;
}

/** An amount with its unit, such as "50 credits" or "$2.00". */
function withUnit(s: Spending): string {
  const amount = showRemaining(s.capability, s.spendable ?? 0);
  return s.capability === "usd" ? amount : `${amount} ${noun(s.capability)}`;
}

/** The cell of the column "Can spend". */
export function SpendableCell({ of: s, entity }: { of: Spending | undefined; entity: string }) {
  const main = useMainCapability();
  if (s?.spendable == null) {
    return (
      <span role="gridcell" className="right dim">
        {place.root ? "No limit" : "Unlimited"}
      </span>
    );
  }
  const why = isLimitedFromAbove(s, entity) ? `, because ${whyNoMore(s)}` : "";
  return (
    <span role="gridcell" className={`right ${isSpent(s) ? "full" : ""}`} title={withUnit(s) + why}>
      <Amount remaining capability={s.capability} value={s.spendable} />
      {isSpent(s) && <small className="unit-below">{isOwnRest(s, entity) ? "own calls stopped" : "stopped"}</small>}
      {!isSpent(s) && s.capability !== main && s.capability !== "usd" && (
        <small className="unit-below">{nameOf(s.capability).toLowerCase()}</small>
      )}
    </span>
  );
}

function refusedOf(s: Spending, entity: string): string {
  const needsMore = Number(s.spendable) > 0 ? " if they need more" : "";
  return `${isOwnRest(s, entity) ? "Unless an amount is set aside, calls" : "Calls"} are refused${needsMore}.`;
}

/** Says what an entity can spend of each limited metric, and why if that is decided above it. */
export function SpendableList({ of: kin, spending = kin.spending ?? [] }: { of: Kin; spending?: Spending[] }) {
  return spending.map((s) => (
    <Text key={s.capability} size="sm" className={isSpent(s) ? "full" : undefined} role="status">
      <b>{withUnit(s)}</b> can be spent now
      {!!s.beyond_balance && `, including ${show(s.capability, s.beyond_balance)} of overage beyond the balance`}
      {isLimitedFromAbove(s, kin.id) && `, because ${whyNoMore(s)}`}.{isSpent(s) && ` ${refusedOf(s, kin.id)}`}
      {isSpent(s) && s.limited_by?.resets_at && ` The budget resets ${fromNow(s.limited_by.resets_at)}.`}
    </Text>
  ));
}

/** What the top of an embedded view can spend, unless its credit balance says the same. */
export function OwnSpendable() {
  const top = useChain(place.root).data?.items.at(-1);
  const isBalance = (s: Spending): boolean =>
    !!top?.budgets.some((b) => hasCredits(b) && b.assignment === s.limited_by?.assignment);
  function isStoppedWithCredits(s: Spending): boolean {
    const hasCreditsLeft = Number(s.spendable) > 0 || !!s.limited_by?.unallocated;
    return isSpent(s) && hasCreditsLeft;
  }
  const spending = top?.spending?.filter((s) => !isBalance(s) || !!s.beyond_balance || isStoppedWithCredits(s)) ?? [];
  if (!top || spending.length === 0) return null;
  return (
    <section className="pool" aria-label="Available to spend">
      <SpendableList of={top} spending={spending} />
    </section>
  );
}
