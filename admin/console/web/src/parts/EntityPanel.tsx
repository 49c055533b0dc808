// An entity with every budget that its calls are charged to: its own, and those above it.
import { Breadcrumbs, Group, Text } from "@mantine/core";
import { To, useAddress } from "../address";
import { get } from "../api/client";
import { balanceText, hasCredits } from "../api/credits";
import { useMay, useMe } from "../api/me";
import { useName } from "../api/names";
import { useAsk, useCapabilities, useMainCapability } from "../api/queries";
import { Amount } from "./Amount";
import { Beside } from "./Beside";
import { useRefusals } from "../api/refusals";
import { between, fromNow } from "../api/time";
import { budgetName, kindOf } from "../api/words";
import { place } from "../place";
import { Bar } from "./Bar";
import { BudgetCard } from "./BudgetCard";
import { FromDefault } from "./BudgetCells";
import { SmallButton } from "./controls";
import { EntityMenu } from "./EntityMenu";
import { InheritedList } from "./Inherited";
import { ChangeLimit } from "./limit/ChangeLimit";
import { Loading, Note } from "./Say";
import { SpendableList } from "./Spendable";
import { usageOf } from "../api/plans";
import { Observing } from "./Observing";
import { PlanCard } from "./Plan";
import { StopBesideBudgets } from "./Stopped";

function RefusedLately({ id }: { id: string }) {
  const { refused } = useRefusals({ entity: id });
  const own = refused?.filter((r) => !r.observed) ?? [];
  const times = own.reduce((n, r) => n + r.times.length, 0);
  return times ? <Text size="sm"><To page="refusals" q={{ entity: id, refusal: own.length === 1 ? own[0]!.id : undefined }}>Refused {times === 1 ? "once" : `${times} times`}</To> lately, last {fromNow(own[0]!.at)}</Text> : null;
}

export function EntityPanel({ id, close }: { id: string; close: () => void }) {
  const { set, query } = useAddress();
  const mayBudget = useMay("assignment:write", id);
  const { data, error } = useAsk(["family", "chain", id], (account) => get("/v1/accounts/{account}/entities/{id}/chain", { account, id }, { period: "current" }), { placeholderData: undefined });
  const self = data?.items.at(-1);
  const name = useName(id);
  const me = useMe();
  const main = useMainCapability();
  const shown = useCapabilities().map((c) => c.id);
  const isTeam = !!self && ["team", "project"].includes(kindOf(self) ?? "") && !place.root && me.sees("teams");
  const range = self?.period ? between(self.period.start) : "month";
  const above = data?.items.slice(0, -1).reverse().filter((k) => k.budgets.length) ?? [];
  return (
    <Beside title={self?.name || name} sub={self && <>{kindOf(self)} {self.type !== "key" && <code>{self.id}</code>}</>} tools={self && self.type !== "key" && <EntityMenu of={self} />} close={close}>
      {id !== place.root && <StopBesideBudgets entity={id} />}
      <Observing entity={id} />
      <Loading of={data} error={error} />
      {data && self && (
        <>
          {data.items.length > 1 && id !== place.root && (
            <Breadcrumbs separator="›" separatorMargin={5} className="crumbs">
              {data.items.slice(0, -1).map((k, i) => i >= data.items.findIndex((a) => a.id === place.root) && (data.items.slice(0, i + 1).some((a) => me.places("entity:read").includes(a.id))
                ? <To key={k.id} page="budgets" q={{ ...query, entity: k.id }} size="xs">{k.name || k.id}</To> : <small key={k.id}>{k.name || k.id}</small>))}
            </Breadcrumbs>
          )}
          <Group gap="lg" className="facts">
            <div><small>Spent this {self.period ? "period" : "month"}</small><b><To plain page="ledger" q={{ entity: id, range }}><Amount capability={main} value={usageOf(self)[main] ?? 0} /></To></b></div>
            {shown.includes("requests") && <div><small>Calls</small><b><To plain page="ledger" q={{ entity: id, range }}><Amount capability="requests" value={(self.period ? self.events : self.events_this_month) ?? 0} /></To></b></div>}
            {shown.includes("tokens") && <div><small>Tokens</small><b><Amount short capability="tokens" value={usageOf(self).tokens ?? 0} /></b></div>}
          </Group>
          {!self.archived && <SpendableList of={self} />}
          {me.can("ledger:read") && <RefusedLately id={id} />}
          <Group gap="sm">
            {!self.archived && <ChangeLimit of={{ entity: id, name: self.name || id }} />}
            {isTeam && <To page="teams" q={{ team: id }} size="sm">{self.type === "team" ? "Lead" : "Admins"}, members and requests</To>}
          </Group>
          {self.type !== "key" && <PlanCard entity={id} name={self.name || id} offer={!self.period?.of_plan && !self.archived} />}
          <div className="section"><h3>Budgets</h3>{mayBudget && <SmallButton onClick={() => set({ new: "budget" })}>New budget</SmallButton>}</div>
          {self.budgets.length === 0 && <Note>No budgets of its own.</Note>}
          {self.budgets.map((b) => <BudgetCard key={b.assignment} budget={b} />)}
          <InheritedList chain={data.items} />
          {above.length > 0 && <div className="section"><h3>Budgets above it</h3></div>}
          {above.flatMap((k) => k.budgets.map((b) => (
            <To key={b.assignment} plain="above" page="budgets" q={{ ...query, entity: k.id }}>
              <span>{k.name || k.id}<small>{budgetName(b)}<FromDefault of={b} /></small></span>
              {hasCredits(b) ? <i /> : <Bar budget={b} />}
              <span className="right">
                {hasCredits(b) ? (
                  balanceText(b)
                ) : b.available == null ? (
                  "Unlimited"
                ) : (
                  <>
                    <Amount capability={b.capability} value={b.available} /> left
                  </>
                )}
              </span>
            </To>
          )))}
        </>
      )}
    </Beside>
  );
}
