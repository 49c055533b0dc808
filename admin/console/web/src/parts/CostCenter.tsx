// An entity's cost center: a key of its metadata, by which statements group.
import { Button, Group, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, take } from "../api/client";
import { edit } from "../api/edit";
import { useMay } from "../api/me";
import { useAccount, useAsk, useChange, type Kin } from "../api/queries";
import { FormDialog } from "./Form";
import { Failure } from "./Say";

export function CostCenter({ of: k, close }: { of: Kin; close: () => void }) {
  const { id: account } = useAccount();
  const read = () => take(api.GET("/v1/accounts/{account}/entities/{id}", { params: { path: { account, id: k.id } } }));
  const { data, error } = useAsk(["metadata", k.id], read, { refetchInterval: false, placeholderData: undefined });
  const [key, setKey] = useState("cost_center");
  const choosesKey = useMay("entity:write", k.id);
  const [typed, setTyped] = useState<string>();
  const value = typed ?? data?.metadata?.[key] ?? "";
  const having = (costCenter?: string) => ({ entities: [{ id: k.id, metadata: { [key]: costCenter || undefined } }] });
  const save = useChange((_: void, a) => edit(["accounts", a, "entities"], having(data?.metadata?.[key]), having(value.trim())), close);
  return (
    <FormDialog title={`Cost center of ${k.name || k.id}`} close={close} submit={() => save.mutate()}>
      <TextInput label="Cost center" description="Everything below inherits it. Leave it empty to inherit from above." value={value} onChange={(e) => setTyped(e.currentTarget.value)} data-autofocus />
      {choosesKey && <TextInput label="Metadata key" required value={key} onChange={(e) => setKey(e.currentTarget.value.trim())} />}
      <Failure error={error ?? save.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={typed === undefined}>Save</Button></Group>
    </FormDialog>
  );
}
