// A fee, a refund, or a move of spend.
import { Autocomplete, Group, SegmentedControl } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../../api/amount";
import { post } from "../../api/client";
import { useAccount, useChange } from "../../api/queries";
import { isoDay } from "../../api/time";
import { useSpentProviders } from "../../api/spentProviders";
import { Field } from "../../parts/controls";
import { EntityField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { flags, quote, Same } from "../../parts/Same";
import { Failure, Warnings } from "../../parts/Say";
import { lastDayOf, stopText, useDryRun } from "./booking";

type Side = { entity?: string; member?: string };

const isNamed = (side: Side) => !!(side.entity ?? side.member);

export function EntryForm({ month, close }: { month: string; close: () => void }) {
  const { id: account, zone } = useAccount();
  const today = isoDay(new Date(), zone);
  const providers = useSpentProviders();
  const [id] = useState(() => `ent_${crypto.getRandomValues(new BigUint64Array(1))[0]!.toString(36)}`);
  const [kind, setKind] = useState("Refund");
  const [to, setTo] = useState<Side>({});
  const [from, setFrom] = useState<Side>({});
  const [provider, setProvider] = useState("");
  const [date, setDate] = useState(today.startsWith(month) ? today : lastDayOf(month));
  const [text, setText] = useState("");
  const [reason, setReason] = useState("");
  const moves = kind === "Move";
  const amount = parseAmount("usd", text) ?? 0n;
  const usd = kind === "Refund" ? -amount : amount;
  const source = moves ? from : {};
  const body = {
    id,
    ...to,
    from_entity: source.entity,
    from_member: source.member,
    provider,
    date,
    usd: usd as unknown as number,
    reason,
  };
  const send = (dry_run: boolean) => post("/v1/accounts/{account}/manual-entries", { account }, { ...body, dry_run });
  const save = useChange<void, unknown>(() => send(false), close);
  const isFilled = [amount, provider, date, reason, isNamed(to), !moves || isNamed(from)].every(Boolean);
  const preview = useDryRun(body, isFilled && !save.isPending, () => send(true));
  const stops = preview.data?.stops?.map((b) => `This stops the calls of ${stopText(b)}.`) ?? [];
  const options = flags({
    amount: typed("usd", usd).replace("−", "-"),
    ...to,
    "from-entity": source.entity,
    "from-member": source.member,
    provider,
    date,
    reason,
  });
  return (
    <FormDialog title="Book by hand" size="lg" close={close} submit={() => preview.data && save.mutate()}>
      <SegmentedControl aria-label="Kind" value={kind} onChange={setKind} data={["Refund", "Fee", "Move"]} />
      {moves && <SideFields title="From" side={from} change={setFrom} />}
      <SideFields title={moves ? "To" : "For"} side={to} change={setTo} />
      <Group grow align="start">
        <Field
          label="Amount"
          unit="usd"
          value={text}
          onChange={setText}
          error={text && !amount && "Enter an amount above 0."}
        />
        <Autocomplete label="Provider" data={providers} value={provider} onChange={setProvider} />
        <Field label="Date" type="date" max={today} value={date} onChange={setDate} />
      </Group>
      <Field label="Reason" placeholder="Credit note 1042" maxLength={200} value={reason} onChange={setReason} />
      <Warnings of={[...stops, ...(preview.data?.warnings ?? [])]} />
      <Failure error={preview.error} />
      <SaveButtons save={save} label="Book" disabled={!preview.data} close={close} />
      <Same
        cli={`ledger book ${quote(account)}${options}`}
        call={{ method: "POST", path: `/v1/accounts/${account}/manual-entries`, body }}
      />
    </FormDialog>
  );
}

function SideFields({ title, side, change }: { title: string; side: Side; change: (to: Side) => void }) {
  return (
    <Group grow align="start">
      <EntityField
        label={`${title} team`}
        placeholder={side.member ? "The person’s own team" : "A team or customer"}
        value={side.entity ?? ""}
        onChange={(id) => change({ ...side, entity: id || undefined })}
      />
      <Field
        label={`${title} person`}
        placeholder="An email (optional)"
        value={side.member ?? ""}
        onChange={(text) => change({ ...side, member: text.trim() || undefined })}
      />
    </Group>
  );
}
