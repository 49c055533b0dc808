// What limit a default should have: what its spenders usually use, and whom a limit would have stopped.
import { Button, Loader, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { show, toJSON } from "../api/amount";
import { post, type Schemas } from "../api/client";
import { each, type Default } from "../api/defaults";
import { useMay } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { periodOf, shortDate } from "../api/time";
import { budgetName, count } from "../api/words";
import { place } from "../place";
import { Name } from "./Name";

const named = 5; // of those stopped, at first
const maxNamed = 100;

/** A limit of 0 is one that has not been typed yet. */
export function DefaultReplay({ of: { under, type, subject, budgets } }: { of: Default }) {
  const { id: account } = useAccount();
  const reads = useMay("ledger:read", under ?? account);
  if (!reads || place.root) return null;
  return budgets.map((budget, i) => {
    const stops = !!budget.limit && budget.enforcement !== "soft";
    const tried = { ...budget, limit: stops ? budget.limit : null, alert_thresholds: undefined };
    return (
      periodOf(budget.cadence) !== "minute" && <BudgetReplay key={i} of={{ under, type, subject, budget: tried }} />
    );
  });
}

function BudgetReplay({ of: body }: { of: Schemas["DefaultSimulation"] }) {
  const { zone } = useAccount();
  const wanted = toJSON(body);
  const [asked] = useDebouncedValue(wanted, 400);
  const { data, error } = useAsk(
    ["default replay", wanted],
    (account) => post("/v1/accounts/{account}/default-simulations", { account }, body),
    { enabled: asked === wanted, refetchInterval: false, staleTime: 60_000, placeholderData: undefined },
  );
  if (error) return <div className="note">Past calls could not be replayed: {error.detail}</div>;
  if (!data) {
    return (
      <Text size="sm" c="dimmed" component="div">
        <Loader size={12} mr={8} />
        Replaying past usage…
      </Text>
    );
  }
  if (!data.spenders) return null;
  const { budget } = body;
  const amount = (n: number) => <b>{show(budget.capability, n)}</b>;
  return (
    <section aria-label={`Replay of ${budgetName(budget)}`}>
      <Text size="sm">
        {budgetName(budget)} per {each(body)} since {shortDate(data.from, zone)}: median {amount(data.median)}, 95th
        percentile {amount(data.p95)}, highest {amount(data.max)}.
      </Text>
      {budget.limit != null && <Stopped of={body} replay={data} />}
      {data.warnings.map((warning) => (
        <div key={warning} className="note">
          {warning}
        </div>
      ))}
    </section>
  );
}

function Stopped({ of, replay }: { of: Schemas["DefaultSimulation"]; replay: Schemas["SimulatedDefault"] }) {
  const [expanded, setExpanded] = useState(false);
  const { capability, cadence, limit } = of.budget;
  const period = periodOf(cadence);
  const unit = ["hour", "day", "week", "month", "quarter", "year"].includes(period) ? period : "period";
  const listed = replay.items.slice(0, expanded ? maxNamed : named);
  const more = replay.stopped - listed.length;
  const hasNames = !!of.type || of.subject === "member";
  return (
    <>
      <Text size="sm" mt={4} className={replay.stopped ? "warm" : undefined}>
        {show(capability, limit ?? 0)} would have stopped{" "}
        <b>
          {replay.stopped ? replay.stopped.toLocaleString("en") : "none"} of {count(replay.spenders, each(of))}
        </b>
        {replay.stopped > 0 && `, who used ${show(capability, replay.excess)} beyond it`}.
      </Text>
      <dl className="parts long-names">
        {listed.map((s) => (
          <div key={s.spender}>
            <dt>{hasNames ? <Name id={s.spender} /> : s.spender}</dt>
            <dd>
              {count(s.periods, unit)}, up to {show(capability, s.max)}
            </dd>
          </div>
        ))}
      </dl>
      {more > 0 && (
        <Button variant="subtle" size="compact-xs" disabled={expanded} onClick={() => setExpanded(true)}>
          and {more.toLocaleString("en")} more
        </Button>
      )}
      <div className="note">
        {replay.exempt > 0 &&
          `Another ${replay.exempt.toLocaleString("en")} spent more, but have limits of their own. `}
        Calls that were refused at the time are not counted.
      </div>
    </>
  );
}
