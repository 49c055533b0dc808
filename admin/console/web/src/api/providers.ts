// The AI companies that the gateway calls, and which of them answers for a model.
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
