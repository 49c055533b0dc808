// What came of inviting several people: each is invited by itself, so one wrong address holds up nobody.
import { Alert, Button, Group, Modal, Stack, Text } from "@mantine/core";
import { node, post, type Problem, type Schemas } from "../../api/client";
import { problemText } from "../../api/problems";
import type { Held } from "../../api/roles";
import { count } from "../../api/words";
import { Copyable } from "../../parts/Same";
import { Warnings } from "../../parts/Say";

export const maxInvited = 200;

export type Invited = { email: string; member?: Schemas["Member"]; failure?: string };

export async function inviteAll(account: string, emails: string[], grant: Held): Promise<Invited[]> {
  const all: Invited[] = [];
  for (const email of emails) {
    all.push(await post("/v1/accounts/{account}/members", { account }, { email, roles: [grant] })
      .then((member) => ({ email, member }), (e: Problem) => ({ email, failure: problemText(e) })));
  }
  return all;
}

/** Names those who had been invited before, because the link that they were sent has ended. */
export function ReplacedLinks({ of: all }: { of: Invited[] }) {
  const emails = all.filter((i) => i.member?.invitation?.replaces_link).map((i) => i.email);
  if (!emails.length) return null;
  return <Warnings of={[`The link that was sent earlier to ${emails.join(", ")} no longer works. They need the new one.`]} />;
}

export function ManyInvited({ all, close }: { all: Invited[]; close: () => void }) {
  const failed = all.filter((i) => i.failure !== undefined);
  const links = all.flatMap(({ email, member }) => (member?.invitation?.link ? [`${email}\t${new URL(member.invitation.link, `${node}/`).href}`] : []));
  return (
    <Modal opened onClose={close} size="lg" title={`${count(all.length - failed.length, "person", "people")} invited`} closeOnClickOutside={false}>
      <Stack gap="sm">
        {failed.length > 0 && <Alert color="red" variant="light" p="sm">{failed.map((f) => <div key={f.email}><b>{f.email}</b>: {f.failure}</div>)}</Alert>}
        <ReplacedLinks of={all} />
        {links.length > 0
          ? <><Alert color="teal" variant="light" p="sm">No email was sent, so send each person their link yourself. The links are shown only now, and each works once.</Alert><Copyable text={links.join("\n")} label="Secret" /></>
          : failed.length < all.length && <Text size="sm">New members get an email with an invitation link.</Text>}
        <Group justify="end"><Button onClick={close} data-autofocus>Done</Button></Group>
      </Stack>
    </Modal>
  );
}
