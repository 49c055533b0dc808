// Whom an entity's part of the next statements is addressed to.
import { Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { api, take, type Schemas } from "../../api/client";
import { useEdit } from "../../api/edit";
import { useName } from "../../api/names";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { FormDialog } from "../../parts/Form";
import { flags, quote, replacing, Same } from "../../parts/Same";
import { Failure, Waiting } from "../../parts/Say";
import { Party } from "../settings/Invoice";

export function BuyerForm({ entity, close }: { entity: string; close: () => void }) {
  const { id: account } = useAccount();
  const name = useName(entity);
  const params = { path: { account, id: entity } };
  const { data, error } = useAsk(["buyer", entity], () => take(api.GET("/v1/accounts/{account}/buyers/{id}", { params })), { refetchInterval: false, placeholderData: undefined });
  const [changed, change] = useState<Schemas["Party"]>();
  const body = changed ?? data ?? {};
  const form = useEdit(!!data, body, !changed);
  const save = useChange((_: void, a) => form.save(["accounts", a, "buyers", entity]), close);
  return (
    <FormDialog title={`Invoice details of ${name}`} close={close} submit={() => save.mutate(undefined)}>
      <Text size="sm">These details appear on future invoices. Finalized invoices do not change. If you leave the fields empty, invoices use the buyer in the account’s invoice settings.</Text>
      {data ? <Party legend="Bill to" of={body} may change={change} /> : !error && <Waiting />}
      <Failure error={error ?? save.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!changed}>Save</Button></Group>
      <Same cli={`statement buyer ${quote(account)} ${quote(entity)}${flags({ name: body.name, address: body.address, "tax-id": body.tax_id, contact: body.contact }) || " --clear"}${replacing(form)}`} call={{ method: "PUT", path: `/v1/accounts/${account}/buyers/${entity}`, from: form.from, body }} />
    </FormDialog>
  );
}
