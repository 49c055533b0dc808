// A month's credits, by budget: from the opening balance to the closing one.
import { To } from "../../address";
import { get } from "../../api/client";
import { readPages } from "../../api/lists";
import { useDistinctNames } from "../../api/names";
import { useAsk } from "../../api/queries";
import { monthName } from "../../api/time";
import { noun } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Holder } from "../../parts/BudgetCells";
import { Card } from "../../parts/Card";
import { Loading, Note } from "../../parts/Say";
import { rowsPerPage, useCursor } from "../../parts/usePaged";

const columns = {
  opening: "Opening",
  granted: "+ Granted",
  used: "− Used",
  expired: "− Expired",
  voided: "− Voided",
  debited: "− Taken back",
  closing: "Closing",
} as const;
const figures = Object.keys(columns) as (keyof typeof columns)[];

export function CreditStatements({ month, entity }: { month: string; entity?: string }) {
  const cursor = useCursor("balances");
  const query = { month, entity, limit: rowsPerPage };
  const read = (account: string) =>
    readPages(
      (after = cursor.after) => get("/v1/accounts/{account}/credit-statements", { account }, { ...query, after }),
      1,
    );
  const { data, error } = useAsk(["credit statements", query, cursor.after], read, {
    refetchInterval: 15_000,
    placeholderData: undefined,
  });
  const nameOf = useDistinctNames(data?.items.map((s) => s.entity) ?? []);
  return (
    <Card
      title="Prepaid credits"
      note="Usage counts on the day that the call was charged. A negative balance is an overdraft."
      wide
    >
      <Loading of={data} error={error} rows={4} />
      {data?.items.length === 0 && (
        <Note>
          No {cursor.after && "further "}balances in {monthName(month)}.
        </Note>
      )}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}>
          <table>
            <thead>
              <tr>
                <th>Customer</th>
                {figures.map((f) => (
                  <th key={f}>{columns[f]}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {data.items.map((s) => (
                <tr key={s.assignment}>
                  <th scope="row">
                    <To plain page="customers" q={{ customer: s.entity }}>
                      <Holder of={{ ...s, name: nameOf(s.entity) }} />
                    </To>{" "}
                    <span className="note">
                      {noun(s.capability)}
                      {s.deleted && ", deleted"}
                    </span>
                  </th>
                  {figures.map((f) => (
                    <td key={f}>
                      <Amount capability={s.capability} value={s[f] ?? 0} />
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {cursor.pager(data?.next)}
    </Card>
  );
}
