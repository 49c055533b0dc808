import { typed } from "../api/amount";
import { get, type Schemas } from "../api/client";
import { useAccount, useAsk } from "../api/queries";
import { periodOf } from "../api/time";
import { flags, quote, Same } from "./Same";

/** A change of a budget, for a shell. Both ways replace the whole budget, so they repeat what stays. */
export function SameBudget({ id, change }: { id: string; change: Partial<Schemas["Assignment"]> }) {
  const { id: account } = useAccount();
  const { data } = useAsk(["assignment", id], (a) => get("/v1/accounts/{account}/assignments/{id}", { account: a, id }), { refetchInterval: false });
  if (!data) return null;
  const was = { ...data, id: undefined, created_at: undefined, updated_at: undefined, backfill: undefined, default: undefined };
  const b = { ...was, ...change };
  const cadence = (typeof b.cadence === "string" ? { every: b.cadence } : b.cadence) as { every: string; timezone?: string; anchor?: string };
  const rest = flags({
    every: periodOf(cadence), timezone: (cadence.timezone !== "UTC" || !!b.subject) && cadence.timezone, anchor: cadence.anchor, soft: b.enforcement === "soft", mode: b.mode !== "cap" && b.mode, scope: b.scope?.join(), models: b.models?.join(), subject: b.subject,
    "alert-thresholds": b.alert_thresholds?.join(), "carry-over": b.carry_over && typed(b.capability, b.carry_over.max), debt: b.carry_over?.debt, "guarantee-allocations": b.guarantee_allocations,
    "low-balance": !!b.low_balance && typed(b.capability, b.low_balance),
    replace: true,
  });
  return <Same cli={`budget set ${quote(account)} ${quote(b.entity)} ${quote(b.capability)} ${b.limit == null ? "unlimited" : typed(b.capability, b.limit)}${rest}`}
    call={{ method: "PUT", path: `/v1/accounts/${account}/assignments`, from: { assignments: [was] }, body: { assignments: [b] } }} />;
}
