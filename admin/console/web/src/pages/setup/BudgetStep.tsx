// One default budget for every member.
import { Button, Group, NativeSelect } from "@mantine/core";
import { useState } from "react";
import { exact, parseAmount } from "../../api/amount";
import { put, useCreation } from "../../api/edit";
import { Taken } from "../../parts/Taken";
import { useAccount, useChange } from "../../api/queries";
import { Field } from "../../parts/controls";
import { Failure } from "../../parts/Say";
import { makeStrict, StrictBox } from "../../parts/Strict";
import { StepForm } from "./Frame";
import { usualThresholds } from "../../api/thresholds";

export function BudgetStep({ next }: { next: () => void }) {
  const [amount, setAmount] = useState("20");
  const [every, setEvery] = useState<"day" | "week" | "month">("day");
  const { zone } = useAccount();
  const limit = parseAmount("usd", amount);
  const [strict, setStrict] = useState(false);
  const id = "everybody";
  const creation = useCreation(id);
  const taken = creation.taken && <Taken says="Everybody has a budget already." by="default" page="budgets" q={{ view: "defaults", default: id }} />;
  const save = useChange(async (_: void, account) => {
    const budget = { capability: "usd", limit: limit as unknown as number, cadence: { every, timezone: zone } };
    const body = { subject: "member", budgets: [{ ...budget, alert_thresholds: usualThresholds }] };
    await creation.send({ ...put(["accounts", account, "defaults", id], body), create_only: true });
    if (strict) await makeStrict(account, account);
  }, next);
  return (
    <StepForm title="Set a budget" about="Every member gets this budget, including people who join later. It covers all of their personal keys. When a member’s budget runs out, their calls are refused until it resets. If a mail server is set up, they get a warning by email first." submit={() => { if (limit) save.mutate(); }}
      actions={<>
        <Button type="submit" size="sm" loading={save.isPending} disabled={!limit}>{limit ? `Everybody gets $${exact("usd", limit)} a ${every}` : "Save"}</Button>
        <Button size="sm" variant="subtle" onClick={next}>Skip</Button>
      </>}>
      <Group grow align="start">
        <Field label="Amount per person" unit="usd" autoFocus value={amount} error={limit ? taken : "Enter an amount above 0, such as 20."} onChange={setAmount} />
        <NativeSelect label="Resets" value={every} onChange={(e) => setEvery(e.currentTarget.value as typeof every)} data={[{ value: "day", label: "Daily" }, { value: "week", label: "Weekly" }, { value: "month", label: "Monthly" }]} />
      </Group>
      <StrictBox checked={strict} onChange={setStrict} />
      <Failure error={save.error} />
    </StepForm>
  );
}
