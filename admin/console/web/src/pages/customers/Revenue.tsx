// A month's statement of credits, for all customers or for one.
import { Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { To, useAddress } from "../../address";
import { useMay, useScope } from "../../api/me";
import { useName } from "../../api/names";
import { useAccount } from "../../api/queries";
import { isoDay, monthName, monthsUntil } from "../../api/time";
import { Head } from "../../parts/Card";
import { EntityFilter } from "../../parts/EntityFilter";
import { ViewPicker } from "../../parts/ViewPicker";
import { CreditRevenue } from "./CreditRevenue";
import { CreditStatements } from "./CreditStatements";
import { RevenueHeadline } from "./RevenueHeadline";

export function Revenue({ tabs }: { tabs: ReactNode }) {
  const { account, query } = useAddress();
  const months = monthsUntil(isoDay(new Date(), useAccount().zone));
  const month = query.month ?? months[0]!;
  if (!months.includes(month)) months.push(month); // the chart leads further back
  const { entity } = query;
  const name = useName(entity);
  const scope = useScope("ledger:read");
  const readsCosts = useMay("ledger:read", scope ?? account);
  const readsStatement = useMay("statement:read", entity) && !!entity;
  return (
    <div className="page">
      <Head title="Customers" note={tabs}>
        <EntityFilter label="Find a customer" />
        <ViewPicker
          label="Month"
          param="month"
          w={160}
          value={month}
          data={months.map((m) => ({ value: m, label: monthName(m) }))}
        />
      </Head>
      <Stack gap="sm" key={`${month} ${entity}`}>
        {readsCosts && <RevenueHeadline month={month} entity={scope} />}
        {readsCosts && <CreditRevenue month={month} entity={scope} />}
        <CreditStatements month={month} entity={entity} />
        {readsStatement && (
          <To size="sm" page="statements" q={{ entity, month }}>
            The costs of {name}, by model
          </To>
        )}
      </Stack>
    </div>
  );
}
