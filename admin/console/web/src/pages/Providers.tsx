// What the gateway reaches: the companies that answer, who is asked for a model, and who hears of the calls.
import { Badge, Button, Code, Group, Text, TextInput } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useState } from "react";
import { useAddress } from "../address";
import { api, take } from "../api/client";
import { useMe } from "../api/me";
import { answering, useProviders, type Provider } from "../api/providers";
import { useAccount, useChange } from "../api/queries";
import { Card, Head } from "../parts/Card";
import { Confirm } from "../parts/Confirm";
import { FirstStep } from "../parts/FirstStep";
import { ProviderForm } from "../parts/ProviderForm";
import { Empty, Failure, Waiting } from "../parts/Say";
import { Copyable, quote } from "../parts/Same";
import { Sinks } from "../parts/Sinks";

export function Providers() {
  const { query, set } = useAddress();
  const me = useMe();
  const { items, error, mayBeMore } = useProviders();
  const [editing, setEditing] = useState<Provider>();
  const [deleting, setDeleting] = useState<Provider>();
  const mayChange = (p: Provider) => (p.own ? me.can("provider:write") : me.operates);
  const close = () => { setEditing(undefined); set({ new: undefined }, { replace: true }); };
  const add = me.can("provider:write") && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "provider" })}>New provider</Button>;
  return (
    <div className="page">
      <Head title="Providers">{add}</Head>
      <div className="stack">
        <Card title="Who answers" note="the gateway asks from the top, and goes on where one is not reached">
          <Failure error={error} />
          {!items && !error && <Waiting rows={4} />}
          {items?.length === 0 && (
            <Empty title="No provider yet">
              <Text size="sm" c="dimmed" maw="36rem">With the credential of an AI company here, applications call the gateway with keys of Bursar: each call is held to its budgets, and stands in the ledger with its cost.{mayBeMore ? " The operator of the cluster may have set up some for everybody." : ""}</Text>
              {add}
              {add && <FirstStep to="provider" />}
            </Empty>
          )}
          {!!items?.length && (
            <div className="table-scroll"><table aria-label="Providers">
              <thead><tr><th scope="col">Name</th><th scope="col" className="text">Server</th><th scope="col" className="text">Models</th><th scope="col" className="text">For</th><th scope="col" className="text">Credential</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
              <tbody>{items.map((p) => (
                <tr key={`${p.own} ${p.id}`}>
                  <th scope="row">{p.id} <Badge size="xs" variant="light" color="gray">{p.kind}</Badge></th>
                  <td className="text dim">{p.base_url?.replace(/^https:\/\//, "") ?? "answers by itself"}</td>
                  <td className="text">{[...(p.models ?? []), ...Object.entries(p.aliases ?? {}).map(([name, real]) => `${name} → ${real}`)].join(", ") || "all"}</td>
                  <td className="text">{p.own ? "this account" : "all accounts"}</td>
                  <td className="text">{p.credential_set ? <Badge size="sm" variant="light" color="teal">kept encrypted</Badge> : <span className="dim">none</span>}</td>
                  <td>{mayChange(p) && (
                    <Group gap={2} justify="end" wrap="nowrap">
                      <Button size="compact-xs" variant="subtle" aria-label={`Edit ${p.id}`} onClick={() => setEditing(p)}>Edit</Button>
                      <Button size="compact-xs" variant="subtle" color="red" aria-label={`Delete ${p.id}`} onClick={() => setDeleting(p)}>Delete</Button>
                    </Group>
                  )}</td>
                </tr>
              ))}</tbody>
            </table></div>
          )}
          {!!items?.length && <Which all={items} />}
        </Card>
        {me.holds("content:read") && <Sinks />}
        <Use />
      </div>
      {(editing || query.new === "provider") && <ProviderForm of={editing} close={close} />}
      {deleting && items && <Delete of={deleting} all={items} close={() => setDeleting(undefined)} />}
    </div>
  );
}

/** Who would be asked for a model, one after the other. */
function Which({ all }: { all: Provider[] }) {
  const { query, set } = useAddress();
  const model = query.model ?? "";
  const found = answering(all, model);
  return (
    <div className="which">
      <TextInput size="xs" w={220} label="Who would answer for" placeholder="A model, as gpt-4o" value={model} onChange={(e) => set({ model: e.currentTarget.value }, { replace: true })} />
      {model && (
        <Text size="sm" role="status">
          {found.length === 0 ? <>Nobody: the client is told that there is no model “{model}”.</> : found.map((f, i) => <span key={`${f.provider.own} ${f.provider.id}`}>{i > 0 && ", then "}<b>{f.provider.id}</b>{f.as !== model && <> as {f.as}</>}</span>)}
        </Text>
      )}
    </div>
  );
}

function Delete({ of: p, all, close }: { of: Provider; all: Provider[]; close: () => void }) {
  const { id: account } = useAccount();
  const others = all.filter((o) => o.id !== p.id || o.own !== p.own);
  const names = [...Object.keys(p.aliases ?? {}), ...(p.models ?? [])];
  const lost = names.filter((m) => answering(others, m.replace("*", "")).length === 0 && answering(others, m).length === 0);
  const remove = useChange((_: void, a) => take(p.own ? api.DELETE("/v1/accounts/{account}/providers/{id}", { params: { path: { account: a, id: p.id! } } }) : api.DELETE("/v1/providers/{id}", { params: { path: { id: p.id! } } })));
  return (
    <Confirm title={`Delete the provider “${p.id}”?`} action="Delete" close={close} change={remove}
      same={{ cli: `provider delete ${quote(p.id!)}${p.own ? ` --account ${quote(account)}` : ""}`, call: { method: "DELETE", path: `${p.own ? `/v1/accounts/${account}` : "/v1"}/providers/${p.id}` } }}>
      <ul className="says">
        <li>{p.own ? "The calls of this account go" : <b>The calls of all accounts go</b>} elsewhere from the next one on; those under way end as they would have.</li>
        <li>{others.length === 0 ? <b>No other provider is left: every call is refused.</b> : lost.length ? <><b>Nobody else has {lost.join(", ")}:</b> calls of {lost.length === 1 ? "it" : "them"} are refused.</> : <>{others.map((o) => o.id).join(", ")} {others.length === 1 ? "answers" : "answer"} instead.</>}</li>
        {p.credential_set && <li>Its credential is forgotten.</li>}
      </ul>
    </Confirm>
  );
}

/** What an application changes to be governed. */
function Use() {
  const gateway = `http://${location.hostname || "HOST"}:7060`;
  return (
    <Card title="Call through the gateway" note="an application changes its address and its key, and nothing else">
      <Copyable text={`export OPENAI_BASE_URL=${gateway}/v1 OPENAI_API_KEY=bk_…\nexport ANTHROPIC_BASE_URL=${gateway} ANTHROPIC_API_KEY=bk_…`} />
      <Text size="xs" c="dimmed" mt="xs">This is the usual port on this host. <Code>--gateway-addr</Code> of <Code>bursar gateway</Code> and <Code>bursar serve</Code> sets another.</Text>
    </Card>
  );
}
