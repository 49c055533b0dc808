// A month's credits, by budget: from the opening balance to the closing one.
import { Text } from "@mantine/core";
import { get } from "../api/client";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { noun } from "../api/words";
import { Amount } from "./Amount";
import { Holder } from "./BudgetCells";
import { Card } from "./Card";
import { CreditRevenue } from "./CreditRevenue";
import { Failure } from "./Say";

const columns = { opening: "Opening", granted: "+ Granted", used: "− Used", expired: "− Expired", voided: "− Voided", debited: "− Debited", closing: "Closing" } as const;
const figures = Object.keys(columns) as (keyof typeof columns)[];

/** Shows nothing in a month without credits. */
export function CreditStatements({ month }: { month: string }) {
  const me = useMe();
  const { data, error } = useAsk(["credit statements", month], (account) => get("/v1/accounts/{account}/credit-statements", { account }, { month, limit: 100 }),
    { enabled: me.can("assignment:read"), refetchInterval: 15_000, placeholderData: undefined });
  if (!data?.items.length && !data?.next) return <Failure error={error} />;
  const balances = (
    <Card title="Prepaid credits" note="By when usage was settled. A negative balance is an overdraft." wide>
      <div className="table-scroll" tabIndex={0}>
        <table>
          <thead><tr><th>Customer</th>{figures.map((f) => <th key={f}>{columns[f]}</th>)}</tr></thead>
          <tbody>
            {data.items.map((s) => (
              <tr key={s.assignment}>
                <th scope="row"><Holder of={s} /> <span className="note">{noun(s.capability)}{s.deleted && ", deleted"}</span></th>
                {figures.map((f) => <td key={f}><Amount capability={s.capability} value={s[f] ?? 0} /></td>)}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {data.next && <Text size="xs" c="dimmed" mt={8}>There are more. <code>bursar credit statement</code> lists all.</Text>}
    </Card>
  );
  return (
    <>
      {me.holds("ledger:read") && <CreditRevenue month={month} />}
      {balances}
    </>
  );
}
