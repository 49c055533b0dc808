// The problems that are not solved yet. The server decides which those are.
import { get } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";
import { useRefusals } from "./refusals";
import type { Span } from "./time";

const unsolved = { unsolved: true };
const slowMS = 10_000;

/** The items of one list, or none while they are unknown. */
function useItems<Item>(
  name: string,
  enabled: boolean,
  list: (account: string) => Promise<{ items: Item[] }>,
  refetchInterval?: number,
): Item[] {
  return useAsk(["unsolved", name], list, { enabled, refetchInterval }).data?.items ?? [];
}

/** An operator sees all accounts' requests to the cluster's services, and anybody else the account's. */
function useFailingServices() {
  const me = useMe();
  const readsProviders = me.holds("provider:read");
  const readsContent = me.holds("content:read");
  const providers = useItems("providers", readsProviders, (account) =>
    get("/v1/accounts/{account}/provider-health", { account }, unsolved),
  );
  const sharedProviders = useItems("shared providers", readsProviders && me.operator, () =>
    get("/v1/provider-health", undefined, unsolved),
  );
  const servers = useItems("MCP servers", readsProviders, (account) =>
    get("/v1/accounts/{account}/mcp-server-health", { account }, unsolved),
  );
  const sharedServers = useItems("shared MCP servers", me.operator, () =>
    get("/v1/mcp-server-health", undefined, unsolved),
  );
  const guardrails = useItems("guardrails", readsContent, (account) =>
    get("/v1/accounts/{account}/guardrail-health", { account }, unsolved),
  );
  const sinks = useItems("sinks", readsContent, (account) =>
    get("/v1/accounts/{account}/sink-health", { account }, unsolved),
  );
  const sharedSinks = useItems("shared sinks", me.operator, () => get("/v1/sink-health", undefined, unsolved));
  const isListedOnce = (service: { own: boolean }) => service.own || !me.operator;
  return {
    providers: [...providers.filter(isListedOnce), ...sharedProviders],
    mcpServers: [...servers.filter(isListedOnce), ...sharedServers],
    guardrails,
    sinks: [...sinks, ...sharedSinks],
  };
}

function useAlerts(event: string, refetchInterval: number) {
  const list = (account: string) =>
    get("/v1/accounts/{account}/alerts", { account }, { event, limit: 100, ...unsolved });
  return useItems(event, useMe().can("alert:read"), list, refetchInterval);
}

/** `span` bounds the unattributed calls. */
export function useUnsolved(span: Span) {
  const me = useMe();
  const range = { from: span.from.toISOString(), to: span.to?.toISOString() };
  const ofLedger = { refetchInterval: slowMS, enabled: me.holds("ledger:read") };
  const strange = useAsk(
    ["unsolved", "unattributed", span.name, span.from],
    (account) => get("/v1/accounts/{account}/unattributed", { account }, { ...range, ...unsolved }),
    ofLedger,
  );
  const rejected = useAsk(
    ["unsolved", "rejected"],
    (account) => get("/v1/accounts/{account}/rejected", { account }, unsolved),
    ofLedger,
  );
  const requests = useItems("requests", me.can("request:approve") && me.sees("requests"), (account) =>
    get("/v1/accounts/{account}/requests", { account }, { state: "pending", order: "desc", limit: 1000, ...unsolved }),
  );
  const failing = useItems("channels", me.can("alert:read"), (account) =>
    get("/v1/accounts/{account}/channels", { account }, unsolved),
  );
  return {
    ...useFailingServices(),
    strange,
    rejected,
    failing,
    pending: requests.filter((request) => request.review?.may_decide),
    spikes: useAlerts("spend.spike", slowMS),
    retiring: useAlerts("model.retiring", 6 * slowMS),
    enforced: useRefusals(unsolved).refused ?? [],
  };
}
