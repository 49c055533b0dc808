// What calls will meet after a change of a limit. The node's preview has no raises, and does not know a member's team.
import { isGeneral, remainingOf, type Limit } from "../../api/limits";
import { useAccount } from "../../api/queries";
import { date, fromNow } from "../../api/time";
import { budgetName, limitText, quantity } from "../../api/words";
import { WritePreview } from "../Preview";
import { Result } from "../Say";
import { Warning } from "../Warning";
import { WhatIf } from "../WhatIf";
import type { LimitChange, Limits } from "./useLimitChange";

type Props = { limit: Limit; limits: Limits; change: LimitChange };

/** The warnings of the node that this component words itself. */
const worded = ["other_limit_applies", "lifts_limit", "frees_callers"];

export function Outcome({ limit, limits, change }: Props) {
  const { zone } = useAccount();
  const { cadence, duration, isNew, meter, soft, targets } = change;
  const { capability } = limit;
  const amount = change.amount!;
  const lasts = duration === "always";
  const temporary = (limit.total ?? 0n) - (limit.base ?? 0n);
  const total = lasts && !isNew ? amount + temporary : amount;
  const remaining = meter ? BigInt(remainingOf({ ...meter, total })) : total;
  const staying = limits.own
    .filter((l) => isGeneral(l) && !l.soft && l.total !== undefined && l !== limit && !targets.includes(l))
    .map((l) => ({ ...l, name: `the budget “${budgetName(l)}”`, remaining: BigInt(remainingOf(l)) }));
  const [tighter] = [...staying, ...limits.others.map((o) => ({ ...o, name: `the limit of ${o.name}` }))]
    .filter((o) => o.capability === capability && (soft || o.remaining < remaining))
    .sort((a, b) => Number(a.remaining - b.remaining));

  const says: string[] = [];
  if (lasts) {
    says.push(`The limit becomes ${limitText({ ...limit, cadence, limit: amount })}.`);
    if (isNew && limit.total !== undefined) says.push(`It replaces ${limitText({ ...limit, limit: limit.total })}.`);
    if (isNew && temporary)
      says.push(
        "This ends any temporary changes to the old limit, and removes any amount carried over from earlier periods.",
      );
    if (limit.default) says.push("Later changes to the default no longer affect this limit.");
    if (total !== amount)
      says.push(`A temporary change still applies, so for now the limit is ${quantity(capability, total)}.`);
  } else {
    const ends = { today: "today", period: `until it resets ${fromNow(limit.resetsAt ?? "")}` };
    const when = duration === "date" ? `until ${date(change.until!, zone)} begins` : ends[duration];
    says.push(`The limit is ${quantity(capability, amount)} ${when}.`);
    says.push(
      temporary
        ? "Earlier temporary changes keep their end dates."
        : `After that, the limit returns to ${limitText({ ...limit, limit: limit.base })}.`,
    );
  }
  if (meter && isNew) says.push(`It counts the ${quantity(capability, meter.used)} used so far.`);
  else if (isNew && change.period !== "never")
    says.push(`Usage from earlier this ${change.period} counts toward the new limit.`);
  else if (isNew) says.push("Only calls from now on count toward the new limit.");
  if (soft) says.push("Calls over the limit are allowed, and raise an alert.");
  else if (meter && !tighter && remaining > 0n) says.push(`${quantity(capability, remaining)} can still be spent.`);

  const writes = change.steps.map((s) => s.write);
  const canReplay = lasts && !soft && !limit.subject && !limit.prepaid;
  const since = isNew ? undefined : limit.startedAt;
  const { entity, scope, models } = limit;
  return (
    <>
      <Result>{says.join(" ")}</Result>
      {canReplay && <WhatIf of={{ entity, capability, cadence, scope, models, limit: amount, since }} />}
      {!soft && remaining === 0n && <Warning>Usage has already reached this limit, so calls are refused.</Warning>}
      {tighter && (
        <Warning>
          Only <b>{quantity(capability, tighter.remaining)}</b> can be spent, because {tighter.name} also applies.
        </Warning>
      )}
      <WritePreview surprisesOnly write={lasts && writes[0]} without={meter ? [...worded, "stops_callers"] : worded} />
    </>
  );
}
