// Outside services that scan the texts of calls, and the policies that name them.
import { Badge, Button, Group, MultiSelect, TagsInput } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { get } from "../../api/client";
import { useMe } from "../../api/me";
import { usePolicies } from "../../api/policies";
import { useAccount, useAsk } from "../../api/queries";
import { useGuardrailHealth } from "../../api/services";
import { Card } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { EditOrDelete } from "../../parts/controls";
import { HealthCell } from "../../parts/ProviderHealth";
import { quote } from "../../parts/Same";
import { Empty, Loading, Note } from "../../parts/Say";
import { GuardrailForm, modes, scans, type Guardrail } from "./GuardrailForm";

export function useGuardrails() {
  const enabled = useMe().holds("content:read");
  return useAsk(["guardrails"], (account) => get("/v1/accounts/{account}/guardrails", { account }), { enabled });
}

export function Guardrails() {
  const { id: account } = useAccount();
  const { query, set } = useAddress();
  const writes = useMe().holds("content:write");
  const { data, error } = useGuardrails();
  const health = useGuardrailHealth();
  const policies = usePolicies(useMe().can("policy:read")).data?.items;
  const [editing, setEditing] = useState<Guardrail>();
  const [deleting, setDeleting] = useState<Guardrail>();
  const naming = (g: Guardrail) => policies?.filter((p) => p.guardrails?.includes(g.id!)) ?? [];
  const close = () => { setEditing(undefined); set({ new: undefined }, { replace: true }); };
  return (
    <Card title="Guardrails" note="a guardrail scans calls once you add it to a policy; its status is based on the last hour">
      <Loading of={data} error={error} rows={2} />
      {data?.items.length === 0 && (
        <Empty title="No guardrails yet">
          <Note maw="36rem">A guardrail sends prompts and responses to your scanning service or to Amazon Bedrock Guardrails, and blocks or masks what the scan finds, such as card numbers or secrets.</Note>
          {writes && <Button onClick={() => set({ new: "guardrail" })}>New guardrail</Button>}
        </Empty>
      )}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="Guardrails">
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">Status</th><th scope="col" className="text">Service</th><th scope="col" className="text">Scans</th><th scope="col" className="text">On a finding</th><th scope="col" className="text">If it fails</th><th scope="col" className="text">Policies</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{data.items.map((g) => (
            <tr key={g.id}>
              <th scope="row">{g.id}</th>
              <HealthCell of={health.find((h) => h.id === g.id)} />
              <td className="text dim">{g.type === "bedrock" ? `Bedrock ${g.guardrail_id?.split("/").at(-1)}, version ${g.guardrail_version}, ${g.region}` : g.url}</td>
              <td className="text">{scans[g.scan ?? "requests"]}{g.providers && ` at ${g.providers.join(", ")}`}</td>
              <td className="text">{modes[g.mode ?? "enforce"].label}</td>
              <td className="text">{g.fail_open || g.mode === "observe" ? "Calls pass" : "Calls are refused"}</td>
              <td className="text">
                <Group gap={8}>{naming(g).map((p) => <To key={p.id} page="policies" q={{ policy: p.id }} size="sm">{p.name || p.id}</To>)}</Group>
                {policies && !naming(g).length && <Badge size="xs" variant="light" color="orange" title="This guardrail scans no calls until you add it to a policy">in no policy</Badge>}
              </td>
              <td>{writes && <EditOrDelete name={g.id} edit={() => setEditing(g)} remove={() => setDeleting(g)} />}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {writes && (editing || query.new === "guardrail") && <GuardrailForm of={editing} taken={data?.items.map((g) => g.id) ?? []} close={close} />}
      {deleting && (
        <Confirm title={`Delete the guardrail “${deleting.id}”?`} action="Delete" close={() => setDeleting(undefined)} same={{ cli: `guardrail delete ${quote(account)} ${quote(deleting.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/guardrails/${deleting.id}` } }}>
          {naming(deleting).length ? `First remove it from these policies: ${naming(deleting).map((p) => p.name || p.id).join(", ")}.` : "No policy uses this guardrail. Deleting the guardrail also deletes its stored credential."}
        </Confirm>
      )}
    </Card>
  );
}

/** A policy's guardrails. Those who may not list the account's can still type a name. */
export function GuardrailField({ value, onChange }: { value: string[]; onChange: (ids?: string[]) => void }) {
  const { data } = useGuardrails();
  const common = { label: "Guardrails", value, onChange: (ids: string[]) => onChange(ids.length ? ids : undefined) };
  if (!data) return <TagsInput {...common} placeholder={value.length ? "" : "None, or a guardrail’s name"} />;
  return <MultiSelect {...common} placeholder={value.length ? "" : "None: no text is scanned"} data={data.items.map((g) => g.id!)} nothingFoundMessage="Create one under Policies → Guardrails" />;
}
