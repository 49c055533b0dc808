import { Alert, Button, Group, Stack } from "@mantine/core";
import { ClientSetup } from "../../parts/ClientSetup";
import { Copyable } from "../../parts/Same";

/** A secret is in one response and nowhere else, so it is shown, with how to use it, until it is dismissed. */
export function Secret({ secret, close }: { secret: string; close: () => void }) {
  return (
    <Stack gap="sm">
      <Alert role="status" color="teal" variant="light" p="sm">Copy the secret now. It is not shown again.</Alert>
      <Copyable text={secret} label="Secret" />
      <ClientSetup secret={secret} />
      <Group justify="end"><Button onClick={close}>Done</Button></Group>
    </Stack>
  );
}
