// What the gateway reaches: the providers and their health, the routing of a model, MCP servers and log export.
import { Badge, Button, Text } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useState } from "react";
import { useAddress } from "../address";
import { useMe } from "../api/me";
import { presets } from "../api/presets";
import { clientAPIs, nameOfRoute, routing, takes, useHealth, useProviders, useRoutes, type Answering, type ClientAPI, type Health, type Provider } from "../api/providers";
import { useAccount } from "../api/queries";
import { AliasSpares } from "../parts/AliasSpares";
import { Card, Head } from "../parts/Card";
import { ClientSetup } from "../parts/ClientSetup";
import { Confirm } from "../parts/Confirm";
import { EditOrDelete, Field } from "../parts/controls";
import { CostReports } from "../parts/CostReports";
import { FirstStep } from "../parts/FirstStep";
import { MCPServers } from "../parts/MCPServers";
import { BudgetLeft, useBudgets } from "../parts/ProviderBudget";
import { ProviderForm } from "../parts/ProviderForm";
import { HealthCells, healthHeads, skipText } from "../parts/ProviderHealth";
import { Empty, Failure, Loading, Note } from "../parts/Say";
import { quote } from "../parts/Same";
import { Sinks } from "../parts/Sinks";

const isOf = (p: Provider, h: Health) => h.provider === p.id && h.own === p.own;

export function Providers() {
  const { query, set } = useAddress();
  const me = useMe();
  const { items, error, mayBeMore } = useProviders();
  const health = useHealth();
  const [editing, setEditing] = useState<Provider>();
  const [deleting, setDeleting] = useState<Provider>();
  const mayChange = (p: Provider) => (p.own ? me.can("provider:write") : me.operates && !p.from_environment);
  const close = () => { setEditing(undefined); set({ new: undefined }, { replace: true }); };
  const add = me.can("provider:write") && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "provider" })}>New provider</Button>;
  const unlisted = items ? health.filter((h) => !h.own && !items.some((p) => isOf(p, h))) : [];
  const seesBills = me.holds("statement:read") && me.holds("ledger:read"); // Statements has the cost reports then
  const rows = (items?.length ?? 0) + unlisted.length;
  return (
    <div className="page">
      <Head title="Providers">{add}</Head>
      <div className="stack">
        <Card title="Routing" note="providers are tried from top to bottom; their status is based on the last hour">
          <Loading of={items} error={error} rows={4} />
          {items && rows === 0 && (
            <Empty title="No provider yet">
              <Note maw="36rem">Add a provider’s API key here. Applications then call the gateway with Bursar’s keys, and each request is checked against its budgets and recorded with its cost.{mayBeMore ? " The cluster’s operator may have set up providers for all accounts." : ""}</Note>
              {add}
              {add && <FirstStep to="provider" />}
            </Empty>
          )}
          {items?.filter((p) => p.warnings).map((p) => (
            <Text key={`${p.own} ${p.id}`} size="sm" mb="xs">
              <Badge component="span" size="sm" variant="light" color="yellow">Warning</Badge> <b>{p.id}:</b> {p.warnings?.join(" ")}
            </Text>
          ))}
          <AliasSpares providers={items ?? []} />
          {rows > 0 && (
            <div className="table-scroll" tabIndex={0}><table aria-label="Providers">
              <thead><tr><th scope="col">Name</th>{healthHeads}<th scope="col" className="text">Models</th><th scope="col">Priority</th><th scope="col">Weight</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
              <tbody>
                {items?.map((p) => (
                  <tr key={`${p.own} ${p.id}`}>
                    <th scope="row" className="provider-name">{p.id}<Details of={p} /><BudgetLeft provider={p.id!} /></th>
                    <HealthCells of={health.find((h) => isOf(p, h))} />
                    <td className="text"><Text size="xs" maw="16rem" style={{ whiteSpace: "pre-line" }}>{served(p).join("\n")}</Text></td>
                    <td>{Number(p.priority ?? 0)}</td>
                    <td>{p.weight ? Number(p.weight) : ""}</td>
                    <td>{mayChange(p) && <EditOrDelete name={p.id} edit={() => setEditing(p)} remove={() => setDeleting(p)} />}</td>
                  </tr>
                ))}
                {unlisted.map((h) => (
                  <tr key={h.provider}>
                    <th scope="row" className="provider-name">{h.provider}<Text size="xs" c="dimmed" fw={400}>{mayBeMore ? "Set up by the operator" : "Set in a gateway’s flags or file"}</Text><BudgetLeft provider={h.provider} /></th>
                    <HealthCells of={h} /><td /><td /><td /><td />
                  </tr>
                ))}
              </tbody>
            </table></div>
          )}
          {!!items?.length && <Which all={items} health={health} mayBeMore={mayBeMore} />}
        </Card>
        <MCPServers />
        {!seesBills && <CostReports />}
        {me.holds("content:read") && <Sinks />}
        <Card title="Call through the gateway" note="a client needs the gateway’s URL and a Bursar key"><ClientSetup /></Card>
      </div>
      {(editing || query.new === "provider") && <ProviderForm of={editing} close={close} />}
      {deleting && items && (
        <Delete of={deleting} all={items} health={health} mayBeMore={mayBeMore} close={() => setDeleting(undefined)} />
      )}
    </div>
  );
}

