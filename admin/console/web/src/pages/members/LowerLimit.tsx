// A lead lowers the limit of a member of their team until a date, and undoes what leads have given or cut.
import { Button, Select, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import { parseAmount, show, typed } from "../../api/amount";
import { send, type Write } from "../../api/edit";
import type { Allowance } from "../../api/home";
import { useMe } from "../../api/me";
import { useAccount, useChange } from "../../api/queries";
import { startOfTyped } from "../../api/time";
import { budgetName } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { RaiseList } from "../../parts/RaiseForm";
import { flags, quote } from "../../parts/Same";

type Props = { name: string; email: string; budgets: Allowance[] };

export function LowerLimitButton({ budgets, ...member }: Props) {
  const me = useMe();
  const [open, setOpen] = useState(false);
  const lowerable = budgets.filter((b) => b.may_lower);
  if (!lowerable.length || me.holds("assignment:write")) return null; // they have "Change limit"
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        Lower limit
      </Button>
      {open && <LowerLimit {...member} budgets={lowerable} close={() => setOpen(false)} />}
    </>
  );
}

function LowerLimit({ name, email, budgets, close }: Props & { close: () => void }) {
  const { id: account, zone } = useAccount();
  const [chosen, setChosen] = useState<string | null>(null);
  const [text, setText] = useState("");
  const [day, setDay] = useState("");
  const budget = budgets.find((b) => b.assignment === chosen) ?? budgets[0]!;
  const limit = BigInt(budget.limit ?? 0);
  const cut = limit - (parseAmount(budget.capability, text) ?? limit);
  const until = startOfTyped(day, zone);
  const write: Write = {
    method: "POST",
    path: `/v1/accounts/${account}/assignments/${budget.assignment}/raises`,
    body: { amount: -cut, until: until ?? undefined },
  };
  const change = useChange<void, unknown>(() => send(write));
  const amount = cut > 0n ? typed(budget.capability, cut) : "AMOUNT";
  const cli = `raise create ${quote(account)} ${quote(email)} ${amount}${flags({ tighten: true, until: day })}`;
  return (
    <Confirm
      calm
      title={`Lower the limit of ${name}`}
      action="Lower"
      disabled={cut <= 0n || until === undefined}
      close={close}
      change={change}
      same={{ cli, call: write }}
    >
      <Stack gap="sm">
        {budgets.length > 1 && (
          <Select
            label="Budget"
            allowDeselect={false}
            value={budget.assignment}
            onChange={setChosen}
            data={budgets.map((b) => ({ value: b.assignment!, label: budgetName(b) }))}
          />
        )}
        <TextInput
          label="New limit"
          description={`${budgetName(budget)}: now ${show(budget.capability, limit)}.`}
          leftSection={budget.capability === "usd" ? "$" : undefined}
          inputMode="decimal"
          value={text}
          onChange={(e) => setText(e.currentTarget.value)}
          error={!!text && cut <= 0n && "Enter less than the present limit"}
        />
        <TextInput
          type="date"
          label="Until"
          description={budget.resets_at && "If empty, only until the budget resets."}
          value={day}
          onChange={(e) => setDay(e.currentTarget.value)}
        />
        {cut > 0n && (
          <span role="status">
            That takes {show(budget.capability, cut)} off the limit until then, whatever else changes it.
          </span>
        )}
      </Stack>
    </Confirm>
  );
}

/** The raises and cuts of a member's budgets that the reader may change. Before its first call, a budget has none. */
export function LeadRaises({ budgets }: { budgets: Allowance[] }) {
  const sets = useMe().holds("assignment:write");
  return budgets
    .filter((b) => b.may_give || b.may_lower)
    .filter((b) => b.assignment?.startsWith("asg_"))
    .map((b) => (
      <RaiseList
        key={b.assignment}
        budget={{ assignment: b.assignment!, capability: b.capability }}
        may={sets}
        name={budgetName(b)}
      />
    ));
}
