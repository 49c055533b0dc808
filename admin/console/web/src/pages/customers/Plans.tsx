// The policies that have an allowance.
import { Button } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useAddress } from "../../address";
import { useMe } from "../../api/me";
import { priceText, useCurrency } from "../../api/plans";
import { usePolicies } from "../../api/policies";
import { limitText, quantity } from "../../api/words";
import { Head } from "../../parts/Card";
import { Grid, type Column } from "../../parts/Grid";
import { PolicyPanel } from "../Policies";
import { PolicyForm } from "../policies/PolicyForm";
import type { Policy } from "../policies/rules";

export function Plans({ tabs }: { tabs: ReactNode }) {
  const { query, set } = useAddress();
  const writes = useMe().can("policy:write");
  const currency = useCurrency();
  const { data, error } = usePolicies();
  const plans = data?.items.filter((p) => p.allowance);
  const open = plans?.find((p) => p.id === query.policy);
  const add = writes && (
    <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "plan" })}>
      New plan
    </Button>
  );
  return (
    <div className="page fill">
      <Head title="Customers" note={tabs}>
        {add}
      </Head>
      <div className={open ? "split open" : "split"}>
        <Grid
          label="Plans"
          rows={plans}
          error={error}
          columns={columnsOf(currency)}
          id={(p) => p.id!}
          selected={(p) => p === open}
          onSelect={(p) => set({ policy: p?.id }, { replace: !!open })}
          empty={
            <div className="empty">
              <b>No plans yet</b>
              <span>
                A plan gives a customer an allowance in each billing period. It can also limit models and rates.
              </span>
              {add}
            </div>
          }
        />
        {open && <PolicyPanel key={open.id} of={open} close={() => set({ policy: undefined })} />}
      </div>
      {query.new === "plan" && writes && <PolicyForm plan close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}

function columnsOf(currency?: string): Column<Policy>[] {
  const price = (value?: number) => (value === undefined ? "–" : priceText(value, currency));
  const rollOver = ({ allowance: a }: Policy) => (a?.roll_over ? quantity(a.capability, a.roll_over) : "–");
  return [
    { name: "Plan", width: "minmax(4rem, 1fr)", cell: (p) => <b className="who">{p.name || p.id}</b> },
    {
      name: "Allowance per seat",
      width: "minmax(8rem, 1.5fr)",
      cell: ({ allowance: a }) => limitText({ ...a!, limit: a!.amount }),
    },
    { name: "Roll-over", width: "minmax(6rem, 1fr)", right: true, wide: true, cell: rollOver },
    { name: "Overage rate", width: "7rem", right: true, mid: true, cell: (p) => price(p.allowance?.overage_price) },
    { name: "Price", width: "5.5rem", right: true, cell: (p) => price(p.allowance?.price) },
  ];
}
