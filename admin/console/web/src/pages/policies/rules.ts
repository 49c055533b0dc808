// Policies as people read them.
import { show } from "../../api/amount";
import { type Schemas } from "../../api/client";
import { count, limitText } from "../../api/words";
import { allowanceText } from "../../api/plans";

export type Policy = Schemas["Policy"];
export type Rate = Schemas["RateLimit"];

export const noBindings = { keys: [] as string[], entities: [] as string[] };
const isKey = (id: string) => id.startsWith("key_");
export const bindingOf = (...ids: string[]) => ({ keys: ids.filter(isKey), entities: ids.filter((id) => !isKey(id)) });

/** Whether a policy lifts a protection of every account. Setting or binding it needs rights for the whole account. */
export const optsOut = (p: Policy): boolean => !!p.allow_unpriced || !!p.share_objects || p.named_entities === "any";

const list = (name: string, items?: string[]) => (items?.length ? `${name}: ${items.join(", ")}` : "");

const sharers = { key: " per key", member: " per member", binding: " per binding" };

/** At least one unit. */
const tenthOf = (limit: number) => ((BigInt(limit) + 9n) / 10n) as unknown as number;

/** It names the peak of a period, if that is well above the rate. */
export function rateText(r: Rate): string {
  const burst = r.burst ?? r.limit;
  const peak = burst > tenthOf(r.limit) ? ` (up to ${show(r.capability, BigInt(r.limit) + BigInt(burst))} after a pause)` : "";
  return limitText({ ...r, cadence: r.every }) + peak + (r.per ? sharers[r.per] : "");
}

/** A policy, rule by rule. */
export const rules = (p: Policy): string[] => [
  p.allowance ? `Allowance: ${allowanceText(p.allowance)}` : "",
  list("Allowed models", p.models?.allow), list("Blocked models", p.models?.block), list("Except for", p.models_except),
  list("Allowed providers", p.providers?.allow), list("Blocked providers", p.providers?.block),
  p.forbid_premium_tiers ? "No premium service tiers" : "",
  list("Allowed tools", p.tools?.allow), list("Blocked tools", p.tools?.block),
  list("Allowed IPs", p.ips?.allow), list("Blocked IPs", p.ips?.block),
  list("Allowed members", p.members?.allow), list("Blocked members", p.members?.deny),
  list("Guardrails", p.guardrails ?? []),
  ...(p.rate_limits ?? []).map((r) => `Rate limit: ${rateText(r)}`),
  p.concurrent ? `Concurrency: ${p.concurrent}` : "",
  ...(p.budgets ?? []).map((b) => `${p.default ? "Account-wide budget" : "Budget"}: ${limitText(b)}`),
  p.strict ? "Strict limits" : "", p.holds ? "Reserves the maximum cost" : "", p.forbid_child_keys ? "No child keys" : "", p.confine_objects ? "Stored objects stay private" : "",
  ...(p.fallbacks ?? []).map((f) => `${f.from} falls back to ${f.to}`),
  p.wait_for_approval_ms ? `${p.wait_own_keys_only ? "Members’ refused" : "Refused"} calls wait ${Math.round(p.wait_for_approval_ms / 6_000) / 10} min for approval` : "",
  p.share_objects ? "Keys may use all of the account’s stored objects" : "",
  p.named_entities === "own" ? "Refuses calls that name other teams" : "",
  p.named_entities === "any" ? "Keys may charge any team that a call names" : "",
  p.max_key_days ? `New secrets expire after ${count(p.max_key_days, "day")}` : "",
  p.refuse_unpriced ? "Refuses models without a price" : "",
  p.allow_unpriced ? "Allows calls without a price" : "", p.refuse_unpriced_tools ? "Refuses hosted tools without a price" : "",
].filter(Boolean);
