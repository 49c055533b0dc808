// Says that a limit which is about to be set is used up already.
import { Text } from "@mantine/core";
import { show } from "../api/amount";
import type { Schemas } from "../api/client";
import { useChain } from "../api/me";
import { useNames } from "../api/names";
import { sameMeasure } from "../api/stops";
import { periodOf } from "../api/time";
import { followsPeriod } from "./FollowsPeriod";

type Props = {
  entity: string; budgets: Schemas["Budget"][];
  /** A budget that the entity does not have yet counts its usage so far. */
  backfill?: boolean;
};

export function AlreadyUsed({ entity, budgets, backfill }: Props) {
  const exists = !!useNames([entity]).details(entity); // it may be half typed
  const self = useChain(exists ? entity : undefined).data?.items.at(-1);
  if (!self) return null;
  for (const b of budgets.filter((x) => x.enforcement !== "soft" && x.limit != null)) {
    const isThisMonth = backfill && periodOf(b.cadence) === "month" && !b.models?.length;
    const ofBilledMonth = periodOf(self.period?.cadence ?? "") === "month" ? self.usage : undefined;
    const soFar = followsPeriod(self, b.cadence) ? ofBilledMonth : self.this_month;
    const used = self.budgets.find((had) => sameMeasure(had, b) && !had.scope.length)?.used ?? (isThisMonth ? soFar?.[b.capability] : undefined);
    if (used && BigInt(used) >= BigInt(b.limit!)) {
      return <Text size="sm" role="status" className="warm"><b>This stops {self.name || self.id} at once:</b> it has already used {show(b.capability, used)}.</Text>;
    }
  }
  return null;
}
