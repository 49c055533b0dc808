// Erases a person in three steps: who, what would go and what would stay, and the result.
import { Alert, Button, Group, Modal, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { post, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { Field } from "./controls";
import { Form, SaveButtons } from "./Form";
import { quote, Same } from "./Same";
import { Failure } from "./Say";

/** Only owners erase. An admin token acts as one. */
export const mayErase = (me: ReturnType<typeof useMe>) => me.roles.some((r) => r.role === "owner") || me.role === "root" || me.role === "admin";

export function EraseButton() {
  const { query, set } = useAddress();
  const open = query.new === "erasure", setOpen = (to: boolean) => set({ new: to ? "erasure" : undefined }, { replace: true });
  if (!mayErase(useMe())) return null;
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>Erase a person</Button>
      {open && <Erase firstKind="end_user" close={() => setOpen(false)} />}
    </>
  );
}

export function Erase({ firstKind, close }: { firstKind: string; close: () => void }) {
  const { id, name } = useAccount();
  const [kind, setKind] = useState(firstKind);
  const [value, setValue] = useState("");
  const [repeated, setRepeated] = useState("");
  const subject = `${kind}:${value}`;
  const send = (dryRun: boolean) => (_: void, account: string) => post("/v1/accounts/{account}/erasures", { account }, { subject, dry_run: dryRun });
  const preview = useChange(send(true)), erase = useChange(send(false));
  const same = <Same cli={`erase ${quote(id)} ${quote(value ? subject : `${kind}:VALUE`)}${preview.data ? "" : " --dry-run"}`} call={{ method: "POST", path: `/v1/accounts/${id}/erasures`, body: { subject, dry_run: !preview.data } }} />;
  const title = erase.data ? `${value} is erased` : preview.data ? `Erase ${value}?` : "Erase a person";
  return (
    <Modal opened onClose={close} title={title} styles={{ title: { overflowWrap: "anywhere" } }}>
      {erase.data ? (
        <Stack gap="sm">
          <Text size="sm" role="status">Each node now removes the name from its files. A node that is down does so when it returns.</Text>
          <Effects of={erase.data} />
          <Group justify="end"><Button onClick={close}>Done</Button></Group>
        </Stack>
      ) : preview.data ? (
        <Form submit={() => erase.mutate()}>
          <Effects of={preview.data} />
          <Field label={`This cannot be undone. To confirm, type ${value}`} autoFocus autoComplete="off" value={repeated} onChange={setRepeated} styles={{ label: { overflowWrap: "anywhere" } }} />
          <Failure error={erase.error} />
          <Group justify="end">
            <Button variant="default" onClick={close}>Cancel</Button>
            <Button type="submit" color="red" disabled={repeated !== value} loading={erase.isPending}>Erase</Button>
          </Group>
          {same}
        </Form>
      ) : (
        <Form submit={() => preview.mutate()}>
          <Text size="sm">Erasing removes a person’s name from the records of {name}, on every node. Amounts, statements and the ledger’s hashes do not change. You can review the changes before you confirm.</Text>
          <Select label="Who" value={kind} onChange={(v) => setKind(v ?? kind)} data={[{ value: "member", label: "A former member" }, { value: "end_user", label: "An end user" }]} />
          <Field label={kind === "member" ? "Email" : "End user"} description={kind === "member" ? "You can erase a member only after removing them from the account." : "Exactly as calls send it, such as u-17."}
            data-autofocus required withAsterisk={false} autoComplete="off" value={value} onChange={setValue} />
          <SaveButtons save={preview} label="Review" close={close} />
          {same}
        </Form>
      )}
    </Modal>
  );
}

/** The kinds in an erasure's counts, for one thing and for several. */
const kinds: Record<string, [string, string]> = {
  vendor_logins: ["login at a vendor", "logins at vendors"],
  help_text: ["mention in the help text", "mentions in the help text"],
  members: ["membership", "memberships"], budgets: ["budget", "budgets"], pseudonyms: ["link to a pseudonym", "links to pseudonyms"],
  keys: ["key’s name", "keys’ names"], entities: ["mention in a place’s details", "mentions in places’ details"], policies: ["mention in a policy", "mentions in policies"],
  requests: ["request’s reason", "requests’ reasons"], raises: ["reason for a temporary limit", "reasons for temporary limits"], tokens: ["mention in a token’s name", "mentions in tokens’ names"],
  channels: ["address in an alert channel", "addresses in alert channels"], alerts: ["mention in an alert", "mentions in alerts"], deliveries: ["mention in a delivery", "mentions in deliveries"],
};

function Effects({ of: x }: { of: Schemas["Erasure"] }) {
  const removed = Object.entries(x.removed).map(([kind, n]) => `${n.toLocaleString("en")} ${kinds[kind]?.[Number(n) === 1 ? 0 : 1] ?? kind}`);
  return (
    <Text size="sm" component="div">
      {Number(x.clear_lines) > 0 && <Alert color="orange" p="xs" mb="sm">This person’s name will remain in some usage records, because those records were saved without a pseudonym.</Alert>}
      <Text size="sm" fw={700}>{x.dry_run ? "Will be removed" : "Removed"}</Text>
      <ul className="says">{removed.length ? removed.map((what) => <li key={what}>{what}</li>) : <li>Nothing was found. Check the spelling.</li>}</ul>
      <Text size="sm" fw={700} mt="sm">Not removed</Text>
      <ul className="says">
        {x.pseudonym && <li>their usage, which stays in the ledger as {x.pseudonym}</li>}
        {x.remaining.map((what) => <li key={what}>{what}</li>)}
      </ul>
    </Text>
  );
}
