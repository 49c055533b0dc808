// A lead gives a member more without being asked: what they could approve, until the budget resets.
import { Button, Modal, Select, Text } from "@mantine/core";
import { useState } from "react";
import type { Allowance } from "../../api/home";
import { useMe } from "../../api/me";
import { budgetName, quantity } from "../../api/words";
import { RaiseForm } from "../../parts/RaiseForm";

type Props = { name: string; email: string; budgets: Allowance[] };

export function GiveMoreButton({ name, email, budgets }: Props) {
  const me = useMe();
  const [open, setOpen] = useState(false);
  const [chosen, setChosen] = useState<string | null>(null);
  const givable = budgets.filter((b) => b.may_give);
  const budget = givable.find((b) => b.assignment === chosen) ?? givable[0];
  if (!budget || me.holds("assignment:write")) return null; // they have "Change limit"
  const close = () => setOpen(false);
  const most = budget.approval_limit;
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        Give more
      </Button>
      {open && (
        <Modal opened onClose={close} title={`Give ${name} more`}>
          {givable.length > 1 && (
            <Select
              label="Budget"
              mb="xs"
              allowDeselect={false}
              value={budget.assignment}
              onChange={setChosen}
              data={givable.map((b) => ({ value: b.assignment!, label: budgetName(b) }))}
            />
          )}
          <Text size="sm">
            <b>{budgetName(budget)}</b>: {quantity(budget.capability, budget.remaining ?? 0)} remaining.
            {most && ` You may add up to ${quantity(budget.capability, most)} in this period.`}
          </Text>
          <RaiseForm
            key={budget.assignment}
            budget={{ ...budget, assignment: budget.assignment! }}
            lead={most ? { of: email, upTo: BigInt(most) } : undefined}
            give
            close={close}
          />
        </Modal>
      )}
    </>
  );
}
