import type { ReactNode } from "react";
import type { Query } from "../address";
import { nameOf, type Amount as Value } from "../api/amount";
import { hasCredits } from "../api/credits";
import { toolTag } from "../api/defaults";
import { providerTag } from "../api/providers";
import { useMainCapability, type Balance } from "../api/queries";
import { budgetName, kindOf } from "../api/words";
import { Amount } from "./Amount";
import { Bar, fullness, tone } from "./Bar";
import { Name } from "./Name";

/** Marks a budget that comes from a default. */
export const FromDefault = ({ of: b }: { of: { default?: string } }) => (b.default ? <em className="others" title="From a default budget">default</em> : null);

/** The name of a metric, where an amount alone does not tell it. */
function Unit({ of }: { of: string }) {
  const main = useMainCapability();
  return of === main || of === "usd" ? null : <> {nameOf(of).toLowerCase()}</>;
}

/** Usage that no limit measures, with its metric below it. */
export function UsageBelow({ capability, value }: { capability: string; value: Value }) {
  return <><Amount capability={capability} value={value} /><small className="unit-below"><Unit of={capability} /></small></>;
}

/** A budget's limit, below its usage where the limit has no column. */
function LimitBelow({ of: b }: { of: Pick<Balance, "capability" | "limit"> }) {
  return <small className="unit-below narrow-only">{b.limit != null && <>of <Amount short={b.capability !== "usd"} capability={b.capability} value={b.limit} /></>}<Unit of={b.capability} /></small>;
}

/** The cells of a row that say how full a budget is. Credits have no usage of a period, so the list shows `usage`. */
export function BudgetCells({ budget: b, others = 0, usage }: { budget: Balance; others?: number; usage?: ReactNode }) {
  const main = useMainCapability();
  const name = b.assignment ? budgetName(b) : ""; // a search has rows without a budget
  return (
    <>
      <span role="gridcell" className="with-tag mid-only">
        {b.assignment ? <Bar budget={b} /> : <span className="dim">No limit of its own</span>}
        {b.capability !== main && !hasCredits(b) && <em className="others wide-only">{nameOf(b.capability).toLowerCase()}</em>}
        <FromDefault of={b} />
      </span>
      {hasCredits(b)
        ? <span role="gridcell" className="right">{usage ?? <span className="dim narrow-only">Prepaid</span>}</span>
        : <span role="gridcell" className={`right ${tone(fullness(b))}`}><Amount capability={b.capability} value={b.used} /><LimitBelow of={b} /></span>}
      <span role="gridcell" className="right dim wide-only">{hasCredits(b) ? "Prepaid" : b.limit == null ? name && "Unlimited" : <Amount capability={b.capability} value={b.limit} />}</span>
      <span role="gridcell" className="wide-only dim" title={name}>{name}{others > 0 && <small> and {others} more</small>}</span>
    </>
  );
}

type Held = { entity: string; name?: string; subject?: string; default?: string };

/** The part of "end_user:u-17" after the subject's name. */
export const valueOf = (subject: string) => subject.slice(subject.indexOf(":") + 1);

/** Whose budget it is: an entity's, a member's or another subject's. */
export function Holder({ of: b }: { of: Held }) {
  if (b.subject) return b.subject.startsWith("member:") ? <Name id={valueOf(b.subject)} /> : <>{valueOf(b.subject)}</>;
  return b.name ? <>{b.name}</> : <Name id={b.entity} />;
}

/** The first cell of a row of the tree that is listed without the rows above it. */
export function HolderCell({ of: r }: { of: Held & { id: string; type: string } }) {
  const tag = r.subject?.split(":")[0];
  const kind = tag === providerTag ? "provider" : tag === toolTag ? "coding tool" : (tag?.replaceAll("_", " ") ?? kindOf(r));
  return <span className="tree-name"><b><Holder of={{ ...r, name: r.name || r.id }} /></b><small>{kind}</small></span>;
}

/** Where on the page Budgets a budget is changed. */
export const placeOf = (b: Held): Query => (b.subject ? { view: "defaults", default: b.default, under: b.entity, subject: b.subject } : { entity: b.entity });
