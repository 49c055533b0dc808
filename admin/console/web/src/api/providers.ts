// The providers that the gateway calls, their health, and which of them serves a model.
import { api, get, take, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type Provider = Schemas["Provider"] & { own: boolean }; // of the account, not of all

/** The tag whose values have the providers' budgets. */
export const providerTag = "bursar_provider";

/** Those of the account, and those of the cluster as far as the token reaches, in the order in which they are asked. */
export function useProviders() {
  const me = useMe();
  const own = useAsk(["providers"], (account) => get("/v1/accounts/{account}/providers", { account }));
  const all = useAsk(["providers", "all"], () => get("/v1/providers"), { enabled: me.operator });
  const known = own.data && (!me.operator || all.data);
  const items = known && [...own.data.items.map((p) => ({ ...p, own: true })), ...(all.data?.items ?? []).map((p) => ({ ...p, own: false }))]
    .sort((a, b) => Number(b.own) - Number(a.own) || Number(a.priority) - Number(b.priority));
  return { items, error: own.error ?? all.error, mayBeMore: !me.operator };
}

export type Health = Schemas["ProviderHealth"];

/** The last hour of each provider. An operator sees all accounts' requests to the cluster's providers, anybody else the account's. */
export function useHealth(enabled = true): Health[] {
  const { operator } = useMe();
  const own = useAsk(["provider health"], (account) => get("/v1/accounts/{account}/provider-health", { account }), { enabled });
  const all = useAsk(["provider health", "all"], () => get("/v1/provider-health"), { enabled: enabled && operator });
  const ofAccount = own.data?.items ?? [];
  const ofAll = all.data?.items ?? [];
  const isShared = (h: Health) => ofAll.some((shared) => !h.own && shared.provider === h.provider);
  // Only the account's answer says that its budget at a provider is used up.
  const withStop = (h: Health): Health => {
    const stop = ofAccount.find((a) => !a.own && a.provider === h.provider)?.stop;
    return stop ? { ...h, status: "stopped", stop } : h;
  };
  return [...ofAccount.filter((h) => !isShared(h)), ...ofAll.map(withStop)];
}

export type Answering = { provider: Provider; as: string; source?: Schemas["ModelRoute"]["source"] };

/** `unlisted`: also the node's built-in demo and the providers of its file. `without`: as if that one were deleted. */
type RouteOptions = { unlisted?: boolean; without?: Provider };

/** The providers that a model's requests may reach, in order. A node decides that by the gateway's own rules. */
export async function askRoutes(account: string, all: Provider[], model: string, { unlisted, without }: RouteOptions = {}): Promise<Answering[]> {
  const params = { path: { account }, query: { model, without: without?.id, without_own: without?.own } };
  const { items } = await take(api.GET("/v1/accounts/{account}/model-routes", { params }));
  return items.flatMap(({ provider: id, own, model: as, source }): Answering[] => {
    const listed = all.find((p) => p.id === id && p.own === own && (!source || p.from_environment));
    if (listed) return [{ provider: listed, as }];
    if (!unlisted || !source) return [];
    const provider: Provider = { id, own, kind: source === "demo" ? "demo" : "openai" }; // the node does not tell a file's kinds
    return [{ provider, as, source }];
  });
}

export function nameOfRoute({ provider, source }: Answering) {
  if (source === "demo") return "the built-in demo";
  return source ? `${provider.id} (from the node’s ${source})` : provider.id!;
}

/** The routes of each of some models. `data` is undefined until they are known. */
export function useRoutes(all: Provider[] | undefined, models: string[], options: RouteOptions = {}) {
  const revisions = all?.map((p) => [p.id, p.updated_at]);
  const ask = (account: string) => Promise.all(models.map((model) => askRoutes(account, all ?? [], model, options)));
  return useAsk(["model routes", models, revisions, options], ask, {
    enabled: !!all,
    refetchInterval: false,
    placeholderData: undefined,
  });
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
  const gpt = /^([a-z-]+\.)?openai\.gpt-(?!oss)/.test(as);
  const forwardsGPT = gpt && p.gpt_api !== "converse";
  const onlyChatAtMantle = !gpt && !p.apis?.length && !/^(xai\.|google\.gemma-4|openai\.gpt-oss-\d)/.test(as);
  const isUnknownARN = as.startsWith("arn:") && !priced;
  const native: Record<string, boolean> = {
    demo: true, openai: openAI, anthropic: messages, gemini: client === "chat" && !p.translate, vertex: messages && claude,
    azure: p.translate ? (claude ? messages : openAI) : messages ? claude : openAI,
    bedrock: messages ? claude || isUnknownARN : forwardsGPT,
    bedrock_mantle: claude ? messages : openAI && !(client === "responses" && onlyChatAtMantle),
  };
  return native[p.kind] ? "native" : p.translate ? "translated" : undefined;
}
