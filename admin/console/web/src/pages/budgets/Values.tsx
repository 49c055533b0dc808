// The members, end users, sessions or tags that a default covers: find one, see its use, make an exception.
import { Button, Group, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { hasCredits } from "../../api/credits";
import { api, take } from "../../api/client";
import { each, type Default } from "../../api/defaults";
import { useMayBudget } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { date } from "../../api/time";
import { Amount } from "../../parts/Amount";
import { Bar } from "../../parts/Bar";
import { Beside } from "../../parts/Beside";
import { BudgetCard } from "../../parts/BudgetCard";
import { Holder, valueOf } from "../../parts/BudgetCells";
import { useBudgetList } from "../../parts/BudgetFields";
import { tightest } from "../../parts/BudgetTree";
import { Confirm } from "../../parts/Confirm";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { lastArgument, quote, Same } from "../../parts/Same";
import { Failure, Waiting } from "../../parts/Say";

const useValues = (d: Default, prefix: string, limit: number) =>
  useAsk(["values", d.id, prefix, limit], (account) => take(api.GET("/v1/accounts/{account}/defaults/{id}/subjects", { params: { path: { account, id: d.id! }, query: { prefix, limit } } })));

const listed = 25;

export function Values({ of: d, may }: { of: Default; may: boolean }) {
  const [text, setText] = useState("");
  const [prefix] = useDebouncedValue(text.trim(), 200);
  const [adding, setAdding] = useState(false);
  const { data, error } = useValues(d, prefix, listed);
  return (
    <>
      <TextInput size="xs" type="search" label={`Find ${/^[aeio]/.test(each(d)) ? "an" : "a"} ${each(d)}`} placeholder={d.subject === "member" ? "Email starts with…" : "Starts with…"} leftSection={<IconSearch size={14} />} maxLength={256} value={text} onChange={(e) => setText(e.currentTarget.value)} />
      <Failure error={error} />
      {!data && !error && <Waiting rows={3} />}
      <ul aria-label="Values">
        {data?.items.map(({ subject, balances }) => {
          const b = tightest(balances);
          return (
            <li key={subject}>
              <To plain="above" page="budgets" q={{ view: "defaults", default: d.id, subject }}>
                <span><span className="cut"><Holder of={{ entity: "", subject }} /></span>{balances.some((x) => !x.default) && <small>exception</small>}</span>
                {b ? <Bar budget={b} /> : <i />}
                <span className="right">{b && !hasCredits(b) && <><Amount capability={b.capability} value={b.used} />{b.limit != null && <small> of <Amount capability={b.capability} value={b.limit} /></small>}</>}</span>
              </To>
            </li>
          );
        })}
      </ul>
      {data?.next && <Text size="xs" c="dimmed">The first {listed} are shown. Type to narrow the list.</Text>}
      {data?.items.length === 0 && <Text size="sm" c="dimmed">{prefix ? "No match." : "None yet."} Each one appears with its first call.</Text>}
      {may && prefix && data?.items.length === 0 && <Group><Button variant="light" onClick={() => setAdding(true)}>Make an exception in advance</Button></Group>}
      {adding && <Exception of={d} value={prefix} close={() => setAdding(false)} />}
    </>
  );
}

/** Budgets of one value's own. Each replaces the default's of the same metric, period and models. */
function Exception({ of: d, value, close }: { of: Default; value: string; close: () => void }) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const list = useBudgetList(d.budgets, { least: 1, note: "Each replaces the default budget with the same unit, period and models." });
  const subject = `${d.subject}:${d.subject === "member" ? value.toLowerCase() : value}`;
  const body = { assignments: list.budgets.map((b) => ({ ...b, entity: d.under ?? account, subject })) };
  const save = useChange((_: void, a) => take(api.PUT("/v1/accounts/{account}/assignments", { params: { path: { account: a } }, body })), () => set({ subject }));
  return (
    <FormDialog title={`Exception for ${value}`} size="lg" close={close} submit={() => save.mutate()}>
      {list.fields}
      <SaveButtons save={save} label="Save" disabled={!list.valid} close={close} />
      <Same call={{ method: "PUT", path: `/v1/accounts/${account}/assignments`, body }} />
    </FormDialog>
  );
}

export function ValuePanel({ of: d, subject, close }: { of: Default; subject: string; close: () => void }) {
  const { id: account } = useAccount();
  const may = useMayBudget(d.under, subject);
  const value = valueOf(subject);
  const { data, error } = useValues(d, value, 1); // of those that begin with it, the value itself comes first
  const found = data?.items.find((x) => x.subject === subject);
  const [forgetting, setForgetting] = useState(false);
  const forget = useChange((_: void, a) => take(api.DELETE("/v1/accounts/{account}/defaults/{id}/subjects", { params: { path: { account: a, id: d.id! }, query: { value } } })), close);
  return (
    <Beside title={<Holder of={{ entity: "", subject }} />} sub={<code>{subject}</code>} close={close}>
      <Failure error={error} />
      {!data && !error && <Waiting rows={4} />}
      {data && !found && <Text size="sm" c="dimmed">No recent calls.</Text>}
      {found && (
        <>
          <Text size="sm">Last seen {date(found.last_seen, "UTC")}. <To page="ledger" q={{ entity: d.under, ...(d.subject === "member" ? { member: value } : { subject }) }}>View calls</To></Text>
          <Group><ChangeLimit of={{ name: value, entity: d.under ?? account, budgets: found.balances }} /></Group>
          {found.balances.map((b) => <BudgetCard key={b.assignment} budget={b} />)}
          {may && <Group><Button variant="light" color="red" onClick={() => setForgetting(true)}>Forget</Button></Group>}
        </>
      )}
      {forgetting && (
        <Confirm title={`Forget ${value}?`} action="Forget" close={() => setForgetting(false)} change={forget}
          same={{ cli: `default forget ${quote(account)} ${quote(d.id!)} ${lastArgument(value)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/defaults/${d.id}/subjects?${new URLSearchParams({ value }).toString()}` } }}>
          Its budgets and exceptions are deleted, so <b>its next call starts with a full budget</b>. The ledger keeps its calls.
        </Confirm>
      )}
    </Beside>
  );
}
