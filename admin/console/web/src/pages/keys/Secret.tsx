import { Alert, Button, Group, Stack } from "@mantine/core";
import { useAccount } from "../../api/queries";
import { date } from "../../api/time";
import { ClientSetup } from "../../parts/ClientSetup";
import { Copyable } from "../../parts/Same";

/** A secret is in one response and nowhere else, so it is shown, with how to use it, until it is dismissed. */
export function Secret({ secret, expires, close }: { secret: string; expires?: string | null; close: () => void }) {
  const { zone } = useAccount();
  return (
    <Stack gap="sm">
      <Alert role="status" color="teal" variant="light" p="sm">
        Copy the secret now. It is not shown again.{expires && ` It expires on ${date(expires, zone)}.`}
      </Alert>
      <Copyable text={secret} label="Secret" />
      <ClientSetup secret={secret} />
      <Group justify="end"><Button onClick={close}>Done</Button></Group>
    </Stack>
  );
}
