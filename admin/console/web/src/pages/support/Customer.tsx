// One customer, as support needs it: what it has, who has used it, and why calls were refused.
import { Stack, Text } from "@mantine/core";
import { To, useAddress } from "../../address";
import { get } from "../../api/client";
import { hasCredits, usePrepaidMetric } from "../../api/credits";
import { useChain, useMay } from "../../api/me";
import { useAccount, useAsk, useMainCapability } from "../../api/queries";
import { useRefusals, whoWas } from "../../api/refusals";
import { moment } from "../../api/time";
import { BudgetCard } from "../../parts/BudgetCard";
import { Card, Head } from "../../parts/Card";
import { EntityMenu } from "../../parts/EntityMenu";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { Name } from "../../parts/Name";
import { PlanCard } from "../../parts/Plan";
import { Failure, Loading, Note } from "../../parts/Say";
import { Observing } from "../../parts/Observing";
import { Archived } from "../../parts/Stopped";
import { Calls } from "./Calls";
import { WhoUsed } from "./WhoUsed";
import "./support.css";

export function Customer({ id }: { id: string }) {
  const { query } = useAddress();
  const entity = useAsk(["entity", id], (account) => get("/v1/accounts/{account}/entities/{id}", { account, id }), {
    refetchInterval: false,
  });
  const chain = useChain(id);
  const readsCalls = useMay("ledger:read", id);
  const prepaid = usePrepaidMetric();
  const main = useMainCapability();
  const customer = chain.data?.items.at(-1);
  const budgets = [...(customer?.budgets ?? [])].sort((a, b) => Number(hasCredits(b)) - Number(hasCredits(a)));
  const capability = budgets.find(hasCredits)?.capability ?? prepaid ?? main;
  const name = entity.data?.name || id;
  const metadata = Object.entries(entity.data?.metadata ?? {}).map(([key, value]) => `${key}: ${value}`);
  const error = entity.error ?? chain.error;
  return (
    <div className="page">
      <Head title={name}>
        <To size="sm" page="customers" q={{ ...query, customer: undefined }}>
          All customers
        </To>
        <To size="sm" mx="sm" page="budgets" q={{ entity: id }}>
          Show in Budgets
        </To>
        {customer && !customer.archived && <ChangeLimit of={{ entity: id, name }} />}
        {customer && <EntityMenu of={customer} />}
      </Head>
      <Archived entity={id} />
      <Observing entity={id} />
      <Text size="sm" c="dimmed" mb="sm" style={{ overflowWrap: "anywhere" }}>
        {[id, ...metadata].join(" · ")}
      </Text>
      <Loading of={customer} error={error} />
      {customer && (
        <div className="customer">
          <Stack gap="sm">
            <PlanCard entity={id} name={name} offer />
            {budgets.map((b) => (
              <BudgetCard key={b.assignment} budget={b} />
            ))}
            {budgets.length === 0 && <Note>It has no credits or limits of its own.</Note>}
            {readsCalls && <RecentRefusals entity={id} />}
          </Stack>
          {readsCalls && (
            <Stack gap="sm">
              <WhoUsed customer={customer} capability={capability} />
              <Calls entity={id} capability={capability} />
            </Stack>
          )}
        </div>
      )}
    </div>
  );
}

const mostRefusals = 5;

function RecentRefusals({ entity }: { entity: string }) {
  const { zone } = useAccount();
  const { refused, error } = useRefusals({ entity });
  const shown = refused?.filter((r) => !r.observed).slice(0, mostRefusals);
  return (
    <Card
      title="Recent refusals"
      tools={
        <To size="sm" page="refusals" q={{ entity }}>
          All refusals
        </To>
      }
    >
      <Failure error={error} />
      {shown?.length === 0 && <Note>None. A node forgets its refusals when it restarts.</Note>}
      <ul className="credit-grants">
        {shown?.map((r) => (
          <li key={r.id}>
            <b>
              <Name id={r.entities.length ? r.entities : whoWas(r)} />
            </b>
            <span>
              {r.times.length > 1 && `${r.count} times, last `}
              {moment(r.at, zone)}
            </span>
            <small>{r.message ?? r.detail}</small>
          </li>
        ))}
      </ul>
    </Card>
  );
}
