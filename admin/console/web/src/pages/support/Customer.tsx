// One customer: its balance, the ways to change it, what has happened, who has used it, and why calls were refused.
import { Button, Modal, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { nameOf } from "../../api/amount";
import { get } from "../../api/client";
import { canTakeCredits, hasCredits, usePrepaidMetric } from "../../api/credits";
import { useChain, useMay } from "../../api/me";
import { useAccount, useAsk, useCapabilities, useMainCapability, type Balance, type Kin } from "../../api/queries";
import { useRefusals, whoWas } from "../../api/refusals";
import { limitsAll } from "../../api/stops";
import { moment } from "../../api/time";
import { BudgetCard } from "../../parts/BudgetCard";
import { Card, Head } from "../../parts/Card";
import { CreditForm } from "../../parts/CreditForm";
import { EntityMenu } from "../../parts/EntityMenu";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { Name } from "../../parts/Name";
import { PlanCard } from "../../parts/Plan";
import { Failure, Loading, Note } from "../../parts/Say";
import { Observing } from "../../parts/Observing";
import { StopNotice } from "../../parts/Stopped";
import { StopWithoutPlan } from "../customers/StopWithoutPlan";
import { Calls } from "./Calls";
import { Timeline } from "./Timeline";
import { WhoUsed } from "./WhoUsed";
import "./support.css";

export function Customer({ id }: { id: string }) {
  const { query, go } = useAddress();
  const entity = useAsk(["entity", id], (account) => get("/v1/accounts/{account}/entities/{id}", { account, id }), {
    refetchInterval: false,
  });
  const chain = useChain(id);
  const readsCalls = useMay("ledger:read", id);
  const readsKeys = useMay("key:read", id);
  const prepaid = usePrepaidMetric();
  const main = useMainCapability();
  const customer = chain.data?.items.at(-1);
  const budgets = customer?.budgets ?? [];
  const awaitsCredits = (b: Balance) => canTakeCredits(b) && Number(b.limit) === 0;
  const balance = budgets.find(hasCredits) ?? budgets.find(awaitsCredits);
  const others = budgets.filter((b) => b !== balance);
  const capability = balance?.capability ?? prepaid ?? main;
  const name = entity.data?.name || id;
  const metadata = Object.entries(entity.data?.metadata ?? {}).map(([key, value]) => `${key}: ${value}`);
  const error = entity.error ?? chain.error;
  const isLive = !!customer && !customer.archived;
  const back = (
    <To size="sm" page="customers" q={{ ...query, customer: undefined }}>
      All customers
    </To>
  );
  return (
    <div className="page">
      <Head title={name} note={back}>
        <Button variant="default" onClick={() => go("customers", { view: "revenue", entity: id })}>
          Statement
        </Button>
        {readsKeys && (
          <Button variant="default" onClick={() => go("keys", { entity: id })}>
            Keys
          </Button>
        )}
        {isLive && <ChangeLimit of={{ entity: id, name, metric: balance?.capability }} secondary />}
        {isLive && <GrantCredits entity={id} name={name} balance={balance} budgets={budgets} />}
        {customer && <EntityMenu of={customer} />}
      </Head>
      <StopNotice of={customer?.stop} />
      <Observing entity={id} />
      <Loading of={customer} error={error} />
      {customer && (
        <div className="customer">
          <Stack gap="sm">
            {balance && <BudgetCard budget={balance} brief />}
            {others.map((b) => (
              <BudgetCard key={b.assignment} budget={b} />
            ))}
            {budgets.length === 0 && <NoBalance chain={chain.data!.items} />}
            {balance && hasCredits(balance) && <Timeline of={balance} />}
            {readsCalls && <Calls entity={id} capability={capability} />}
          </Stack>
          <Stack gap="sm">
            <PlanCard entity={id} name={name} offer={isLive} brief />
            {readsCalls && <WhoUsed customer={customer} capability={capability} />}
            {readsCalls && <RecentRefusals entity={id} />}
            <Card
              title="Details"
              tools={
                <To size="sm" page="budgets" q={{ entity: id }}>
                  Show in Budgets
                </To>
              }
            >
              <Text size="sm">{[`ID: ${id}`, ...metadata].join(" · ")}</Text>
            </Card>
          </Stack>
        </div>
      )}
    </div>
  );
}

/** The chain ends at the customer. */
function NoBalance({ chain }: { chain: Kin[] }) {
  const customer = chain.at(-1)!;
  const isStopped = !!customer.stop && !customer.stop.gateway_only;
  const canCall = !isStopped && !customer.archived;
  const limiting = chain.findLast((above) => above.budgets.some(limitsAll));
  return (
    <Card title={canCall && !limiting ? "Its calls are not limited" : "No balance yet"}>
      <Stack gap="xs" align="start">
        <Note>
          It has no plan, credits or limit of its own.
          {canCall && limiting && ` The budget of ${limiting.name || limiting.id} limits its calls.`}
        </Note>
        {canCall && customer.type === "customer" && <StopWithoutPlan />}
      </Stack>
    </Card>
  );
}

type GrantProps = { entity: string; name: string; balance?: Balance; budgets: Balance[] };

/** A customer without a balance gets one, in a unit that is chosen here. */
function GrantCredits({ entity, name, balance, budgets }: GrantProps) {
  const mayGrant = useMay("credit:grant", entity) && !!balance;
  const mayWrite = useMay("assignment:write", entity);
  const [isOpen, setOpen] = useState(false);
  const [chosen, choose] = useState<string | null>(null);
  const units = useCapabilities();
  const usual = usePrepaidMetric() ?? units.find((unit) => unit.from_cost ?? unit.feature_rates)?.id ?? "usd";
  const capability = chosen ?? usual;
  const inUnit = budgets.find((b) => canTakeCredits(b) && b.capability === capability && !b.models?.length);
  if (!mayGrant && !mayWrite) return null;
  return (
    <>
      <Button onClick={() => setOpen(true)}>Grant credits</Button>
      {isOpen && (
        <Modal opened title={`Grant credits to ${name}`} size="lg" onClose={() => setOpen(false)}>
          {!balance && (
            <Select
              label="Metric"
              value={capability}
              onChange={choose}
              data={units.map((unit) => ({ value: unit.id, label: nameOf(unit.id) }))}
            />
          )}
          <CreditForm budget={balance ?? inUnit ?? { entity, capability }} close={() => setOpen(false)} />
        </Modal>
      )}
    </>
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
      {shown?.length === 0 && <Note>None. Nodes keep their refusals for 14 days.</Note>}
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
