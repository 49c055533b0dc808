// An invitation whose mail is waiting or has failed, and sending it again.
import { Alert, Button, Stack, Text } from "@mantine/core";
import { node, post, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useChange } from "../../api/queries";
import { Copyable } from "../../parts/Same";
import { Failure } from "../../parts/Say";

export function NotMailed({ of: m }: { of: Schemas["Member"] }) {
  const invites = useMe().can("member:write");
  const resend = useChange((_: void, account) =>
    post("/v1/accounts/{account}/members", { account }, { email: m.email }),
  );
  const link = resend.data?.invitation?.link;
  if (!m.invitation?.not_mailed && !link) return null;
  return (
    <Alert color="orange" variant="light" p="sm" mb="sm">
      <Stack gap="xs">
        <Text size="sm">
          {link
            ? "It could not be mailed, so pass on this link yourself. It is shown only now."
            : "The invitation has not been mailed. A busy mail server is retried for half an hour."}
        </Text>
        {link && <Copyable text={new URL(link, `${node}/`).href} label="Secret" />}
        <Failure error={resend.error} />
        {invites && (
          <Button variant="default" w="fit-content" loading={resend.isPending} onClick={() => resend.mutate()}>
            Send it again
          </Button>
        )}
      </Stack>
    </Alert>
  );
}
