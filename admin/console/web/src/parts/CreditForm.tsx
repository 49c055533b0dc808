// Grants credits by hand, and says when a balance counts as low.
import { Button, Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../api/amount";
import { api, get, take, type Schemas } from "../api/client";
import { manualID } from "../api/credits";
import { parseDecimal } from "../api/decimal";
import { editBudget, put, useCreation } from "../api/edit";
import { useMe } from "../api/me";
import { useCurrency } from "../api/plans";
import { useAccount, useAsk, useChange, type Balance } from "../api/queries";
import { quantity } from "../api/words";
import { Field } from "./controls";
import { flags, quote, Same } from "./Same";
import { SameBudget } from "./SameBudget";
import { Failure, SavedWith } from "./Say";
import { thresholdsOf } from "./BudgetFields";
import { More } from "./More";

const kinds = [
  { value: "", label: "Never expires" }, { value: "7", label: "Expires in 7 days" }, { value: "30", label: "Expires in 30 days" }, { value: "90", label: "Expires in 90 days" },
  { value: "365", label: "Expires in a year" }, { value: "month", label: "Renews every month" },
];

/** Without an assignment, the form first creates the entity's prepaid budget. */
type Grantee = Pick<Balance, "entity" | "capability" | "overdraft"> & { assignment?: string };

export function CreditForm({ budget: b, close }: { budget: Grantee; close?: () => void }) {
  const { id: account, zone } = useAccount();
  const sells = useMe().can("assignment:write");
  const currency = useCurrency() ?? "your invoice currency";
  const [text, setText] = useState("");
  const [kind, setKind] = useState("");
  const [reason, setReason] = useState("");
  const [priority, setPriority] = useState("50");
  const [typedPrice, setPriceText] = useState("");
  const priceText = sells ? typedPrice : "0"; // goodwill is free
  const price = parseDecimal(priceText);
  const isPriceWrong = priceText !== "" && !price;
  // The id and the times are fixed when the form opens, so that a second try cannot grant twice.
  const [opened] = useState(() => Math.floor(Date.now() / 1000) * 1000);
  const [id] = useState(() => manualID(opened));
  const amount = parseAmount(b.capability, text);
  const ordered = /^\d{1,3}$/.test(priority) && Number(priority) <= 100;
  const body = {
    amount: (amount ?? 0n) as unknown as number, priority: Number(priority), reason: reason || undefined,
    price: price ? Number(price) : undefined,
    expires_at: Number(kind) ? new Date(opened + Number(kind) * 86_400_000).toISOString() : undefined,
    renews: kind === "month" ? { every: "month" as const, timezone: zone, anchor: new Date(opened).toISOString() } : undefined,
  };
  const creation = useCreation();
  async function createBudget() {
    const assignments = [{ entity: b.entity, capability: b.capability, limit: 0, cadence: "never" }];
    const stored = await creation.send({ ...put(["accounts", account, "assignments"], { assignments }), create_only: true });
    return (stored as Schemas["Assignments"]).assignments[0]!.id!;
  }
  async function send() {
    const path = { account, id: b.assignment ?? (await createBudget()), grant: id };
    return take(api.PUT("/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", { params: { path }, body }));
  }
  const grant = useChange<void, Schemas["CreditGrant"]>(send, (made) => made.warning || close?.());
  if (grant.data?.warning) return <SavedWith warnings={[grant.data.warning]} close={close} />;
  const options = flags({ id, until: body.expires_at, renews: body.renews?.every, anchor: body.renews?.anchor, timezone: body.renews?.timezone, priority: priority !== "50" && priority, price, reason });
  return (
    <form className="limit" aria-label="Grant credits" onSubmit={(e) => { e.preventDefault(); grant.mutate(); }}>
      <Group grow align="start" gap={8}>
        <Field label="Amount" value={text} onChange={setText} unit={b.capability} error={text && !amount ? "Enter a number above 0, such as 1000." : undefined} />
        <Select label="Lifetime" value={kind} onChange={(v) => setKind(v ?? "")} data={kinds.filter((k) => sells || k.value !== "month")} />
      </Group>
      <Field mt={8} label="Reason" description="The customer sees it" placeholder="Order 812" maxLength={1000} value={reason} onChange={setReason} />
      {sells && (
        <Field
          mt={8}
          label="Price"
          description={`What the customer paid, in ${currency}. Enter 0 if the credits were free, or leave it empty if the price is unknown.`}
          inputMode="decimal"
          value={priceText}
          onChange={setPriceText}
          error={isPriceWrong ? "Enter a number, such as 19.99." : undefined}
        />
      )}
      <More hasError={!ordered}>
        <Field label="Priority" description="The grant with the lowest number is spent first" inputMode="numeric" value={priority} onChange={setPriority} error={ordered ? undefined : "Enter 0 to 100."} />
      </More>
      {!!amount && Number(b.overdraft) > 0 && <Text size="sm" mt={8} role="status">This grant first pays off the overdraft of {quantity(b.capability, b.overdraft!)}.</Text>}
      {!b.assignment && <Text size="sm" mt={8}>From now on, calls are refused once the credit balance is spent.</Text>}
      <Failure error={grant.error} />
      <Group gap={8} mt={10} justify="end">
        {close && <Button variant="default" onClick={close}>Cancel</Button>}
        <Button type="submit" loading={grant.isPending} disabled={!amount || !ordered || isPriceWrong}>Grant</Button>
      </Group>
      {b.assignment && <Same cli={`credit grant ${quote(account)} ${quote(b.assignment)} ${amount === undefined ? "AMOUNT" : typed(b.capability, amount)}${options}`}
        call={{ method: "PUT", path: `/v1/accounts/${account}/assignments/${b.assignment}/credit-grants/${id}`, body }} />}
    </form>
  );
}

export function LowBalanceForm({ budget: b, close }: { budget: Balance; close: () => void }) {
  const [text, setText] = useState(b.low_balance ? typed(b.capability, b.low_balance) : "");
  const amount = text === "" ? 0n : parseAmount(b.capability, text);
  const read = (account: string) => get("/v1/accounts/{account}/assignments/{id}", { account, id: b.assignment });
  const stored = useAsk(["assignment", b.assignment], read).data;
  const [alerts, setAlerts] = useState<string>();
  const thresholds = thresholdsOf({ alerts: alerts ?? "" });
  const change = { low_balance: (amount ?? 0n) as unknown as number, ...(alerts !== undefined && { alert_thresholds: thresholds }) };
  const save = useChange((_: void, account) => editBudget(account, b.assignment, change), close);
  return (
    <form className="limit" onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
      <Field label="Low balance" description={`Alerts once after each grant, when this much or less remains. Leave it empty for no alert.${b.default ? " If you set this, later changes to the default budget no longer affect this budget." : ""}`}
        value={text} onChange={setText} unit={b.capability} error={amount === undefined ? "Enter a number, such as 100." : undefined} />
      <Field
        mt={8}
        label="Alert at"
        description="You get an alert when each of these percentages of the active credit grants has been used. The alerts can repeat after a new grant or a renewal."
        placeholder="e.g. 50, 80"
        rightSection="%"
        value={alerts ?? stored?.alert_thresholds?.join(", ") ?? ""}
        onChange={setAlerts}
        error={!thresholds && "Enter whole percentages."}
      />
      <Failure error={save.error} />
      <Group gap={8} mt={10}><Button type="submit" loading={save.isPending} disabled={amount === undefined || !thresholds}>Save</Button><Button variant="default" onClick={close}>Cancel</Button></Group>
      <SameBudget id={b.assignment} change={change} />
    </form>
  );
}
