// Deleting a frozen account, and undoing that within the grace period.
import { Button, Code, Text } from "@mantine/core";
import { useState } from "react";
import { get, post } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { date, hourMinute } from "../../api/time";
import { Confirm } from "../../parts/Confirm";
import { Field } from "../../parts/controls";
import { Failure } from "../../parts/Say";
import { quote } from "../../parts/Same";

/** When a deleted account will be purged. */
export function usePurgeAt() {
  return useAsk(["purge"], (account) => get("/v1/accounts/{account}", { account }), { placeholderData: undefined }).data?.purge_at;
}

export function CloseAccount() {
  const { id, zone, frozen } = useAccount();
  const me = useMe();
  const [asking, setAsking] = useState(false);
  const purgeAt = usePurgeAt();
  const undelete = useChange((_: void, account) => post("/v1/accounts/{account}/undelete", { account }));
  const exporting = <Text size="sm" mt={6}>To keep the ledger, statements, audit trail and configuration, run <Code>bursar account export {quote(id)} DIR</Code>.</Text>;
  if (purgeAt) {
    return (
      <section className="danger" aria-label="Delete the account">
        <h3>The account is deleted</h3>
        <Text size="sm">It will be purged on <b>{date(purgeAt, zone)} at {hourMinute(purgeAt, zone)}</b> ({zone}). Until then {me.operates ? "you" : "a cluster operator"} can undelete it, and it stays frozen.</Text>
        {exporting}
        <Failure error={undelete.error} />
        {me.operates && <Button mt="xs" variant="light" loading={undelete.isPending} onClick={() => undelete.mutate()}>Undelete</Button>}
      </section>
    );
  }
  if (!me.operates) return null;
  return (
    <section className="danger" aria-label="Delete the account">
      <h3>Delete the account</h3>
      <Text size="sm">After a grace period, its data is purged from every node and the archive.{!frozen && " Freeze it first."}</Text>
      {exporting}
      <Button mt="xs" variant="light" color="red" disabled={!frozen} onClick={() => setAsking(true)}>Delete</Button>
      {asking && <ConfirmDeletion close={() => setAsking(false)} />}
    </section>
  );
}

function ConfirmDeletion({ close }: { close: () => void }) {
  const { id, name } = useAccount();
  const [typed, setTyped] = useState("");
  return (
    <Confirm title={`Delete ${name}?`} action="Delete" disabled={typed !== id} close={close} same={{ cli: `account delete ${quote(id)}`, call: { method: "DELETE", path: `/v1/accounts/${id}` } }}>
      <ul className="says">
        <li>You can undelete it during the grace period, which is 30 days unless the nodes have another <Code>--purge-after</Code>.</li>
        <li>Then its ledger, statements, budgets, keys and members are purged. <b>That cannot be undone</b>, and its ID cannot be used again.</li>
        <li>The account’s audit trail is kept. Backups and exports are not deleted.</li>
      </ul>
      <Field mt="sm" label={<>Type <b>{id}</b> to confirm</>} value={typed} onChange={setTyped} autoComplete="off" />
    </Confirm>
  );
}
