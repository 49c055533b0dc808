// The latest refused checks, those alike as one: whoever is refused tries again, and a list of tries hides the others.
import { show } from "./amount";
import { get, type Schemas } from "./client";
import { useNames } from "./names";
import { isKeyRules, usePolicyName } from "./policies";
import { useAsk } from "./queries";
import { limitText } from "./words";

export type Refusal = Schemas["RefusedCheck"];
/** `count` is "3", or "10+" if the list of refusals was cut short. */
export type Refused = Refusal & { id: string; times: string[]; count: string };

/** Who made a refused call: its key, or the entities that it named. */
export const whoWas = (r: Refusal) => (r.key ? [r.key] : r.entities);

// A refused token may have neither a key nor an entity.
const who = (r: Refusal) => r.key ?? (r.entities.join(",") || r.detail);

/** `most` is how many refusals the node lists, and `perCaller` how many of one caller. */
export function group(items: Refusal[], most: number, perCaller = most): Refused[] {
  const all = new Map<string, Omit<Refused, "count">>();
  const listed = new Map<string | null, number>();
  for (const r of items) {
    listed.set(who(r), (listed.get(who(r)) ?? 0) + 1);
    const id = r.group ?? r.at;
    const same = all.get(id);
    if (same) same.times.push(r.at);
    else all.set(id, { ...r, id, times: [r.at] }); // the newest comes first
  }
  const isWhole = (r: Refusal) => items.length < most && listed.get(who(r))! < perCaller;
  return [...all.values()].map((r) => ({ ...r, count: `${r.times.length}${isWhole(r) ? "" : "+"}` }));
}

const bounds = { limit: 1000, per_caller: 50 };

type RefusalFilter = { entity?: string; key?: string; code?: string; request_id?: string; unsolved?: boolean };

export const useRefusals = (filter: RefusalFilter = {}, enabled = true) => {
  const answer = useAsk(["refusals", filter], (account) => get("/v1/accounts/{account}/refusals", { account }, { ...filter, ...bounds }), { enabled });
  return { refused: answer.data && group(answer.data.items, bounds.limit, bounds.per_caller), error: answer.error };
};

/** "3×", or "10+". */
export const timesOf = ({ count }: Refused) => (count.endsWith("+") ? count : `${count}×`);

/** Each code as a person says it. */
export const codes: Record<string, string> = {
  budget_exhausted: "Budget exceeded", exceeds_limit: "Larger than the limit", rate_limited: "Rate limited", model_blocked: "Model not allowed", tool_blocked: "Tool not allowed", ip_blocked: "IP not allowed",
  member_blocked: "Member not allowed", entity_blocked: "Named team not allowed", key_unknown: "Key unknown", key_revoked: "Key revoked", key_expired: "Key expired", key_disabled: "Key disabled", account_frozen: "Account frozen", entity_archived: "Archived",
  tier_blocked: "Service tier not allowed",
  entity_unknown: "Unknown team or customer",
  lease_unreachable: "A node is down",
  model_unpriced: "Model has no price", no_provider: "No provider for the model", provider_blocked: "Provider not allowed", provider_failed: "Provider failed", too_many_subjects: "Too many tags",
  guardrail_blocked: "Blocked by a guardrail", guardrail_unavailable: "Guardrail unavailable", guardrail_unsupported: "Cannot be scanned", invalid_request: "Invalid request",
};

/** Whose budget has refused. */
const holderOf = (d: Refusal["denied_by"]) => d?.subject?.replace(/^member:/, "") ?? d?.entity;

/** Says why each of some calls was refused, in half a sentence. */
export function useReason(all: Refusal[]) {
  const hasName = (d: Refusal["denied_by"]) => !d?.subject || d.subject.startsWith("member:");
  const { name } = useNames(all.flatMap((r) => [hasName(r.denied_by) ? holderOf(r.denied_by) : undefined, r.bound_to]));
  const nameOfPolicy = usePolicyName();
  return (r: Refusal): string => {
    const d = r.denied_by;
    const left = d ? BigInt(d.limit) - BigInt(d.used) - BigInt(d.reserved) : 0n;
    if (r.provider) return `${r.provider}: ${r.detail}`;
    if (r.code === "lease_unreachable") return "The rest of the budget is leased to a node that is down";
    if (d?.credit_remaining != null) return `${name(holderOf(d))} has too few credits: ${show(d.capability, left > 0n ? left : 0n)} left`;
    if (d) return `${name(holderOf(d))} has ${show(d.capability, left > 0n ? left : 0n)} left of ${limitText(d)}${d.unallocated ? ", apart from what is set aside" : ""}`;
    if (r.policy && isKeyRules(r.policy)) return "The key’s own rules";
    if (r.policy) return `Policy ${nameOfPolicy(r.policy)}${r.bound_to ? ` on ${name(r.bound_to)}` : ""}`;
    return (r.detail && r.message) ?? "";
  };
}
