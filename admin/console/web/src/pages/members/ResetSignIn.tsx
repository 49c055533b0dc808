// Resets the password and the second factors of somebody who has lost them. Only operators may.
import { Button, Group, Modal, Stack, Text } from "@mantine/core";
import { node, post, type Schemas } from "../../api/client";
import { useChange } from "../../api/queries";
import { nameOfMember } from "../../api/teams";
import { Confirm } from "../../parts/Confirm";
import { Copyable, quote } from "../../parts/Same";

export function ResetSignIn({ of: member, close }: { of: Schemas["Member"]; close: () => void }) {
  const name = nameOfMember(member);
  const body = { email: member.email! };
  const reset = useChange<void, Schemas["Invitation"]>(() => post("/v1/persons/reset", undefined, body));
  if (!reset.data) {
    return (
      <Confirm
        title={`Reset the password and 2FA of ${name}?`}
        action="Reset"
        close={close}
        change={{ ...reset, mutate: () => reset.mutate() }} // it stays open, for the link
        same={{ cli: `member reset ${quote(body.email)}`, call: { method: "POST", path: "/v1/persons/reset", body } }}
      >
        This removes their password, authenticator app, passkeys and personal tokens, and signs them out of all their
        accounts. Their roles and API keys are kept. Anyone with the new link can sign in as {name}, so first make sure
        that the request came from them.
      </Confirm>
    );
  }
  const { link } = reset.data;
  return (
    <Modal opened onClose={close} title={`The password and 2FA of ${name} were reset`} closeOnClickOutside={!link}>
      <Stack gap="sm">
        <Text size="sm">
          {link ? "No mail was sent, so give them this link yourself." : "A link is on its way by mail."} It lets them
          set a new password, works once, and expires in a day.
        </Text>
        {link && <Copyable text={new URL(link, `${node}/`).href} label="Secret" />}
        <Group justify="end">
          <Button onClick={close}>Done</Button>
        </Group>
      </Stack>
    </Modal>
  );
}
