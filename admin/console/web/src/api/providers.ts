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

const exactly = Infinity, byModelList = -1;

/** A provider's model for a name, and how closely it matches: `exactly`, the length of an alias pattern, or `byModelList`. */
function resolve(provider: Provider, name: string): (Answering & { closeness: number })[] {
  const aliases = Object.entries(provider.aliases ?? {});
  const exact = aliases.find(([alias]) => alias === name);
  if (exact) return [{ provider, as: exact[1], closeness: exactly }];
  if (provider.aliases_only) {
    return aliases.filter(([alias]) => alias.endsWith("*") && name.startsWith(alias.slice(0, -1))).sort(([a], [b]) => b.length - a.length).slice(0, 1)
      .map(([alias, real]) => ({ provider, as: real.replace("*", () => name.slice(alias.length - 1)), closeness: alias.length }));
  }
  if (provider.models?.includes(name)) return [{ provider, as: name, closeness: exactly }];
  return !provider.models?.length || provider.models.some((m) => fits(m, name)) ? [{ provider, as: name, closeness: byModelList }] : [];
}

/** The providers that serve a model, as the gateway chooses. A name that one with `aliases_only` claims reaches only the closest. */
export function answering(all: Provider[], model: string): Answering[] {
  const found = all.flatMap((provider) => resolve(provider, model));
  const scope = (own: boolean) => found.filter((f) => f.provider.own === own);
  const claimed = (own: boolean) => scope(own).some((f) => f.provider.aliases_only);
  return found.filter(({ provider: { own }, as, closeness }) =>
    as !== "" && (own || !claimed(true)) && (!claimed(own) || scope(own).every((f) => f.closeness <= closeness)));
}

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

export const clientAPIs = { chat: "Chat Completions", responses: "Responses", messages: "Messages" };
export type ClientAPI = keyof typeof clientAPIs;

/** How a provider takes a client's calls for a model, as the gateway decides; undefined if it takes none. */
export function takes({ provider: p, as }: Answering, client: ClientAPI): "native" | "translated" | undefined {
  const priced = p.price_as?.[as];
  const claude = `${as} ${priced ?? ""}`.toLowerCase().includes("claude");
  const openAI = client !== "messages" && (!p.apis?.length || p.apis.includes(client));
  const messages = client === "messages";
  const native: Record<string, boolean> = {
    demo: true, openai: openAI, anthropic: messages, gemini: client === "chat" && !p.translate, vertex: messages && claude,
    azure: p.translate ? (claude ? messages : openAI) : messages ? claude : openAI,
    bedrock: messages && (claude || (as.startsWith("arn:") && !priced)),
  };
  return native[p.kind] ? "native" : p.translate ? "translated" : undefined;
}
