// Budgets without the tree, the fullest first. A search also finds the entities that have no budget.
import { useAddress } from "../../address";
import { get, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk } from "../../api/queries";
import { BudgetCells, HolderCell, placeOf } from "../../parts/BudgetCells";
import { Grid, type Column } from "../../parts/Grid";
import { notesOf } from "../../parts/RowNotes";
import { SpendableCell } from "../../parts/Spendable";

type Row = Schemas["TreeRow"];

const mostRows = 200;
const mostBudgets = 1000;

const idOf = (r: Row): string => r.assignment || `${r.id} ${r.capability}`;

/** An entity's row has the limit of its billing period only, so show the budget that decides its utilization. */
function fullestBudget(row: Row, fullestFirst: Row[]): Row {
  const limitsAll = (b: Row) => b.limit != null && !b.subject && !b.scope.length && !b.models?.length;
  if (row.subject || row.utilization == null) return row;
  return fullestFirst.find((b) => b.id === row.id && b.capability === row.capability && limitsAll(b)) ?? row;
}

const columns: Column<Row>[] = [
  { name: "Name", width: "minmax(8rem, 2.2fr)", cell: (r) => <HolderCell of={r} /> },
  { name: "Utilization", width: "minmax(8rem, 1.4fr)", mid: true, cells: (r) => <BudgetCells budget={r} /> },
  { name: "Used", width: "6rem", right: true },
  { name: "Limit", width: "6.5rem", right: true, wide: true },
  { name: "Budget", width: "12rem", wide: true },
  { name: "Can spend", width: "5.6rem", right: true, cells: (r) => <SpendableCell of={r} entity={r.id} /> },
];

export function Found({ select }: { select: (entity?: string) => void }) {
  const { query, go } = useAddress();
  const me = useMe();
  const places = me.holds("assignment:read") ? [undefined] : me.places("assignment:read");
  const asked = {
    rows: query.search ? ("entities" as const) : undefined,
    spendable: true,
    subjects: true,
    live_keys: true,
    search: query.search,
    capabilities: query.capability ? [query.capability] : undefined,
    sort_by: "utilization" as const,
    order: "desc" as const,
    limit: mostRows,
  };
  const { data, error } = useAsk(["tree", asked, places], async (account) => {
    async function read(rows: typeof asked.rows, limit: number): Promise<Row[]> {
      const pages = await Promise.all(
        places.map((subtree) => get("/v1/accounts/{account}/tree", { account }, { ...asked, rows, limit, subtree })),
      );
      return pages.flatMap((p) => p.items);
    }
    const found = await read(asked.rows, mostRows);
    const budgets = asked.rows ? await read(undefined, mostBudgets) : [];
    const rows = new Map(found.map((r) => fullestBudget(r, budgets)).map((r) => [idOf(r), r]));
    return [...rows.values()].sort((a, b) => (b.utilization ?? -1) - (a.utilization ?? -1));
  });
  return (
    <Grid
      label="Budgets"
      rows={data}
      error={error}
      columns={columns}
      id={idOf}
      notes={(r) => notesOf(r, r)}
      selected={(r) => r.id === query.entity && !r.subject}
      onSelect={(r) => (r?.subject ? go("budgets", placeOf(r)) : select(r?.id))}
      empty={query.search ? `No name matches “${query.search}”` : "No budgets yet"}
    />
  );
}