const maxAliasesShown = 8;
const maxNamesChecked = 20;

/** The lines that say which models a provider serves. */
function served(p: Provider): string[] {
  const aliases = Object.entries(p.aliases ?? {}).sort(([a], [b]) => Number(b.endsWith("*")) - Number(a.endsWith("*")))
    .map(([name, real]) => (real ? `${name} → ${real}` : `${name} is refused`));
  const more = aliases.length - maxAliasesShown;
  const preset = presets[p.preset ?? ""];
  const withoutList = preset ? `Models from ${preset.label}` : "All";
  return [p.aliases_only ? "Only these names:" : p.models?.join(", ") || withoutList, ...aliases.slice(0, maxAliasesShown), ...(more > 0 ? [`and ${more} more`] : [])];
}

/** Where a provider is and whom it serves, below its name. */
function Details({ of: p }: { of: Provider }) {
  const where = [p.base_url?.replace(/^https:\/\//, ""), p.project, p.region].filter(Boolean).join(", ");
  const stored = p.credential_set ? "credential encrypted" : "no credential";
  const credential = p.kind !== "demo" && (p.from_environment ? "key in the node’s environment" : stored);
  return (
    <>
      {where && <Text size="xs" c="dimmed" fw={400}>{where}</Text>}
      <Text size="xs" c="dimmed" fw={400}>{[p.kind, p.own ? "This account" : "All accounts", credential, p.translate && "translates"].filter(Boolean).join(" · ")}</Text>
    </>
  );
}

/** The providers that a model's requests go to, in order. */
function Which({ all, health, mayBeMore }: { all: Provider[]; health: Health[]; mayBeMore: boolean }) {
  const { zone } = useAccount();
  const { query, set } = useAddress();
  const model = query.model ?? "";
  const { data, error } = useRoutes(all, model ? [model] : [], { unlisted: true });
  const stopOf = (f: Answering) => health.find((h) => isOf(f.provider, h))?.stop;
  const found = data?.[0] ?? [];
  const skipped = found.filter(stopOf);
  const steps = routing(found.filter((f) => !stopOf(f)));
  return (
    <div className="which">
      <Field size="xs" w={220} label="Route for a model" placeholder="gpt-4o" value={model} onChange={(text) => set({ model: text }, { replace: true })} />
      <Failure error={error} />
      {model && data && (
        <Text size="sm" role="status">
          {steps.length === 0 && skipped.length > 0 && "No provider listed here can serve this model right now."}
          {found.length === 0 && (mayBeMore ? `None of this account’s own providers serves “${model}”. The model may still be available from a provider that the cluster’s operator has set up.` : `No provider has “${model}”: clients get a 404.`)}
          {steps.map((step, i) => step.map((f, k) => (
            <span key={`${f.provider.own} ${f.provider.id}`}>
              {k > 0 ? " or " : i > 0 && ", then "}<b>{nameOfRoute(f)}</b>{f.as !== model && <> as {f.as}</>}{step.length > 1 && ` (${f.percent}%)`}
            </span>
          )))}
          {steps.flat().length > 1 && <Text span inherit c="dimmed">. Providers that support the client’s API are tried first.</Text>}
        </Text>
      )}
      {skipped.map((f) => (
        <Text key={`${f.provider.own} ${f.provider.id}`} size="sm" w="100%"><b>{f.provider.id}</b> is skipped. {skipText(stopOf(f)!, zone)}</Text>
      ))}
      {model && steps.length > 0 && !found.some((f) => f.source === "file") && <Clients found={steps.flat()} />}
    </div>
  );
}

const clientExamples: Record<ClientAPI, string> = { chat: "most SDKs and tools", responses: "Codex", messages: "Claude Code" };

/** Which clients can use a model, and through which providers. */
function Clients({ found }: { found: Answering[] }) {
  return (
    <ul className="says" aria-label="Clients" style={{ flexBasis: "100%" }}>
      {(Object.keys(clientAPIs) as ClientAPI[]).map((client) => {
        const by = (how: string) => found.filter((f) => takes(f, client) === how).map(nameOfRoute);
        const ways = [...by("native"), ...by("translated").map((id) => `${id} (translated)`)];
        return (
          <li key={client}>
            {clientAPIs[client]} ({clientExamples[client]}): {ways.length ? <b>{ways.join(", ")}</b> : "not served. Turn on translation for one of these providers."}
          </li>
        );
      })}
    </ul>
  );
}

type DeleteProps = { of: Provider; all: Provider[]; health: Health[]; mayBeMore: boolean; close: () => void };

function Delete({ of: p, all, health, mayBeMore, close }: DeleteProps) {
  const { id: account } = useAccount();
  const others = all.filter((o) => o.id !== p.id || o.own !== p.own);
  const names = [...Object.keys(p.aliases ?? {}), ...(p.models ?? [])];
  const { data: routes } = useRoutes(others, names.slice(0, maxNamesChecked), { unlisted: true, without: p });
  const lost = names.filter((_, i) => routes?.[i]?.length === 0);
  const isSkipped = (other: Provider) => health.some((h) => isOf(other, h) && h.stop);
  const stopped = names.filter((_, i) => !!routes?.[i]?.length && routes[i].every((f) => isSkipped(f.provider)));
  const spares = [...new Set(routes?.flat().filter((f) => !isSkipped(f.provider)).map(nameOfRoute))];
  const skipped = others.filter(isSkipped).map((o) => o.id);
  const servesUnlisted = !p.models?.length && !p.aliases_only;
  const hasUnchecked = servesUnlisted || !routes || names.length > maxNamesChecked;
  const hasNamesake = others.some((o) => o.id === p.id) || routes?.flat().some((f) => f.source === "environment" && f.provider.id === p.id);
  const setsBudgets = useMe().holds("assignment:write");
  const budgets = useBudgets(p.id)?.filter((b) => !b.default) ?? [];
  const keepsBudget = hasNamesake || !setsBudgets || (p.own && budgets.every((b) => b.operator_managed));
  const unless = mayBeMore ? ", unless the operator has a provider for them" : "";
  return (
    <Confirm title={`Delete the provider “${p.id}”?`} action="Delete" close={close}
      same={{ cli: `provider delete ${quote(p.id!)}${p.own ? ` --account ${quote(account)}` : ""}`, call: { method: "DELETE", path: `${p.own ? `/v1/accounts/${account}` : "/v1"}/providers/${p.id}` } }}>
      <ul className="says">
        <li>{p.own ? "This account’s requests stop" : <b>All accounts’ requests stop</b>} going to it. Requests in progress finish.</li>
        {lost.length > 0 && <li><b>No other provider has {lost.join(", ")}:</b> those requests are refused{unless}.</li>}
        {stopped.length > 0 && (
          <li>
            <b>Every other provider of {stopped.join(", ")} is skipped:</b> those requests are refused until a
            provider’s budget is raised or resets{unless}.
          </li>
        )}
        {hasUnchecked && skipped.length > 0 && (
          <li>
            <b>The budget of {skipped.join(", ")} is refusing calls,</b> so requests that no further provider serves
            are refused{unless}.
          </li>
        )}
        {spares.length > 0 && <li>{lost.length + stopped.length ? "Other requests" : "Requests"} go to {spares.join(", ")} instead, and are still charged.</li>}
        {hasUnchecked && <li>{others.length === 0 && <b>No other provider is listed here. </b>}Requests for models that no other provider serves are refused{unless}.</li>}
        {budgets.length > 0 && <li>{keepsBudget ? "The provider’s budget is kept, and applies to any other provider that has the same name as this one." : "Its budget is deleted."}</li>}
        <li>Files, conversations and responses stored at this provider can no longer be used.</li>
        {p.credential_set && <li>Its credential is deleted.</li>}
      </ul>
    </Confirm>
  );
}
