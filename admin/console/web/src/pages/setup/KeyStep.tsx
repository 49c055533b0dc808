// The first API key. A member's key is their own, so their budget counts it.
import { Button } from "@mantine/core";
import { useState } from "react";
import { get, post } from "../../api/client";
import { useMe } from "../../api/me";
import { useChange } from "../../api/queries";
import { Field } from "../../parts/controls";
import { Failure } from "../../parts/Say";
import { StepForm } from "./Frame";
import { firstProject } from "./steps";

export function KeyStep({ again, next }: { again: boolean; next: (secret: string) => void }) {
  const me = useMe();
  const [name, setName] = useState(again ? "Test key" : "My first key");
  const create = useChange(async (_: void, account) => {
    const { items } = await get("/v1/accounts/{account}/entities/{id}/children", { account, id: account });
    const entity = items.some((e) => e.id === firstProject) ? firstProject : account;
    return post("/v1/accounts/{account}/keys", { account }, { name: name.trim(), entity, own: !!me.member });
  }, (key) => next(key.secret));
  const about = again ? "The test call needs a new key, because the secret of your earlier key cannot be shown again. You can revoke unused keys on the Keys page."
    : `Use this key in your applications instead of the provider’s key.${me.member ? " It is your personal key, so its calls count against your budget." : ""}`;
  return (
    <StepForm title="Create an API key" about={about} submit={() => create.mutate()} actions={<Button type="submit" size="sm" loading={create.isPending}>Create key</Button>}>
      <Field label="Name" autoFocus required withAsterisk={false} value={name} onChange={setName} />
      <Failure error={create.error} />
    </StepForm>
  );
}
