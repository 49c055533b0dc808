// The writes that change a limit: for a while by a raise, and for good by a changed, a new or a replaced budget.
import { typed } from "../../api/amount";
import { api, take, type Schemas } from "../../api/client";
import { put, send, type Write } from "../../api/edit";
import type { Cadence, Limit } from "../../api/limits";
import { usualThresholds } from "../../api/thresholds";
import { periodOf } from "../../api/time";
import { flags, quote } from "../Same";

export type LimitStep = { cli: string; write: Write };
type Terms = { limit: bigint | null; soft?: boolean; mode?: "cap" | "allocated" };

const pathOf = (account: string, l: Limit) => `/v1/accounts/${account}/assignments/${l.id}`;

/** A budget with some terms. Without `fresh`, its other settings stay. */
export function setStep(
  account: string,
  l: Limit,
  { limit, soft, mode }: Terms,
  fresh?: Partial<Schemas["Assignment"]>,
): LimitStep {
  const { entity, subject, capability, cadence, models, scope } = l;
  const enforcement = soft ? "soft" : "hard";
  const kept = { entity, subject, capability, cadence, models, scope, alert_thresholds: l.thresholds };
  const write = put(["accounts", account, "assignments"], {
    assignments: [{ ...kept, limit, enforcement, mode, ...fresh }],
  });
  const options = flags({
    every: periodOf(cadence),
    timezone: typeof cadence === "object" && cadence.timezone,
    subject,
    models: models?.join(),
    scope: scope?.join(),
    [enforcement]: true,
    mode,
    "alert-thresholds": fresh?.alert_thresholds?.join(),
  });
  const amount = limit === null ? "unlimited" : typed(capability, limit);
  return {
    cli: `budget set ${[account, entity, capability].map(quote).join(" ")} ${amount}${options}`,
    write: fresh ? write : { ...write, only: ["limit", "enforcement", ...(mode ? ["mode"] : [])] },
  };
}

/** A new budget that is like another, but for its period. */
export function createStep(account: string, like: Limit, cadence: Cadence, terms: Terms): LimitStep {
  const thresholds = like.id ? like.thresholds : usualThresholds;
  const fresh = { alert_thresholds: thresholds };
  return setStep(account, { ...like, cadence }, terms, fresh);
}

/** A default would give a deleted budget again, so such a budget becomes an exception without a limit. */
export function endStep(account: string, l: Limit, hasDefault: boolean): LimitStep {
  if (hasDefault) return setStep(account, l, { limit: null, soft: l.soft });
  return {
    cli: `budget delete ${quote(account)} ${quote(l.id)}`,
    write: { method: "DELETE", path: pathOf(account, l) },
  };
}

type Raise = { amount: bigint; until?: string; reason?: string };

export function raiseStep(account: string, l: Limit, body: Raise): LimitStep {
  const { amount, until, reason } = body;
  const size = typed(l.capability, amount < 0n ? -amount : amount);
  const budget = l.id.startsWith("due_") ? (l.subject?.replace(/^member:/, "") ?? l.entity) : l.id;
  return {
    cli: `raise create ${quote(account)} ${quote(budget)} ${size}${flags({ tighten: amount < 0n, until, reason })}`,
    write: { method: "POST", path: `${pathOf(account, l)}/raises`, body },
  };
}

/**
 * Only a budget that exists has raises. The node makes a due one for a lead. For others an exception makes it, and
 * deleting that returns the budget to its default.
 */
export async function raise(account: string, l: Limit, body: Raise) {
  if (!l.id.startsWith("due_") || !l.may.sets) return send(raiseStep(account, l, body).write);
  const exception = setStep(account, l, { limit: l.base!, soft: l.soft }, {}).write.body as Schemas["Assignments"];
  const params = { path: { account } };
  const { assignments } = await take(api.PUT("/v1/accounts/{account}/assignments", { params, body: exception }));
  const made = { ...l, id: assignments[0]!.id! };
  return send(raiseStep(account, made, body).write).finally(() => send(endStep(account, made, false).write));
}
