// Where a vendor works: its customers, what it sells them, and what it earns.
import { Button, Group, SegmentedControl } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { To, useAddress } from "../address";
import { get } from "../api/client";
import { usePrepaidMetric } from "../api/credits";
import { useChain, useMayBelow, useMe, useScope } from "../api/me";
import { useOfferedPlans } from "../api/plans";
import { Head } from "../parts/Card";
import { NewEntity } from "../parts/EntityMenu";
import { useTypes } from "../parts/useTypes";
import { ViewPicker } from "../parts/ViewPicker";
import { Summaries } from "./Accounts";
import { Credits } from "./customers/Credits";
import { Plans } from "./customers/Plans";
import { Revenue } from "./customers/Revenue";
import { StopWithoutPlan, useHasCustomerDefault } from "./customers/StopWithoutPlan";
import { Customer } from "./support/Customer";

export function Customers() {
  const { account, query, go } = useAddress();
  const me = useMe();
  if (query.customer) return <Customer key={`${account} ${query.customer}`} id={query.customer} />;
  const views = [
    { value: "all", label: "All", View: CustomerList, isOffered: true },
    { value: "plans", label: "Plans", View: Plans, isOffered: me.can("policy:read") },
    { value: "revenue", label: "Revenue", View: Revenue, isOffered: true },
    { value: "credits", label: "Credits", View: CreditRates, isOffered: me.operator && me.holds("account:read") },
  ].filter((view) => view.isOffered);
  const shown = views.find((view) => view.value === query.view) ?? views[0]!;
  const tabs = (
    <SegmentedControl
      size="xs"
      aria-label="View"
      value={shown.value}
      onChange={(view) => go("customers", { view: view === "all" ? undefined : view })}
      data={views.map(({ value, label }) => ({ value, label }))}
    />
  );
  return <shown.View tabs={tabs} />;
}

function CreditRates({ tabs }: { tabs: ReactNode }) {
  return (
    <div className="page">
      <Head title="Customers" note={tabs} />
      <Credits />
    </div>
  );
}

function CustomerList({ tabs }: { tabs: ReactNode }) {
  const { account, query, set } = useAddress();
  const me = useMe();
  const types = useTypes();
  const subtree = useScope("assignment:read");
  const prepaid = usePrepaidMetric(); // in dollars, such customers would seem to have no limit
  const plans = useOfferedPlans(me.can("policy:read"));
  const usual = (types.find((t) => t.id === "customer") ?? types[0])?.id;
  const type = query.type ?? usual;
  const choices = types.map((t) => ({ value: t.id, label: t.name || t.id }));
  const filter = { entity_type: type, subtree, plan: query.plan };
  const parent = useChain(subtree ?? account).data?.items.at(-1);
  const mayAdd = useMayBelow("entity:write", parent?.id) && !!parent;
  const add = mayAdd && (
    <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "customer" })}>
      New customer
    </Button>
  );
  const hasDefault = useHasCustomerDefault();
  const empty = (
    <div className="empty">
      <b>No customers yet</b>
      <span>Sell AI by plan or in packs of credits. A customer’s calls stop when its balance is spent.</span>
      {!hasDefault && <span>A customer without a plan or credits has no balance, so its calls are not limited.</span>}
      <Group justify="center">
        {me.operates && (
          <To page="customers" q={{ view: "credits" }}>
            Define your credits
          </To>
        )}
        {me.can("policy:write") && (
          <To page="customers" q={{ view: "plans", new: "plan" }}>
            Create a plan
          </To>
        )}
        <StopWithoutPlan />
        {add}
      </Group>
    </div>
  );
  return (
    <>
      <Summaries
        title="Customers"
        noun="customer"
        tabs={tabs}
        action={add}
        empty={empty}
        metric={prepaid ?? plans[0]?.allowance?.capability}
        of={[account, filter]}
        open={(r) => set({ customer: r.id })}
        plans={new Map(plans.map((p) => [p.id!, p.name || p.id!]))}
        ask={(q) => get("/v1/accounts/{account}/entity-summaries", { account }, { ...q, ...filter })}
      >
        {types.length > 1 && <ViewPicker label="Type" param="type" value={type} data={choices} />}
      </Summaries>
      {query.new === "customer" && mayAdd && (
        <NewEntity
          parent={parent}
          onlyType={usual}
          then={(customer) => set({ new: undefined, customer }, { replace: true })}
          close={() => set({ new: undefined }, { replace: true })}
        />
      )}
    </>
  );
}
