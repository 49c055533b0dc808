// A person's own name and address, and the end of the link that proves a new address.
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { api, take, type Schemas } from "../api/client";
import { Card } from "./Card";
import { Field } from "./controls";
import { Form } from "./Form";
import { Failure, Note, Result } from "./Say";
import { useSignInChange } from "./SignInAgain";

export function NameAndEmail({ of: person }: { of: Schemas["Person"] }) {
  const [name, setName] = useState(person.name);
  const [email, setEmail] = useState(person.email);
  const hasNewName = name.trim() !== person.name;
  const hasNewEmail = email.trim().toLowerCase() !== person.email;
  const save = useSignInChange<void, string>(async () => {
    if (hasNewName) await take(api.POST("/v1/me/name", { body: { name: name.trim() } }));
    if (!hasNewEmail) return "Name changed.";
    await take(api.POST("/v1/me/email", { body: { email } }));
    setEmail(person.email);
    return `A link is on its way to ${email}. Open it within an hour to change your address.`;
  });
  return (
    <Card title="Name and email">
      <Form submit={() => save.mutate()}>
        <Group grow align="start">
          <Field label="Your name" autoComplete="name" value={name} onChange={setName} />
          <Field label="Your address" type="email" value={email} onChange={setEmail} />
        </Group>
        <Note size="xs">
          If you change your email, we send a link to the new address to confirm it. You keep your keys, limits and
          history.
        </Note>
        <Failure error={save.error} />
        {save.data && <Result>{save.data}</Result>}
        <Group>
          <Button type="submit" loading={save.isPending} disabled={!hasNewEmail && !hasNewName}>
            {hasNewEmail ? "Send the link" : "Update"}
          </Button>
        </Group>
      </Form>
      {save.prompt}
    </Card>
  );
}

export function ConfirmEmail() {
  const { query, set } = useAddress();
  const confirm = useSignInChange(
    (token: string) => take(api.POST("/v1/me/email/confirm", { body: { token } })),
    () => set({ confirm: undefined }, { replace: true }),
  );
  const token = query.confirm;
  if (!token) {
    return (
      confirm.isSuccess && (
        <Alert role="status" color="teal" variant="light" p="sm">
          Your address has changed. Sign in with it from now on.
        </Alert>
      )
    );
  }
  return (
    <Card title="Confirm your new address">
      <Stack gap="sm" align="start">
        <Text size="sm">After you confirm, you sign in with the address that received this link.</Text>
        <Failure error={confirm.error} />
        <Button loading={confirm.isPending} onClick={() => confirm.mutate(token)}>
          Confirm
        </Button>
      </Stack>
      {confirm.prompt}
    </Card>
  );
}
