// An account's policies, by name. A key's own rules are stored as a policy, but are never shown as one.
import { get } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export function usePolicies(enabled = true, options: { refetchInterval?: number } = {}) {
  const query = { limit: 1000 };
  const read = (account: string) => get("/v1/accounts/{account}/policies", { account }, query);
  return useAsk(["policies"], read, { ...options, enabled });
}

export const keyRulesPrefix = (key: string) => `rules-${key}`;

export const isKeyRules = (policy: string) => policy.startsWith(keyRulesPrefix("key_"));

export function usePolicyName() {
  const all = usePolicies(useMe().can("policy:read")).data?.items;
  return (id: string) => all?.find((p) => p.id === id)?.name || id;
}
