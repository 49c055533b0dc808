// The latest refused checks, those alike as one: whoever is refused tries again, and a list of tries hides the others.
import { show } from "./amount";
import { api, take, type Schemas } from "./client";
import { useAsk } from "./queries";
import { every } from "./time";

export type Refusal = Schemas["RefusedCheck"];
export type Refused = Refusal & { id: string; times: string[] };

const who = (r: Refusal) => r.key ?? r.entities.join(",");

export function group(items: Refusal[]): Refused[] {
  const all = new Map<string, Refused>();
  for (const r of items) {
    const id = [who(r), r.code, r.denied_by?.assignment ?? r.policy ?? ""].join(" ");
    const same = all.get(id);
    if (same) same.times.push(r.at);
    else all.set(id, { ...r, id, times: [r.at] }); // the newest comes first
  }
  return [...all.values()];
}

export const useRefusals = (filter: { entity?: string; key?: string; code?: string } = {}) => {
  const answer = useAsk(["refusals", filter], (account) => take(api.GET("/v1/accounts/{account}/refusals", { params: { path: { account }, query: { ...filter, limit: 1000 } } })));
  return { refused: answer.data && group(answer.data.items), error: answer.error };
};

/** Each code as a person says it. */
export const codes: Record<string, string> = {
  budget_exhausted: "Budget full", exceeds_limit: "Larger than the whole limit", rate_limited: "Too many at once", model_blocked: "Model not allowed", ip_blocked: "Address not allowed",
  member_blocked: "Person not allowed", key_unknown: "Key unknown", key_revoked: "Key revoked", key_expired: "Key expired", key_disabled: "Key disabled", account_frozen: "Account frozen", entity_archived: "Archived",
  model_unpriced: "Model has no price", no_provider: "No provider for the model", too_many_subjects: "Too many subjects",
};

/** Why, in half a sentence. */
export function reason(r: Refusal): string {
  const d = r.denied_by;
  const left = d ? BigInt(d.limit) - BigInt(d.used) - BigInt(d.reserved) : 0n;
  if (d) return `${d.entity} has ${show(d.capability, left > 0n ? left : 0n)} left of ${show(d.capability, d.limit)} ${every(d.cadence)}`;
  if (r.policy) return `policy ${r.policy}${r.bound_to ? ` of ${r.bound_to}` : ""}`;
  return r.detail ?? "";
}
