// What each group of a statement comes to.
import type { Schemas } from "../../api/client";
import { Amount } from "../../parts/Amount";
import { Billed } from "../../parts/Billed";
import { usePaged } from "../../parts/usePaged";
import { subtotalsOf, type Subtotal, type SubtotalColumn } from "./tables";

export function Subtotals({ of: s }: { of: Schemas["Statement"] }) {
  const table = subtotalsOf(s);
  const paged = usePaged("subtotals", table?.rows);
  if (!table) return null;
  function figure(row: Subtotal, { field }: SubtotalColumn) {
    if (field === "amount") return <Billed of={s.invoice} value={row.amount} bare />;
    return row[field] !== undefined && <Amount capability={s.invoice.capability} value={row[field]} />;
  }
  const line = (row: Subtotal, i: number) => (
    <tr key={i}>
      <th scope="row">{row.name}</th>
      {table.columns.map((c) => (
        <td key={c.field}>{figure(row, c)}</td>
      ))}
    </tr>
  );
  return (
    <div className="table-scroll subtotals" tabIndex={0}>
      {paged.pager}
      <table aria-label="Subtotals">
        <thead>
          <tr>
            <th scope="col">{table.heading}</th>
            {table.columns.map((c) => (
              <th key={c.field} scope="col">
                {c.name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{paged.rows.map(line)}</tbody>
        <tfoot>{table.foot.map(line)}</tfoot>
      </table>
    </div>
  );
}
