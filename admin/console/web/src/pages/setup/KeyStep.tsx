// The first API key. A member's key is their own, so their budget counts it.
import { Button, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";
import { StepForm } from "./Frame";
import { firstProject } from "./steps";

export function KeyStep({ again, next }: { again: boolean; next: (secret: string) => void }) {
  const me = useMe();
  const [name, setName] = useState(again ? "Test key" : "My first key");
  const create = useChange(async (_: void, account) => {
    const { items } = await take(api.GET("/v1/accounts/{account}/entities/{id}/children", { params: { path: { account, id: account } } }));
    const entity = items.some((e) => e.id === firstProject) ? firstProject : account;
    return take(api.POST("/v1/accounts/{account}/keys", { params: { path: { account } }, body: { name: name.trim(), entity, own: !!me.member } }));
  }, (key) => next(key.secret));
  const about = again ? "A key’s secret is shown only once, so the test call needs another key. You can revoke unused ones on the Keys page."
    : `Use it in place of the provider’s key.${me.member ? " It is your own, so its calls count against your budget." : ""}`;
  return (
    <StepForm title="Create an API key" about={about} submit={() => create.mutate()} actions={<Button type="submit" size="sm" loading={create.isPending}>Create key</Button>}>
      <TextInput label="Name" autoFocus required withAsterisk={false} value={name} onChange={(e) => setName(e.currentTarget.value)} />
      <Failure error={create.error} />
    </StepForm>
  );
}
