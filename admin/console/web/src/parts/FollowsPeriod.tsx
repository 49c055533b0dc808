// Says that a new budget resets with its customer's billing period. The node decides that, by the same rule.
import type { Schemas } from "../api/client";
import { useChain } from "../api/me";
import { useNames } from "../api/names";
import { periodText } from "../api/plans";
import { useAccount, type Kin } from "../api/queries";
import { periodOf, periodParts } from "../api/time";
import { place } from "../place";
import { Name } from "./Name";
import { Note } from "./Say";

type Cadence = Schemas["Budget"]["cadence"];

/** Whether a new budget at or below an entity follows its billing period. */
export function followsPeriod({ period }: Kin, cadence: Cadence): boolean {
  const hasAnchor = typeof cadence === "object" && !!cadence.anchor;
  if (!period?.cadence || hasAnchor) return false;
  const isAsLong = periodOf(cadence) === periodOf(period.cadence);
  if (period.of_plan) return isAsLong || periodParts(periodOf(cadence)).every === "month";
  return isAsLong && !!place.root;
}

export function FollowsPeriod({ entity, budgets }: { entity: string; budgets: { cadence: Cadence }[] }) {
  const { zone } = useAccount();
  const exists = !!useNames([entity]).details(entity); // it may be half typed
  const self = useChain(exists ? entity : undefined).data?.items.at(-1);
  if (!self?.period || !budgets.some((b) => followsPeriod(self, b.cadence))) return null;
  return (
    <Note>
      This budget resets on the billing day of <Name id={self.period.customer} />, whose period is{" "}
      {periodText(self.period, zone)}.
    </Note>
  );
}
