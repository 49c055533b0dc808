// A request for more of a budget, by somebody who may not change its limit.
import { Button, Group, Modal, Select, Text } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { decimalsOf, parseAmount, roundUp, show, typed, type Amount } from "../../api/amount";
import { post, type Schemas } from "../../api/client";
import { useAccount, useChange } from "../../api/queries";
import { fromNow } from "../../api/time";
import { budgetName, quantity } from "../../api/words";
import { Field } from "../controls";
import { FormDialog, SaveButtons } from "../Form";
import { Same } from "../Same";
import { Result } from "../Say";

/** Of a shared budget, the limit may be unknown. */
type Asked = Parameters<typeof budgetName>[0] & {
  assignment?: string;
  limit?: Amount | null;
  remaining?: Amount | null;
  resets_at?: string | null;
  leads_may_add?: Amount;
};
type Props = { budget: Asked; needs?: bigint; close: () => void; children?: ReactNode };

const hourMS = 3_600_000;
const durations = { "Until it resets": "", "1 hour": "1", "1 day": "24", "1 week": "168", "30 days": "720" };

/** A round amount that leaves room for more than the call that was refused. */
function proposalFor({ capability, limit }: Asked, needs = 0n): bigint {
  const base = BigInt(limit ?? 0) || 20n * 10n ** BigInt(decimalsOf(capability));
  const twiceMissing = 2n * (needs - BigInt(limit ?? 0));
  return roundUp(capability, twiceMissing > base / 4n ? twiceMissing : base / 4n || 1n);
}

export function AskForMore({ budget: b, needs, close, children }: Props) {
  const { id: account } = useAccount();
  const ofLead = BigInt(b.leads_may_add ?? 0);
  const proposal = proposalFor(b, needs);
  const fitsLead = ofLead === 0n || proposal <= ofLead || !!needs;
  const [text, setText] = useState(typed(b.capability, fitsLead ? proposal : ofLead));
  const [hours, setHours] = useState(b.resets_at ? "" : "24");
  const [reason, setReason] = useState("");
  const [opened] = useState(Date.now);
  const amount = parseAmount(b.capability, text);
  const body = (from: number) => ({
    assignment: b.assignment,
    amount: (amount ?? 0n) as unknown as number,
    until: hours ? new Date(from + Number(hours) * hourMS).toISOString() : undefined,
    reason,
  });
  const ask = useChange<void, Schemas["Request"]>(() =>
    post("/v1/accounts/{account}/requests", { account }, body(Date.now())),
  );
  if (ask.data) {
    const approvers = ask.data.review?.approvers.map((p) => p.name || p.email).join(", ");
    return (
      <Modal opened onClose={close} title="Ask for more">
        <Result>
          You asked for {quantity(b.capability, ask.data.amount ?? 0)} more. {approvers || "An admin"} can approve it.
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
        <Result>The limit would be {show(b.capability, BigInt(b.limit) + amount)}.</Result>
      )}
      <SaveButtons save={ask} label="Send request" disabled={!amount} close={close} />
      <Same call={{ method: "POST", path: `/v1/accounts/${account}/requests`, body: body(opened) }} />
    </FormDialog>
  );
}
