// A customer's plan: its period, what happens next, and the periods that have closed.
import { Badge, Button, Group } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { show } from "../api/amount";
import type { Schemas } from "../api/client";
import { dayOf } from "../api/credits";
import { useMay, useMe } from "../api/me";
import {
  hasPlan,
  periodText,
  priceText,
  useClosedPeriods,
  useCurrency,
  useOfferedPlans,
  usePlan,
  withSeats,
  type Plan,
} from "../api/plans";
import { useAccount } from "../api/queries";
import { quantity } from "../api/words";
import { place } from "../place";
import { SmallButton } from "./controls";
import { PlanForm } from "./PlanForm";
import { Failure, Note, Warnings } from "./Say";
import "./credits.css";

export const planStatuses: Record<string, string> = {
  scheduled: "starts later",
  paused: "paused",
  ending: "cancelled",
  ended: "ended",
};

type Props = {
  entity: string;
  name: string;
  /** An entity without a plan gets a button that sets one. */
  offer?: boolean;
  /** The page has the closed periods elsewhere. */
  brief?: boolean;
};

export function PlanCard({ entity, name, offer, brief }: Props) {
  const { data: plan, error } = usePlan(entity, useMay("assignment:read", entity));
  const offered = useOfferedPlans(useMe().can("policy:read") && !place.root);
  const may = useMay("assignment:write", entity) && offered.length > 0;
  const [editing, setEditing] = useState(false);
  const [warnings, setWarnings] = useState<string[] | null>();
  if (!plan) return <Failure error={error} />;
  const nameOfPlan = (id: string) =>
    offered.find((p) => p.id === id)?.name || (id === plan.plan && plan.plan_name) || id;
  function close(saved?: Plan) {
    setWarnings(saved?.warnings);
    setEditing(false);
  }
  return (
    <>
      {hasPlan(plan) && (
        <section className="budget plan" aria-label="Plan">
          <Group gap="xs" mb={4}>
            <b>{plan.plan ? `Plan: ${withSeats(plan.plan_name || plan.plan, plan.quantity)}` : "No plan"}</b>
            {plan.status !== "active" && (
              <Badge size="xs" variant="light" color="orange">
                {planStatuses[plan.status!]}
              </Badge>
            )}
            {may && (
              <SmallButton ml="auto" onClick={() => setEditing(true)}>
                Change plan
              </SmallButton>
            )}
          </Group>
          <PlanFacts plan={plan} nameOfPlan={nameOfPlan} />
          {!brief && <ClosedPeriods entity={entity} nameOfPlan={nameOfPlan} />}
        </section>
      )}
      {!hasPlan(plan) && offer && may && (
        <Group className="budget plan" justify="space-between">
          <b>No plan</b>
          <Button variant="default" onClick={() => setEditing(true)}>
            Set a plan
          </Button>
        </Group>
      )}
      <Warnings of={warnings} />
      {editing && <PlanForm entity={entity} name={name} plan={plan} offered={offered} close={close} />}
    </>
  );
}

const Fact = ({ name, children }: { name: string; children: ReactNode }) => (
  <div>
    <dt>{name}</dt>
    <dd>{children}</dd>
  </div>
);

function PlanFacts({ plan, nameOfPlan }: { plan: Plan; nameOfPlan: (id: string) => string }) {
  const { zone } = useAccount();
  const currency = useCurrency() ?? plan.currency;
  const { period, then, next_renewal: renewal } = plan;
  const credits = (amount: number) => quantity(plan.capability!, amount);
  return (
    <dl className="parts">
      {period && (
        <>
          <Fact name="Period">{periodText(period, zone)}</Fact>
          <Fact name="Allowance">
            {credits(period.granted)}
            {period.rolled_in > 0 && `, and ${credits(period.rolled_in)} rolled over`}
          </Fact>
          <Fact name="Used">{credits(period.used)}</Fact>
        </>
      )}
      {!!plan.overage_limit && (
        <Fact name="Overage">
          {show(plan.capability!, period?.overage ?? 0)} of {credits(plan.overage_limit)}
        </Fact>
      )}
      {!!plan.withheld && <Fact name="Withheld while paused">{credits(plan.withheld)}</Fact>}
      {period?.price !== undefined && !place.root && (
        <Fact name="Price of a seat">{priceText(period.price, currency)}</Fact>
      )}
      {renewal && (
        <Fact name="Renews">
          {dayOf(renewal.at, zone)}, with {credits(renewal.amount)}
        </Fact>
      )}
      {then && (
        <Fact name="Next change">
          {then.plan ? withSeats(nameOfPlan(then.plan), then.quantity) : "Ends"} on {dayOf(then.at, zone)}
        </Fact>
      )}
    </dl>
  );
}

const firstShown = 12;
const mostShown = 1000;

function ClosedPeriods({ entity, nameOfPlan }: { entity: string; nameOfPlan: (id: string) => string }) {
  const [limit, setLimit] = useState(firstShown);
  const { data, error } = useClosedPeriods(entity, limit, useMe().can("usage:read") || !place.root);
  if (!data?.items.length) return <Failure error={error} />;
  return (
    <details className="credit-history">
      <summary>Closed periods</summary>
      <ul className="credit-grants" aria-label="Closed periods">
        {data.items.map((p) => (
          <PeriodRow key={p.id} period={p} plan={nameOfPlan(p.plan)} />
        ))}
      </ul>
      {data.next && limit < mostShown && (
        <Button variant="subtle" size="compact-xs" onClick={() => setLimit(mostShown)}>
          Show older periods
        </Button>
      )}
      {data.next && limit === mostShown && (
        <Note size="xs">The latest {mostShown.toLocaleString("en")} are shown.</Note>
      )}
    </details>
  );
}

export function PeriodRow({ period: p, plan }: { period: Schemas["PlanPeriod"]; plan: string }) {
  const { zone } = useAccount();
  const amounts = { granted: p.granted, "rolled over": p.rolled_over, expired: p.expired, overage: p.overage };
  return (
    <li>
      <b>{periodText(p, zone)}</b>
      <span>{show(p.capability, p.used)} used</span>
      <small>
        {withSeats(plan, p.quantity)}
        {Object.entries(amounts)
          .filter(([, amount]) => amount > 0)
          .map(([what, amount]) => ` · ${show(p.capability, amount)} ${what}`)}
      </small>
    </li>
  );
}
