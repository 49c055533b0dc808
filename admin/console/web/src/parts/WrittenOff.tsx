// Says which lost ledger lines a page lacks, and writes a lost segment off.
import { Alert } from "@mantine/core";
import { useState } from "react";
import { get, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { moment } from "../api/time";
import { Confirm } from "./Confirm";
import { Field, SmallButton } from "./controls";
import { flags, lastArgument } from "./Same";

export function WrittenOff({ ranges }: { ranges?: Schemas["WriteOff"][] | null }) {
  const { zone } = useAccount();
  if (!ranges?.length) return null;
  return (
    <Alert color="yellow" variant="light" p="sm" my="xs" style={{ flexShrink: 0 }}>
      {ranges.map((w) => (
        <div key={String(w.from_seq)}>
          Ledger lines {String(w.from_seq)} to {String(w.through_seq)}, of calls from {moment(w.first_at, zone)} to {moment(w.last_at, zone)}, were lost and written off, and are not included.
        </div>
      ))}
    </Alert>
  );
}

/** The write-offs that touch a time. Only a member who may read the whole ledger is told of them. */
export function WrittenOffBetween({ from, to, enabled }: { from: Date; to?: Date; enabled: boolean }) {
  const { data } = useAsk(["write-offs"], (account) => get("/v1/accounts/{account}/ledger/write-offs", { account }), { enabled, refetchInterval: false });
  return <WrittenOff ranges={data?.items.filter((w) => new Date(w.last_at) >= from && (!to || new Date(w.first_at) < to))} />;
}

/** Offers to write off the segment for which a request has failed. The node refuses that unless the segment is lost. */
export function WriteOffOffer({ error }: { error?: Problem | null }) {
  const me = useMe();
  const [chosen, choose] = useState<string>();
  const segment = error?.segment;
  return (
    <>
      {segment && me.holds("ledger:write") && <div className="chips"><SmallButton color="red" onClick={() => choose(segment)}>Write off the missing segment…</SmallButton></div>}
      {chosen && <WriteOffForm segment={chosen} close={() => choose(undefined)} />}
    </>
  );
}

function WriteOffForm({ segment, close }: { segment: string; close: () => void }) {
  const { id: account } = useAccount();
  const [reason, setReason] = useState("");
  const body = { segment, reason: reason.trim() };
  const same = { cli: `ledger write-off${flags({ account, reason: body.reason })} ${lastArgument(segment)}`, call: { method: "POST", path: `/v1/accounts/${encodeURIComponent(account)}/ledger/write-offs`, body } };
  return (
    <Confirm title="Write off a lost segment" action="Write off" disabled={!body.reason} close={close} same={same}>
      <code style={{ overflowWrap: "anywhere" }}>{segment}</code>
      <ul className="says">
        <li><b>This cannot be undone.</b> First have an operator try to recover the file from a backup, and let a running restore finish.</li>
        <li>Statements that are not finalized yet will leave out the usage recorded in this file, and will note that it is missing. Balances and usage totals still include that usage.</li>
        <li>Only someone with an owner’s permissions can write off this file. Bursar refuses the write-off if a copy of the file still exists.</li>
      </ul>
      <Field mt="sm" label="How it was lost" description="For the audit trail" required value={reason} onChange={setReason} />
    </Confirm>
  );
}
