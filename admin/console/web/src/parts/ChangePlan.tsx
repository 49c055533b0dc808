// All policies of one entity, replaced in one step. A plan with an allowance is set in PlanForm.tsx.
import { Modal, MultiSelect, Text } from "@mantine/core";
import { useState } from "react";
import { get, type Schemas } from "../api/client";
import { useEdit } from "../api/edit";
import { longPicker } from "../api/lists";
import { useAccount, useAsk, useChange, type Kin } from "../api/queries";
import { limitText } from "../api/words";
import { AlreadyUsed } from "./AlreadyUsed";
import { FormDialog, SaveButtons } from "./Form";
import { quote, replacing, Same } from "./Same";
import { Failure, SavedWith } from "./Say";

export function ChangePlan({ of: k, close }: { of: Kin; close: () => void }) {
  const { id: account } = useAccount();
  const path = { account, id: k.id };
  const all = useAsk(["policies", "to bind"], () => get("/v1/accounts/{account}/policies", { account }, { limit: 1000 }));
  const bound = useAsk(["policies", "of", k.id], () => get("/v1/accounts/{account}/entities/{id}/policies", path), { placeholderData: undefined });
  const [chosen, setChosen] = useState<string[]>();
  const body: Schemas["EntityPolicies"] = { policies: chosen ?? bound.data?.policies ?? [] };
  const form = useEdit(!!bound.data, body, !chosen);
  const change = useChange((_: void, a) => form.save(["accounts", a, "entities", k.id, "policies"]), (stored) => stored.warnings?.length || close());
  const budgets = all.data?.items.filter((p) => body.policies.includes(p.id!)).flatMap((p) => p.budgets ?? []) ?? [];
  const title = `Policies of ${k.name || k.id}`;
  if (change.data?.warnings) return <Modal opened onClose={close} title={title}><SavedWith warnings={change.data.warnings} close={close} /></Modal>;
  return (
    <FormDialog title={title} close={close} submit={() => change.mutate()}>
      <MultiSelect {...longPicker} label="Policies" description="If a policy adds a recurring budget, such as a monthly one, usage so far in the current period counts toward it." maxValues={16} disabled={!bound.data}
        value={body.policies} onChange={setChosen} data={all.data?.items.map((p) => ({ value: p.id!, label: p.name || p.id! })) ?? []} />
      {all.data && bound.data && <Text size="sm" role="status">{budgets.length ? `These policies give it ${budgets.map(limitText).join(", ")}.` : "These policies do not add a budget."}</Text>}
      {chosen && <AlreadyUsed entity={k.id} budgets={budgets} backfill />}
      <Failure error={all.error ?? bound.error} />
      <SaveButtons save={change} label="Save" disabled={!chosen} close={close} />
      <Same cli={`entity policies ${quote(account)} ${quote(k.id)} ${body.policies.map(quote).join(" ") || "--none"}${replacing(form)}`} call={{ method: "PUT", path: `/v1/accounts/${account}/entities/${k.id}/policies`, from: form.from, body }} />
    </FormDialog>
  );
}
