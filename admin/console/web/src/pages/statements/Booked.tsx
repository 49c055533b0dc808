// Spend that passes no gateway: vendors' bills by person, and manual entries.
import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { show } from "../../api/amount";
import { get, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk } from "../../api/queries";
import { Card } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { dayText } from "../../parts/KnownBills";
import { Name } from "../../parts/Name";
import { quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";
import { usePaged } from "../../parts/usePaged";
import { BillImport } from "./BillImport";
import { EntryForm } from "./EntryForm";

type Entry = Schemas["ManualEntry"];

const newestEntries = 1000;

export function Booked({ month }: { month: string }) {
  const books = useMe().holds("ledger:book");
  const [form, setForm] = useState<"bill" | "entry">();
  const [reversing, setReversing] = useState<Entry>();
  const query = { limit: newestEntries };
  const { data, error } = useAsk(
    ["manual entries"],
    (account) => get("/v1/accounts/{account}/manual-entries", { account }, query),
    { refetchInterval: false },
  );
  const { rows, pager } = usePaged(
    "entries",
    data?.items.filter((x) => x.date?.startsWith(month)),
  );
  const close = () => setForm(undefined);
  const tools = books && (
    <Group gap={8}>
      <Button variant="default" onClick={() => setForm("bill")}>
        Book a bill
      </Button>
      <Button variant="default" onClick={() => setForm("entry")}>
        Book by hand
      </Button>
    </Group>
  );
  const note = books
    ? "Record spend that does not go through Bursar, such as per-person bills from ChatGPT, Claude, Cursor and Copilot. You can also record refunds and fees, or move spend."
    : "To record bills and refunds, ask an owner to give you the “Finance with bookkeeping” role.";
  return (
    <div className="sheet" style={{ marginBottom: 16 }}>
      <Card title="Other spend" note={note} tools={tools}>
        <Failure error={error} />
        {rows.length > 0 && (
          <div className="table-scroll" tabIndex={0}>
            <table aria-label="Booked by hand">
              <thead>
                <tr>
                  <th scope="col">Date</th>
                  {["For", "Provider", "Reason"].map((name) => (
                    <th key={name} scope="col" className="text">
                      {name}
                    </th>
                  ))}
                  <th scope="col">Amount</th>
                  <td />
                </tr>
              </thead>
              <tbody>
                {rows.map((x) => (
                  <Row key={x.id} of={x} reverse={books ? () => setReversing(x) : undefined} />
                ))}
              </tbody>
            </table>
          </div>
        )}
        {pager}
        {data?.next && (
          <p className="note">
            Only the newest {newestEntries} bookings were read. <code>bursar ledger entries</code> lists all of them.
          </p>
        )}
      </Card>
      {form === "bill" && <BillImport close={close} />}
      {form === "entry" && <EntryForm month={month} close={close} />}
      {reversing && <Reverse of={reversing} close={() => setReversing(undefined)} />}
    </div>
  );
}

function Row({ of: x, reverse }: { of: Entry; reverse?: () => void }) {
  const from = x.from_member ?? x.from_entity;
  return (
    <tr>
      <th scope="row">{dayText(x.date!)}</th>
      <td className="text">
        {from && (
          <>
            <Name id={from} /> →{" "}
          </>
        )}
        <Name id={x.member ?? x.entity!} />
      </td>
      <td className="text">{x.provider}</td>
      <td className="text">{x.reason}</td>
      <td>{x.reversed ? <s>{show("usd", x.usd)}</s> : show("usd", x.usd)}</td>
      <td>
        {x.reversed
          ? "Reversed"
          : reverse && (
              <Button size="compact-xs" variant="subtle" onClick={reverse}>
                Reverse
              </Button>
            )}
      </td>
    </tr>
  );
}

function Reverse({ of: x, close }: { of: Entry; close: () => void }) {
  const { id: account } = useAccount();
  return (
    <Confirm
      calm
      title="Reverse this booking?"
      action="Reverse"
      close={close}
      same={{
        cli: `ledger reverse ${quote(account)} ${quote(x.id)}`,
        call: { method: "POST", path: `/v1/accounts/${account}/manual-entries/${x.id}/reverse` },
      }}
    >
      The <b>{show("usd", x.usd)}</b> for “{x.reason}” is removed from reports and budgets. The ledger keeps the booking
      and its reversal.
    </Confirm>
  );
}
