// An invitation that is still open: whether it was mailed, and a new link in its place.
import { Alert, Button, Stack, Text } from "@mantine/core";
import { node, post, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useChange } from "../../api/queries";
import { Copyable } from "../../parts/Same";
import { Failure } from "../../parts/Say";

type Member = Schemas["Member"];

function stateOf(m: Member, renewed?: Member): string {
  if (renewed?.invitation?.link) {
    return "No email was sent, so send them this new link yourself. Copy it now, because it will not be shown again. Their previous link no longer works.";
  }
  if (m.invitation?.not_mailed)
    return "The invitation email has not been sent. If the mail server is busy, Bursar retries for half an hour. If the email still does not arrive, invite them again.";
  if (renewed) return "An email with a new link is on its way. The earlier one no longer works.";
  const hasExpired = Date.parse(m.invitation?.expires_at ?? "") < Date.now();
  return hasExpired ? "The invitation has expired." : "They have not accepted the invitation yet.";
}

export function Invitation({ of: m }: { of: Member }) {
  const me = useMe();
  const renew = useChange<void, Member>((_, account) =>
    post("/v1/accounts/{account}/members", { account }, { email: m.email }),
  );
  if (m.status !== "invited") return null;
  const link = renew.data?.invitation?.link;
  const mayRenew = me.can("member:write") && !m.outlasts_removal; // a link brings all of their roles
  return (
    <Alert role="note" color={m.invitation?.not_mailed ? "orange" : "blue"} variant="light" p="sm" mb="sm">
      <Stack gap="xs">
        <Text size="sm">{stateOf(m, renew.data)}</Text>
        {link && <Copyable text={new URL(link, `${node}/`).href} label="Secret" />}
        <Failure error={renew.error} />
        {mayRenew && (
          <Button variant="default" w="fit-content" loading={renew.isPending} onClick={() => renew.mutate()}>
            {me.sendsMail ? "Send a new link" : "Create a new link"}
          </Button>
        )}
      </Stack>
    </Alert>
  );
}
