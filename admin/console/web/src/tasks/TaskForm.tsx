// The frame of a task: its fields, the commands that do the same, and what is left for the user to do.
import { Alert, Button, Group, Modal, Stack, Text } from "@mantine/core";
import { IconCircleCheck } from "@tabler/icons-react";
import { useState, type ReactNode } from "react";
import { node } from "../api/client";
import { useCreation } from "../api/edit";
import { count } from "../api/words";
import { inviteAll, ReplacedLinks, type Invited } from "../pages/members/InviteMany";
import { useCheckedSave, type Objection } from "../parts/CheckedSave";
import { Form, SaveButtons } from "../parts/Form";
import { Copyable, Same } from "../parts/Same";
import { useAddress } from "../address";
import { Note } from "../parts/Say";
import { inviteSteps, run, type Invitees, type Step } from "./steps";

type Props = {
  title: string; about: string; action: string; valid: boolean;
  steps: Step[]; invitees: Invitees[];
  check?: (account: string) => Promise<Objection | undefined>;
  /** Of a task that names what it creates. */
  creation?: ReturnType<typeof useCreation>;
  /** What holds once the task is done, and what comes next. */
  outcome: string; next?: ReactNode;
  close: () => void; done?: () => void; children: ReactNode;
};

export function TaskForm({ title, about, action, valid, steps, invitees, check, creation, outcome, next, close, done = close, children }: Props) {
  const { account } = useAddress();
  const [result, setResult] = useState<{ invited: Invited[]; outcome: string }>();
  const unnamed = useCreation();
  const all = [...steps, ...inviteSteps(account, invitees)];
  const save = useCheckedSave({
    of: all, check,
    save: async () => {
      await run(steps, (creation ?? unnamed).send);
      const invited: Invited[] = [];
      for (const { emails, role } of invitees) invited.push(...await inviteAll(account, emails, role));
      setResult({ invited, outcome });
    },
  });
  return (
    <Modal opened onClose={result ? done : close} title={title} size="lg" closeOnClickOutside={!result}>
      {result ? (
        <Stack gap="sm">
          <Alert role="status" color="teal" variant="light" p="sm" icon={<IconCircleCheck size={18} />}>{result.outcome}</Alert>
          <Invitations all={result.invited} />
          {next}
          <Group justify="end"><Button onClick={done} autoFocus>Done</Button></Group>
        </Stack>
      ) : (
        <Form submit={() => valid && save.submit()}>
          <Note>{about}</Note>
          {children}
          <SaveButtons save={save} label={action} disabled={!valid} close={close} />
          {valid && <SameSteps steps={all} />}
        </Form>
      )}
    </Modal>
  );
}

/** The commands and requests that do what some steps do. */
export function SameSteps({ steps }: { steps: Step[] }) {
  const [first, ...further] = steps.map(({ call }) => ({ ...call, body: withoutSecrets(call.body) }));
  const cli = steps.every((s) => s.cli) ? steps.map((s) => s.cli).join(" &&\nbursar ") : undefined;
  return first && <Same cli={cli} call={first} further={further} />;
}

const withoutSecrets = (body: unknown) => (body && typeof body === "object" && "credential" in body ? { ...body, credential: "…" } : body);

function Invitations({ all }: { all: Invited[] }) {
  const failed = all.filter((i) => i.failure !== undefined);
  const links = all.flatMap(({ email, member }) => (member?.invitation?.link ? [`${email}\t${new URL(member.invitation.link, `${node}/`).href}`] : []));
  const mailed = all.filter((i) => i.member?.invitation && !i.member.invitation.link).length;
  return (
    <>
      {failed.length > 0 && (
        <Alert role="alert" color="red" variant="light" p="sm" className="objection">
          {failed.map((f) => <div key={f.email}><b>{f.email}</b> was not added. {f.failure}</div>)}
        </Alert>
      )}
      <ReplacedLinks of={all} />
      {mailed > 0 && <Text size="sm">{count(mailed, "invitation is", "invitations are")} on the way by email.</Text>}
      {links.length > 0 && <><Text size="sm">Send each person their link, because the cluster sends no mail. The links are shown only now, and each works once.</Text><Copyable text={links.join("\n")} label="Secret" /></>}
    </>
  );
}
