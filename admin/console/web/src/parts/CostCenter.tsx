// An entity's cost center: a key of its metadata, by which statements group.
import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { get } from "../api/client";
import { edit } from "../api/edit";
import { useMay } from "../api/me";
import { useAccount, useAsk, useChange, type Kin } from "../api/queries";
import { Field } from "./controls";
import { FormDialog } from "./Form";
import { Failure } from "./Say";

export function CostCenter({ of: k, close }: { of: Kin; close: () => void }) {
  const { id: account } = useAccount();
  const read = () => get("/v1/accounts/{account}/entities/{id}", { account, id: k.id });
  const { data, error } = useAsk(["metadata", k.id], read, { refetchInterval: false, placeholderData: undefined });
  const [key, setKey] = useState("cost_center");
  const choosesKey = useMay("entity:write", k.id);
  const [typed, setTyped] = useState<string>();
  const value = typed ?? data?.metadata?.[key] ?? "";
  const having = (costCenter?: string) => ({ entities: [{ id: k.id, metadata: { [key]: costCenter || undefined } }] });
  const save = useChange((_: void, a) => edit(["accounts", a, "entities"], having(data?.metadata?.[key]), having(value.trim())), close);
  return (
    <FormDialog title={`Cost center of ${k.name || k.id}`} close={close} submit={() => save.mutate()}>
      <Field label="Cost center" description="This cost center also applies to the levels below. Leave the field empty to use the cost center from the level above." value={value} onChange={setTyped} data-autofocus />
      {choosesKey && <Field label="Metadata key" required value={key} onChange={(text) => setKey(text.trim())} />}
      <Failure error={error ?? save.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={typed === undefined}>Save</Button></Group>
    </FormDialog>
  );
}
