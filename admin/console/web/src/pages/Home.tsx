// A member's own page: what is left and when it resets, their keys and requests, and how to connect a client.
import { Alert, Button } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { useActivity, type Activity } from "../api/activity";
import { useHome, type Allowance } from "../api/home";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { anyOf, approversOf, outcomeText, useRequests } from "../api/requests";
import { fromNow } from "../api/time";
import { budgetName, quantity } from "../api/words";
import { RecentCalls, RecentRefusals, SpendByModel, Spent } from "../parts/Activity";
import { Boundary } from "../parts/Boundary";
import { MemberCache } from "../parts/CacheCost";
import { Card, Head } from "../parts/Card";
import { ClientSetup } from "../parts/ClientSetup";
import { Help } from "../parts/Help";
import { AskForMore } from "../parts/limit/AskForMore";
import { Copyable, quote } from "../parts/Same";
import { Loading, Note } from "../parts/Say";
import { StopNotice } from "../parts/Stopped";
import { UsableModels } from "../parts/UsableModels";
import { Allowances, Remaining } from "./home/Allowances";
import { OwnKeys } from "./home/OwnKeys";
import { NewKey } from "./keys/NewKey";
import { State } from "./Requests";
import { KnownBills } from "../parts/KnownBills";

export function Home() {
  const { query, set } = useAddress();
  const me = useMe(), { id: account } = useAccount();
  const { data, error } = useHome();
  const activity = useActivity(me.member).data;
  const budgets = data ? [...data.budgets, ...data.keys.filter((k) => k.key.status === "active").flatMap((k) => k.budgets)] : [];
  const asked = useAsked(me.can("request:write") ? query.budget : undefined, budgets);
  const isStopped = !!data?.stop && !data.stop.gateway_only;
  const mayCall = !!data?.places.length && !isStopped;
  const add = !!data?.places.length && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "key" })}>New key</Button>;
  return (
    <div className="page home">
      <Head title="Home" note={data && (data.member.name || data.member.email)}>{add}</Head>
      <StopNotice of={data?.stop} />
      <KnownBills />
      <Help />
      <Loading card of={data} error={error} />
      {data && (
        <>
          <Boundary name="Warnings"><Warnings budgets={data.stop ? [] : budgets} shared={activity?.pending_requests[0]} /></Boundary>
          <div className="tiles">
            <Boundary name="Remaining" box="tile"><Remaining of={data.remaining} stop={data.stop} /></Boundary>
            <Spent name="Spent today" usage={data.spend.today} calls={data.spend.events_today} />
            <Spent name="Spent this month" usage={data.spend.month} calls={data.spend.events_month} />
          </div>
          <div className="columns">
            <div className="stack">
              <Card title="Your budgets">{budgets.length ? <Allowances all={budgets} /> : <Note>{mayCall ? "No budget limits your calls." : "There are no budgets to show."}</Note>}</Card>
              {me.sees("requests") && <Boundary name="Your requests" box="card"><OwnRequests /></Boundary>}
              {activity && <Boundary name="Spend by model" box="card"><SpendByModel of={activity} /></Boundary>}
              {me.can("key:own") && <Boundary name="Cache misses" box="card"><MemberCache email={data.member.email} own /></Boundary>}
              {activity && <Boundary name="Recent refusals" box="card"><RecentRefusals of={activity} /></Boundary>}
              {activity && <Boundary name="Recent calls" box="card"><RecentCalls of={activity} /></Boundary>}
            </div>
            <div className="stack">
              <Card title="Your keys">{data.keys.length ? <OwnKeys label="Your keys" all={data.keys} /> : <Note>You have no key yet.{add && <> Choose <b>New key</b>, then paste its setup into your client.</>}</Note>}</Card>
              {me.gateway && <Card title="Log in from a terminal" note="no key to copy"><Copyable text={`bursar login ${quote(me.gateway)} --account ${quote(account)}\nbursar run -- claude`} label="Commands to log in" /></Card>}
              {activity && <Boundary name="Models" box="card"><UsableModels of={activity} own /></Boundary>}
              <Card title="Connect a client" note={me.gateway && "replace YOUR_KEY with the secret of a key"}><ClientSetup /></Card>
            </div>
          </div>
        </>
      )}
      {query.new === "key" && add && <NewKey own close={() => set({ new: undefined }, { replace: true })} />}
      {asked && <AskForMore budget={asked} close={() => set({ budget: undefined }, { replace: true })} />}
    </div>
  );
}

/** The budget that the address names. A first request gives a default's budget another id, while its dialog is open. */
function useAsked(id: string | undefined, budgets: Allowance[]) {
  const [last, setLast] = useState<Allowance>();
  const found = id ? budgets.find((b) => b.assignment === id) : undefined;
  if (found && found !== last) setLast(found);
  return id && last?.assignment === id ? last : found;
}

/** A member's own budget is nearly used up from this percentage on. */
const nearly = 80n;

/** Who is being asked for calls that wait, or else the budget that is about to end. */
function Warnings({ budgets, shared }: { budgets: Allowance[]; shared?: Activity["pending_requests"][number] }) {
  const waiting = useRequests().data?.find((r) => r.by_call && r.review?.may_withdraw);
  const low = budgets.find((b) => !b.soft && b.limit && BigInt(b.used ?? 0) * 100n >= BigInt(b.limit) * nearly);
  if (!waiting && !shared && !low) return null;
  return (
    <Alert role="note" color="orange" variant="light" p="sm" flex="none" mb="sm">
      {waiting
        ? <>Your calls are waiting for {quantity(waiting.capability!, waiting.amount ?? 0)} more. {waiting.review!.may_raise ? "You can change the limit yourself" : `The request was sent to ${approversOf(waiting)}`}. <To page="requests" q={{ request: waiting.id }} underline="always">View the request</To></>
        : shared ? <>Calls are waiting for {quantity(shared.capability, shared.amount)} more for {shared.budget_name}. The request was sent to {anyOf(shared.approvers ?? []) || "an administrator"}.</>
        : <>You have used {String(BigInt(low!.used!) * 100n / BigInt(low!.limit!))}% of your {budgetName(low!).toLowerCase()}.</>}
    </Alert>
  );
}

const latest = 5;

function OwnRequests() {
  const { zone } = useAccount();
  const me = useMe();
  const own = useRequests().data?.filter((r) => r.by?.id === me.member || r.review?.may_withdraw).slice(0, latest);
  if (!own?.length) return null;
  return (
    <Card title="Your requests">
      <ul className="decisions">
        {own.map((r) => (
          <li key={r.id}>
            <To plain page="requests" q={{ request: r.id }}>
              <span>{outcomeText(r, zone)}<small>{[fromNow(r.created_at!), r.answer || r.reason].filter(Boolean).join(" · ")}</small></span><State of={r} ml="auto" flex="none" />
            </To>
          </li>
        ))}
      </ul>
    </Card>
  );
}
