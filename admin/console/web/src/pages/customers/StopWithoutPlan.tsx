// Sets the default that gives each customer a balance of 0, so that only a plan or credits let it call.
import { Button } from "@mantine/core";
import { useState } from "react";
import { usePrepaidMetric } from "../../api/credits";
import { useDefaults } from "../../api/defaults";
import { put } from "../../api/edit";
import { useMe } from "../../api/me";
import { useOfferedPlans } from "../../api/plans";
import { useAccount, useCapabilities } from "../../api/queries";
import { noun } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { quote } from "../../parts/Same";

/** Whether a default gives budgets to new customers. */
export function useHasCustomerDefault(): boolean {
  const defaults = useDefaults(useMe().can("assignment:read")).data?.items;
  return !!defaults?.some((d) => d.type === "customer");
}

/** It has no guess at dollars: a balance of $0 would also stop those who later buy credits. */
function useSoldMetric(): string | undefined {
  const prepaid = usePrepaidMetric();
  const plans = useOfferedPlans(useMe().can("policy:read"));
  const derived = useCapabilities().find((metric) => metric.from_cost ?? metric.feature_rates);
  return prepaid ?? plans[0]?.allowance?.capability ?? derived?.id;
}

export function StopWithoutPlan() {
  const { id: account } = useAccount();
  const may = useMe().holds("assignment:write");
  const hasDefault = useHasCustomerDefault();
  const capability = useSoldMetric();
  const [isOpen, setOpen] = useState(false);
  if (!may || hasDefault || !capability) return null;
  const body = { type: "customer", budgets: [{ capability, limit: 0, cadence: "never" }] };
  const write = put(["accounts", account, "defaults", "no-plan"], body);
  const same = {
    cli: `default set ${quote(account)} no-plan --type customer --budget ${quote(`${capability}=0/never`)}`,
    call: { ...write, create_only: true },
  };
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        Stop customers without a plan
      </Button>
      {isOpen && (
        <Confirm title="Stop customers without a plan?" action="Stop them" close={() => setOpen(false)} same={same}>
          Every current and future customer can make calls only while it has {noun(capability)} from a plan or a grant.
          To undo this, delete the default budget for each customer under Budgets.
        </Confirm>
      )}
    </>
  );
}
