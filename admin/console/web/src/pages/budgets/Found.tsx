// The entities that a search finds, with or without a budget, and the members and other subjects that have one.
import { useAddress } from "../../address";
import { nameOf } from "../../api/amount";
import { get, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk, useMainCapability } from "../../api/queries";
import { Amount } from "../../parts/Amount";
import { Bar } from "../../parts/Bar";
import { FromDefault, HolderCell, LimitBelow, placeOf } from "../../parts/BudgetCells";
import { Grid, type Column } from "../../parts/Grid";
import { notesOf } from "../../parts/RowNotes";
import { SpendableCell } from "../../parts/Spendable";

type Row = Schemas["TreeRow"];

const mostRows = 200;

const idOf = (r: Row): string => [r.id, r.subject ? r.assignment : "", r.capability].join(" ");

function Utilization({ of: r }: { of: Row }) {
  const main = useMainCapability();
  return (
    <span role="gridcell" className="with-tag mid-only">
      {r.limit == null ? <span className="dim">No limit of its own</span> : <Bar budget={r} />}
      {r.capability !== main && <em className="others wide-only">{nameOf(r.capability).toLowerCase()}</em>}
      <FromDefault of={r} />
    </span>
  );
}

const columns: Column<Row>[] = [
  { name: "Name", width: "minmax(8rem, 2.2fr)", cell: (r) => <HolderCell of={r} /> },
  { name: "Utilization", width: "minmax(8rem, 1.4fr)", mid: true, cells: (r) => <Utilization of={r} /> },
  {
    name: "Used",
    width: "6rem",
    right: true,
    cell: (r) => (
      <>
        <Amount capability={r.capability} value={r.used} />
        <LimitBelow of={r} />
      </>
    ),
  },
  {
    name: "Limit",
    width: "6rem",
    right: true,
    wide: true,
    cell: (r) => r.limit != null && <Amount capability={r.capability} value={r.limit} />,
  },
  { name: "Can spend", width: "5.6rem", right: true, cells: (r) => <SpendableCell of={r} entity={r.id} /> },
];

export function Found({ select }: { select: (entity?: string) => void }) {
  const { query, go } = useAddress();
  const me = useMe();
  const places = me.holds("assignment:read") ? [undefined] : me.places("assignment:read");
  const asked = {
    rows: "entities" as const,
    subjects: true,
    live_keys: true,
    search: query.search,
    capabilities: query.capability ? [query.capability] : undefined,
    sort_by: "utilization" as const,
    order: "desc" as const,
    limit: mostRows,
  };
  const { data, error } = useAsk(["tree", asked, places], async (account) => {
    const pages = await Promise.all(
      places.map((subtree) => get("/v1/accounts/{account}/tree", { account }, { ...asked, subtree })),
    );
    const rows = new Map(pages.flatMap((p) => p.items).map((r) => [idOf(r), r]));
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
      empty={`No name matches “${query.search}”`}
    />
  );
}
