// The members, end users, sessions or tags that a default covers: find one, see its use, make an exception.
import { Button, Group, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import { To } from "../../address";
import { hasCredits } from "../../api/credits";
import { get } from "../../api/client";
import { each, type Default } from "../../api/defaults";
import { useMayBudget } from "../../api/me";
import { useAccount, useAsk, type Balance } from "../../api/queries";
import { date } from "../../api/time";
import { Amount } from "../../parts/Amount";
import { Bar } from "../../parts/Bar";
import { Beside } from "../../parts/Beside";
import { BudgetCard } from "../../parts/BudgetCard";
import { Holder, valueOf } from "../../parts/BudgetCells";
import { tightest } from "../../parts/BudgetTree";
import { Confirm } from "../../parts/Confirm";
import { Field } from "../../parts/controls";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { lastArgument, quote } from "../../parts/Same";
import { Loading, Note } from "../../parts/Say";

const useValues = (d: Default, prefix: string, limit: number, customer?: string) =>
  useAsk(["values", d.id, prefix, limit, customer], (account) => get("/v1/accounts/{account}/defaults/{id}/subjects", { account, id: d.id! }, { prefix, limit, customer }));

const listed = 25;

export function Values({ of: d, may }: { of: Default; may: boolean }) {
  const [text, setText] = useState("");
  const [prefix] = useDebouncedValue(text.trim(), 200);
  const { id: account } = useAccount();
  const { data, error } = useValues(d, prefix, listed);
  return (
    <>
      <Field size="xs" type="search" label={`Find ${/^[aeio]/.test(each(d)) ? "an" : "a"} ${each(d)}`} placeholder={d.subject === "member" ? "Email starts with…" : "Starts with…"} leftSection={<IconSearch size={14} />} maxLength={256} value={text} onChange={setText} />
      <Loading of={data} error={error} rows={3} />
      <ul aria-label="Values">
        {data?.items.map(({ subject, customer, balances }) => {
          const b = tightest(balances);
          return (
            <li key={`${customer} ${subject}`}>
              <To plain="above" page="budgets" q={{ view: "defaults", default: d.id, under: customer, subject }}>
                <span><span className="cut"><Holder of={{ entity: "", subject }} /></span>{customer && <small><Holder of={{ entity: customer }} /></small>}{balances.some((x) => !x.default) && <small>exception</small>}</span>
                {b ? <Bar budget={b} /> : <i />}
                <span className="right">{b && !hasCredits(b) && <><Amount capability={b.capability} value={b.used} />{b.limit != null && <small> of <Amount capability={b.capability} value={b.limit} /></small>}</>}</span>
              </To>
            </li>
          );
        })}
      </ul>
      {data?.next && <Text size="xs" c="dimmed">The first {listed} are shown. Type to narrow the list.</Text>}
      {data?.items.length === 0 && <Note>{prefix ? "No match." : "None yet."} Each one appears with its first call.</Note>}
      {may && prefix && data?.items.length === 0 && <Group><ChangeLimit of={dueTo(prefix, d, account)} /></Group>}
    </>
  );
}

/** The budgets that a value will get with its first call, so that its limit can be changed before. */
function dueTo(value: string, d: Default, account: string) {
  const entity = d.under ?? account;
  const subject = `${d.subject}:${d.subject === "member" ? value.toLowerCase() : value}`;
  const unused = { entity, subject, default: d.id, scope: [], used: 0, reserved: 0, in_doubt: 0, resets_at: null };
  return { name: value, entity, budgets: d.budgets.map((b, i) => ({ ...b, ...unused, assignment: `due_${i}` }) as unknown as Balance) };
}

/** `under` is the entity at which the value has its budgets: a customer, or else the default's own. */
export function ValuePanel({ of: d, subject, under, close }: { of: Default; subject: string; under?: string; close: () => void }) {
  const { id: account } = useAccount();
  const entity = under ?? d.under ?? account;
  const customer = entity === (d.under ?? account) ? undefined : entity;
  const may = useMayBudget(entity, subject);
  const value = valueOf(subject);
  const { data, error } = useValues(d, value, 1, customer); // of those that begin with it, the value itself comes first
  const found = data?.items.find((x) => x.subject === subject && x.customer === customer);
  const [forgetting, setForgetting] = useState(false);
  return (
    <Beside title={<Holder of={{ entity: "", subject }} />} sub={<><code>{subject}</code>{customer && <> at <Holder of={{ entity: customer }} /></>}</>} close={close}>
      <Loading of={data} error={error} rows={4} />
      {data && !found && <Note>No recent calls.</Note>}
      {found && (
        <>
          <Text size="sm">Last seen {date(found.last_seen, "UTC")}. <To page="ledger" q={{ entity, ...(d.subject === "member" ? { member: value } : { subject }) }}>View calls</To></Text>
          <Group><ChangeLimit of={{ name: value, entity, budgets: found.balances }} /></Group>
          {found.balances.map((b) => <BudgetCard key={b.assignment} budget={b} />)}
          {may && <Group><Button variant="light" color="red" onClick={() => setForgetting(true)}>Forget</Button></Group>}
        </>
      )}
      {forgetting && (
        <Confirm title={`Forget ${value}?`} action="Forget" close={() => setForgetting(false)} then={close}
          same={{ cli: `default forget ${quote(account)} ${quote(d.id!)} ${customer ? `--customer ${quote(customer)} ` : ""}${lastArgument(value)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/defaults/${d.id}/subjects?${new URLSearchParams(customer ? { value, customer } : { value }).toString()}` } }}>
          Its budgets, including any custom limits, are deleted, so <b>its next call starts with a full budget</b>. The ledger keeps its calls.
        </Confirm>
      )}
    </Beside>
  );
}
