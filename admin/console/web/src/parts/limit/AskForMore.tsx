// A request for more of a budget, by somebody who may not change its limit.
import { Button, Group, Modal, Select, Text } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { decimalsOf, parseAmount, roundUp, show, typed, type Amount } from "../../api/amount";
import { post, type Schemas } from "../../api/client";
import { useAccount, useChange } from "../../api/queries";
import { approverNames, useRequests } from "../../api/requests";
import { fromNow } from "../../api/time";
import { budgetName, quantity } from "../../api/words";
import { Field } from "../controls";
import { FormDialog, SaveButtons } from "../Form";
import { Same } from "../Same";
import { Result } from "../Say";
import { usePerChoice } from "../usePerChoice";

/** Of a shared budget, the limit may be unknown. */
type Asked = Parameters<typeof budgetName>[0] & {
  assignment?: string;
  limit?: Amount | null;
  used?: Amount | null;
  remaining?: Amount | null;
  resets_at?: string | null;
  leads_may_add?: Amount;
};
type Props = { budget: Asked; needs?: bigint; close: () => void; children?: ReactNode };

const hourMS = 3_600_000;
const durations = { "Until it resets": "", "1 hour": "1", "1 day": "24", "1 week": "168", "30 days": "720" };

/** A round amount that leaves room beyond what is used, and for more than the call that was refused. */
function proposalFor({ capability, limit, used }: Asked, needs = 0n): bigint {
  const base = BigInt(limit ?? 0) || 20n * 10n ** BigInt(decimalsOf(capability));
  const least = needs > BigInt(used ?? 0) ? needs : BigInt(used ?? 0);
  const twiceMissing = 2n * (least - BigInt(limit ?? 0));
  return roundUp(capability, twiceMissing > base / 4n ? twiceMissing : base / 4n || 1n);
}

export function AskForMore({ budget: b, needs, close, children }: Props) {
  const { id: account } = useAccount();
  const ofLead = BigInt(b.leads_may_add ?? 0);
  const proposal = proposalFor(b, needs);
  const overage = b.limit == null ? 0n : BigInt(b.used ?? 0) - BigInt(b.limit);
  const leadCanHelp = ofLead > 0n && ofLead > overage && !needs;
  const proposed = typed(b.capability, leadCanHelp && ofLead < proposal ? ofLead : proposal);
  const [text, setText] = usePerChoice(b.assignment ?? "", proposed);
  const [hours, setHours] = usePerChoice(b.assignment ?? "", b.resets_at ? "" : "24");
  const [reason, setReason] = useState("");
  const [opened] = useState(Date.now); // a repeat after a lost response must be the same request
  const amount = parseAmount(b.capability, text);
  const body = {
    assignment: b.assignment,
    amount: (amount ?? 0n) as unknown as number,
    until: hours ? new Date(opened + Number(hours) * hourMS).toISOString() : undefined,
    reason,
  };
  const ask = useChange<void, Schemas["Request"]>(() => post("/v1/accounts/{account}/requests", { account }, body));
  const pending = useRequests("pending").data?.find((r) => r.assignment === b.assignment && r.review?.may_withdraw);
  const sent = ask.data ?? pending;
  if (sent) {
    const isEarlier = ask.isIdle;
    return (
      <Modal opened onClose={close} title="Ask for more">
        {isEarlier && children}
        <Result>
          You {isEarlier && "already "}asked for {quantity(b.capability, sent.amount ?? 0)} more.{" "}
          {approverNames(sent) || "An admin"} can approve it.
          {isEarlier && " To ask for another amount, withdraw that request first."}
        </Result>
        <Group justify="end" mt="sm">
          <Button onClick={close} autoFocus>
            Done
          </Button>
        </Group>
      </Modal>
    );
  }
  // A lead's approval ends when the budget resets.
  const outlastsLead = (value: string) =>
    ofLead > 0n && !!b.resets_at && opened + Number(value) * hourMS > Date.parse(b.resets_at);
  const choices = Object.entries(durations).map(([label, value]) => ({
    value,
    label: outlastsLead(value) ? `${label}, from an owner` : label,
  }));
  return (
    <FormDialog title="Ask for more" close={close} submit={() => amount && ask.mutate()}>
      {children}
      <Text size="sm">
        <b>{budgetName(b)}</b>: {quantity(b.capability, b.remaining ?? 0)} remaining.
        {b.resets_at && ` It resets ${fromNow(b.resets_at)}.`}
      </Text>
      <Group grow align="start">
        <Field
          data-autofocus
          label="Amount"
          unit={b.capability}
          description={ofLead > 0n && `A lead can approve up to ${quantity(b.capability, ofLead)}.`}
          inputWrapperOrder={["label", "input", "description", "error"]}
          value={text}
          onChange={setText}
          error={text && !amount && "Enter a number above 0, such as 25."}
        />
        <Select
          label="For how long"
          value={hours}
          onChange={(v) => setHours(v!)}
          data={choices.filter((c) => c.value || b.resets_at)}
        />
      </Group>
      <Field label="Reason" maxLength={1000} value={reason} onChange={setReason} />
      {!!amount && b.limit != null && (
        <Result>
          The limit would be {show(b.capability, BigInt(b.limit) + amount)}.
          {amount <= overage && ` That is not enough, because ${show(b.capability, b.used ?? 0)} is already used.`}
        </Result>
      )}
      <SaveButtons save={ask} label="Send request" disabled={!amount} close={close} />
      <Same call={{ method: "POST", path: `/v1/accounts/${account}/requests`, body }} />
    </FormDialog>
  );
}
