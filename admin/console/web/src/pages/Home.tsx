// A member's own page: what is left and when it resets, their keys and requests, and how to connect a client.
import { Button, Text } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { To, useAddress } from "../address";
import type { Schemas } from "../api/client";
import { useHome, type Allowance } from "../api/home";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { fromNow } from "../api/time";
import { count, quantity } from "../api/words";
import { Amount } from "../parts/Amount";
import { Boundary } from "../parts/Boundary";
import { Card, Head } from "../parts/Card";
import { ClientSetup } from "../parts/ClientSetup";
import { Copyable, quote } from "../parts/Same";
import { Failure, Waiting } from "../parts/Say";
import { Allowances, RequestMore } from "./home/Allowances";
import { Status } from "./keys/KeyPanel";
import { NewKey } from "./keys/NewKey";
import { State, useRequests } from "./Requests";

export function Home() {
  const { query, set } = useAddress();
  const me = useMe(), { id: account } = useAccount();
  const { data, error } = useHome();
  const budgets = data ? [...data.budgets, ...data.keys.filter((k) => k.key.status === "active").flatMap((k) => k.budgets)] : [];
  const asked = query.budget && me.can("request:write") ? budgets.find((b) => b.assignment === query.budget) : undefined;
  const add = !!data?.places.length && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "key" })}>New key</Button>;
  return (
    <div className="page home">
      <Head title="Home" note={data && (data.member.name || data.member.email)}>{add}</Head>
      <Failure error={error} />
      {!data && !error && <section className="card"><Waiting /></section>}
      {data && (
        <>
          <div className="tiles">
            <Boundary name="Remaining" box="tile"><Remaining of={data.budgets} /></Boundary>
            <Spent name="Spent today" usage={data.spend.today} />
            <Spent name="Spent this month" usage={data.spend.month} />
          </div>
          <div className="columns">
            <div className="stack">
              <Card title="Your budgets">{budgets.length ? <Allowances all={budgets} /> : <Text size="sm" c="dimmed">No budget limits your calls.</Text>}</Card>
              {me.sees("requests") && <Boundary name="Your requests" box="card"><OwnRequests /></Boundary>}
            </div>
            <div className="stack">
              <Card title="Your keys"><OwnKeys all={data.keys} /></Card>
              {me.gateway && <Card title="Log in from a terminal" note="no key to copy"><Copyable text={`bursar login ${quote(me.gateway)} --account ${quote(account)}\nbursar run -- claude`} label="Commands to log in" /></Card>}
              <Card title="Connect a client" note={me.gateway && "replace YOUR_KEY with the secret of a key"}><ClientSetup /></Card>
            </div>
          </div>
        </>
      )}
      {query.new === "key" && add && <NewKey own close={() => set({ new: undefined }, { replace: true })} />}
      {asked && <RequestMore of={asked} close={() => set({ budget: undefined }, { replace: true })} />}
    </div>
  );
}

/** The dollar budget for all models that ends first. */
function Remaining({ of }: { of: Allowance[] }) {
  const [least] = of.filter((a) => a.capability === "usd" && a.remaining != null && !a.soft && !a.models?.length).sort((a, b) => Number(a.remaining) - Number(b.remaining));
  return (
    <section className="tile" aria-label="Remaining">
      <h2>Remaining</h2>
      <strong className={least && Number(least.remaining) === 0 ? "full" : undefined}>{least ? <Amount short capability="usd" value={least.remaining} /> : "No limit"}</strong>
      <span className="note">{least && `${least.of === "shared" ? `Shared by ${least.name}. ` : ""}${least.resets_at ? `Resets ${fromNow(least.resets_at)}` : "Does not reset"}`}</span>
    </section>
  );
}

function Spent({ name, usage }: { name: string; usage: Record<string, number> }) {
  return <section className="tile" aria-label={name}><h2>{name}</h2><strong><Amount short capability="usd" value={usage.usd ?? 0} /></strong><span className="note">{count(Number(usage.requests ?? 0), "call")}</span></section>;
}

function OwnKeys({ all }: { all: Schemas["HomeKey"][] }) {
  if (!all.length) return <Text size="sm" c="dimmed">You have no key yet. Choose <b>New key</b>, then paste its setup into your client.</Text>;
  return (
    <div className="table-scroll"><table aria-label="Your keys">
      <thead><tr><th scope="col">Name</th><th scope="col" className="text roomy">Last used</th><th scope="col">Today</th><th scope="col">This month</th></tr></thead>
      <tbody>{all.map(({ key: k, place, spend, children }) => (
        <tr key={k.id}>
          <th scope="row"><To page="keys" q={{ key: k.id }}>{k.name}</To> {k.status !== "active" && <Status of={k.status} />} <small>{place.name || place.id}{children > 0 && ` · ${count(children, "child key")}`}</small></th>
          <td className="text dim roomy">{k.last_used_at ? fromNow(k.last_used_at) : "Never"}</td>
          <td><Amount capability="usd" value={spend.today.usd ?? 0} /></td>
          <td><Amount capability="usd" value={spend.month.usd ?? 0} /></td>
        </tr>
      ))}</tbody>
    </table></div>
  );
}

const latest = 5;

function OwnRequests() {
  const me = useMe();
  const own = useRequests().data?.filter((r) => r.by?.id === me.member || r.review?.may_withdraw).slice(0, latest);
  if (!own?.length) return null;
  return (
    <Card title="Your requests">
      <ul className="decisions">
        {own.map((r) => (
          <li key={r.id}>
            <To plain page="requests" q={{ request: r.id }}>
              <span>{quantity(r.capability ?? "usd", r.amount ?? 0)} requested<small>{[fromNow(r.created_at!), r.answer || r.reason].filter(Boolean).join(" · ")}</small></span><State of={r} ml="auto" flex="none" />
            </To>
          </li>
        ))}
      </ul>
    </Card>
  );
}
