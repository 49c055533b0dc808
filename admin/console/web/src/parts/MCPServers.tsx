// The MCP servers that the gateway serves, with the prices of their tools.
import { Group, Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../address";
import { exact } from "../api/amount";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { useMCPHealth, useMCPServers, type MCPServer } from "../api/services";
import { Card } from "./Card";
import { Confirm } from "./Confirm";
import { EditOrDelete, SmallButton } from "./controls";
import { MCPServerForm } from "./MCPServerForm";
import { HealthCell } from "./ProviderHealth";
import { quote } from "./Same";
import { Loading, Note } from "./Say";

const maxPricesShown = 5;

/** The lines that say what a server's tools cost. */
function priceLines({ prices = {} }: MCPServer): string[] {
  const cost = (usd: number) => (usd ? `$${exact("usd", usd)}` : "free");
  const named = Object.entries(prices).filter(([tool]) => tool !== "*").map(([tool, usd]) => `${tool}: ${cost(usd)}`);
  const more = named.length - maxPricesShown, rest = prices["*"];
  return [...named.slice(0, maxPricesShown), ...(more > 0 ? [`and ${more} more`] : []), `${named.length ? "Other" : "All"} tools: ${rest === undefined ? "no price, so dollar budgets refuse them" : cost(rest)}`];
}

/** The words that say who can call a server. */
function reachOf({ own, accounts = [], needs_policy }: MCPServer): string {
  const shared = accounts.includes("*") ? "All accounts" : ["The operators’ account", ...accounts].join(", ");
  return (own ? "This account" : shared) + (needs_policy ? ", by policy" : "");
}

export function MCPServers() {
  const { id: account } = useAccount();
  const { query, set } = useAddress();
  const me = useMe();
  const { items, error } = useMCPServers();
  const health = useMCPHealth();
  const [editing, setEditing] = useState<MCPServer>();
  const [deleting, setDeleting] = useState<MCPServer>();
  const tools = (
    <Group gap="sm">
      {me.can("ledger:read") && <Text size="xs"><To page="explore" q={{ by: "tool" }}>Spend by tool</To></Text>}
      {me.can("provider:write") && <SmallButton onClick={() => set({ new: "mcp-server" })}>New MCP server</SmallButton>}
    </Group>
  );
  return (
    <Card title="MCP servers" note={!!items?.length && "status is based on the last hour"} tools={tools}>
      <Loading of={items} error={error} rows={2} />
      {items?.length === 0 && <Note>None{me.operator ? "" : " of this account’s own"}. Agents call a server’s tools through the gateway with a Bursar key, under the same budgets as their model calls.</Note>}
      {!!items?.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="MCP servers">
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">Status</th><th scope="col" className="text">Price per call</th><th scope="col" className="text">URL for agents</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{items.map((s) => (
            <tr key={`${s.own} ${s.id}`}>
              <th scope="row">
                {s.id}
                <Text size="xs" c="dimmed" fw={400}>{s.url.replace(/^https:\/\//, "")}</Text>
                <Text size="xs" c="dimmed" fw={400}>{reachOf(s)} · {s.credential_set || s.header_names?.length ? "credential encrypted" : "no credential"}</Text>
              </th>
              <HealthCell of={health.find((h) => h.id === s.id && h.own === s.own)} />
              <td className="text"><Text size="xs" miw="8rem" style={{ whiteSpace: "pre-line" }}>{priceLines(s).join("\n")}</Text></td>
              <td className="text">{me.gateway}/mcp/{s.id}</td>
              <td>{(s.own ? me.can("provider:write") : me.operates) && <EditOrDelete name={`MCP server ${s.id}`} edit={() => setEditing(s)} remove={() => setDeleting(s)} />}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {(editing || query.new === "mcp-server") && <MCPServerForm of={editing} taken={items ?? []} close={() => { setEditing(undefined); set({ new: undefined }, { replace: true }); }} />}
      {deleting && (
        <Confirm title={`Delete the MCP server “${deleting.id}”?`} action="Delete" close={() => setDeleting(undefined)}
          same={{ cli: `mcp-server delete ${quote(deleting.id!)}${deleting.own ? ` --account ${quote(account)}` : ""}`, call: { method: "DELETE", path: `${deleting.own ? `/v1/accounts/${account}` : "/v1"}/mcp-servers/${deleting.id}` } }}>
          {deleting.own ? "This account’s" : "All"} agents lose its tools, and its credential is deleted. Calls in progress finish.
        </Confirm>
      )}
    </Card>
  );
}
