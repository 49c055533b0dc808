// The providers that the gateway calls, their health, and which of them serves a model.
import { api, take, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type Provider = Schemas["Provider"] & { own: boolean }; // of the account, not of all

/** Those of the account, and those of the cluster as far as the token reaches, in the order in which they are asked. */
export function useProviders() {
  const me = useMe();
  const own = useAsk(["providers"], (account) => take(api.GET("/v1/accounts/{account}/providers", { params: { path: { account } } })));
  const all = useAsk(["providers", "all"], () => take(api.GET("/v1/providers")), { enabled: me.operator });
  const known = own.data && (!me.operator || all.data);
  const items = known && [...own.data.items.map((p) => ({ ...p, own: true })), ...(all.data?.items ?? []).map((p) => ({ ...p, own: false }))]
    .sort((a, b) => Number(b.own) - Number(a.own) || Number(a.priority) - Number(b.priority));
  return { items, error: own.error ?? all.error, mayBeMore: !me.operator };
}

export type Health = Schemas["ProviderHealth"];

/** The last hour of each provider. An operator sees all accounts' requests to the cluster's providers, anybody else the account's. */
export function useHealth(): Health[] {
  const { operator } = useMe();
  const own = useAsk(["provider health"], (account) => take(api.GET("/v1/accounts/{account}/provider-health", { params: { path: { account } } })));
  const all = useAsk(["provider health", "all"], () => take(api.GET("/v1/provider-health")), { enabled: operator });
  return [...(own.data?.items ?? []).filter((h) => h.own || !operator), ...(all.data?.items ?? [])];
}

/** Whether a name fits a pattern such as gpt-*. */
function fits(pattern: string, model: string): boolean {
  const text = pattern.replace(/[.+^${}()|\\]/g, "\\$&").replace(/\*/g, ".*").replace(/\?/g, ".");
  try { return new RegExp(`^${text}$`, "s").test(model); } catch { return false; }
}

export type Answering = { provider: Provider; as: string };

/** Who answers for a model, as the gateway chooses: aliases first, then the names that a provider has. */
export const answering = (all: Provider[], model: string): Answering[] =>
  all.flatMap((provider) => {
    const real = provider.aliases?.[model];
    if (real !== undefined) return [{ provider, as: real }];
    return !provider.models?.length || provider.models.some((m) => fits(m, model)) ? [{ provider, as: model }] : [];
  });

/** The steps in which providers are tried. Those of equal priority share a step if any of them has a weight. */
export function routing(found: Answering[]): (Answering & { percent: number })[][] {
  const peers = (a: Answering) => found.filter(({ provider: p }) => p.own === a.provider.own && p.priority === a.provider.priority);
  const weight = (a: Answering) => Number(a.provider.weight) || 1;
  return found.flatMap((a) => {
    const step = peers(a).some((b) => b.provider.weight) ? peers(a) : [a];
    const total = step.reduce((sum, b) => sum + weight(b), 0);
    return step[0] === a ? [step.map((b) => ({ ...b, percent: Math.round((100 * weight(b)) / total) }))] : [];
  });
}
