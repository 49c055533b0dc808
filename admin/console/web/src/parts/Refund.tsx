import { Modal } from "@mantine/core";
import { useState } from "react";
import { post, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useChange, type Line } from "../api/queries";
import { quantity } from "../api/words";
import { place } from "../place";
import { Confirm } from "./Confirm";
import { Field, SmallButton } from "./controls";
import { flags, lastArgument, quote } from "./Same";
import { Warnings } from "./Say";
import { sumOf } from "./Table";

export const isRefund = (line: Line) => !!line.correction?.startsWith("refund~");

/** Offers to give a call's credits back, if it has any. `later` has its corrections, among other lines. */
export function Refund({ line, later, capability }: { line: Line; later: Line[]; capability: string }) {
  const me = useMe();
  const { id: account } = useAccount();
  const [asking, setAsking] = useState(false);
  const [reason, setReason] = useState("");
  const body = { event_id: line.event_id, event_seq: line.seq, reason };
  const change = useChange<void, Schemas["Refund"]>(() => post("/v1/accounts/{account}/refunds", { account }, body));
  const corrections = later.filter((l) => l.corrects === line.seq);
  const charged = sumOf([line, ...corrections], (l) => l.usage[capability]);
  const may = me.can("credit:grant") || me.holds("ledger:correct");
  if (line.corrects || capability === "usd") return null;
  const lapsed = change.data?.lapsed?.[capability];
  if (lapsed) {
    const warning = `${quantity(capability, lapsed)} went back to a grant that has ended, and cannot be spent. Grant new credits to make up for that.`;
    return (
      <Modal opened title="Refunded" onClose={change.reset}>
        <Warnings of={[warning]} />
      </Modal>
    );
  }
  if (charged <= 0n) return corrections.some(isRefund) && <span className="dim">Refunded</span>;
  if (!may || place.root) return null;
  return (
    <>
      <SmallButton aria-label={`Refund ${line.event_id}`} onClick={() => setAsking(true)}>
        Refund
      </SmallButton>
      {asking && (
        <Confirm
          calm
          title="Refund this call?"
          action="Refund"
          close={() => setAsking(false)}
          change={change}
          same={{
            cli: `credit refund${flags({ reason, seq: line.seq })} ${quote(account)} ${lastArgument(line.event_id)}`,
            call: { method: "POST", path: `/v1/accounts/${account}/refunds`, body },
          }}
        >
          The customer gets <b>{quantity(capability, charged)}</b> back, along with any feature usage. The provider’s
          cost stays in the ledger.
          <Field mt="sm" label="Reason" placeholder="Ticket 4812" maxLength={200} value={reason} onChange={setReason} />
        </Confirm>
      )}
    </>
  );
}
