// MCP servers and guardrails: their connection tests and their health.
import { api, get, post, take, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type MCPServer = Schemas["MCPServer"] & { own: boolean }; // of the account, not of all
export type Tool = Schemas["MCPTool"];

/** The account's servers, and the cluster's as far as the caller may list them. */
export function useMCPServers() {
  const me = useMe();
  const own = useAsk(["mcp servers"], (account) => get("/v1/accounts/{account}/mcp-servers", { account }), { enabled: me.holds("provider:read") });
  const shared = useAsk(["mcp servers", "all"], () => get("/v1/mcp-servers"), { enabled: me.operator });
  const items: MCPServer[] | undefined = own.data && [...own.data.items.map((s) => ({ ...s, own: true })), ...(shared.data?.items ?? []).map((s) => ({ ...s, own: false }))];
  return { items, error: own.error ?? shared.error };
}

/** Without an account it is a server of the whole cluster. Without settings the stored ones are tested. */
export const testMCPServer = (account: string | undefined, id: string, settings?: Schemas["MCPServer"]) => take(account
  ? api.POST("/v1/accounts/{account}/mcp-servers/{id}/test", { params: { path: { account, id } }, body: { mcp_server: settings } })
  : api.POST("/v1/mcp-servers/{id}/test", { params: { path: { id } }, body: { mcp_server: settings } }));

export const testGuardrail = (account: string, id: string, guardrail?: Schemas["Guardrail"]) =>
  post("/v1/accounts/{account}/guardrails/{id}/test", { account, id }, { guardrail });

/** The last hour of each server. An operator sees all accounts' requests to the cluster's servers, as for providers. */
export function useMCPHealth() {
  const me = useMe();
  const own = useAsk(["mcp health"], (account) => get("/v1/accounts/{account}/mcp-server-health", { account }), { enabled: me.holds("provider:read") });
  const all = useAsk(["mcp health", "all"], () => get("/v1/mcp-server-health"), { enabled: me.operator });
  return [...(own.data?.items ?? []).filter((h) => h.own || !me.operator), ...(all.data?.items ?? [])];
}

export function useGuardrailHealth() {
  const enabled = useMe().holds("content:read");
  return useAsk(["guardrail health"], (account) => get("/v1/accounts/{account}/guardrail-health", { account }), { enabled }).data?.items ?? [];
}

/** An operator also sees the sinks that providers files have for all accounts. */
export function useSinkHealth() {
  const me = useMe();
  const own = useAsk(["sink health"], (account) => get("/v1/accounts/{account}/sink-health", { account }), {
    enabled: me.holds("content:read"),
  });
  const shared = useAsk(["sink health", "all"], () => get("/v1/sink-health"), { enabled: me.operator });
  return [...(own.data?.items ?? []), ...(shared.data?.items ?? [])];
}
