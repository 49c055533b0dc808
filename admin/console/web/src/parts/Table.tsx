// A list of all its rows: searched, filtered, sorted, counted, added up and exported. Its state is in the address.
import { Button, Select } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { IconDownload, IconSearch } from "@tabler/icons-react";
import { useMutation } from "@tanstack/react-query";
import {
  columnFilteringFeature,
  createFilteredRowModel,
  createSortedRowModel,
  globalFilteringFeature,
  rowSortingFeature,
  tableFeatures,
  useTable,
  type ColumnDef,
} from "@tanstack/react-table";
import type { ComponentProps, ReactNode } from "react";
import { useAddress } from "../address";
import { mostDrawn } from "../api/lists";
import { withHints } from "../api/secrets";
import { typed, type Amount as Value } from "../api/amount";
import type { Problem } from "../api/client";
import { saveCSV } from "../api/csv";
import { count } from "../api/words";
import { Amount } from "./Amount";
import { Check, Field } from "./controls";
import { Grid, type Column } from "./Grid";
import { Failure } from "./Say";

export type TableColumn<T> = Column<T> & {
  /** What it is sorted by, if it has a `sort`, and what is exported. Undefined comes last. */
  value?: (row: T) => string | Value | undefined;
  /** Of which the value is an amount. */
  capability?: string;
  /** The last row has the sum of the values, or what this makes of the rows. */
  total?: true | ((rows: T[]) => ReactNode);
  exportOnly?: boolean;
  /** It is first sorted upwards, although it has amounts. */
  lowestFirst?: boolean;
};

/** A choice of rows. Its id is its name in the address. */
export type Filter<T> = {
  id: string;
  label: string;
  all: string;
  options: { value: string; label: string; has?: (row: T) => boolean }[];
};

type GridProps<T> = Omit<ComponentProps<typeof Grid<T>>, "columns" | "sorted" | "footer" | "more">;

type Props<T> = GridProps<T> & {
  noun: string;
  columns: TableColumn<T>[];
  /** Until the reader chooses. Without it, the rows keep their order. */
  sortBy?: string;
  /** The texts in which a search looks. */
  texts?: (row: T) => (string | null | undefined)[];
  filters?: Filter<T>[];
  /** What the rows leave of the ledger's total. It comes last, unless rows are left out. */
  remainders?: T[];
  /** Rows that follow a row, and are part of it. */
  partsOf?: (row: T) => T[];
  /** Exports all rows, in place of those that are shown. */
  save?: () => Promise<unknown>;
  /** For a list too long to read whole: the server searches, filters and sorts it by the address, a page at a time. */
  paged?: { hasMore: boolean; more?: () => void };
  selection?: Selection<T>;
};

/** Checkboxes for the rows that have a `name`. `action` is shown while any is ticked. */
type Selection<T> = {
  ids: string[];
  change: (ids: string[]) => void;
  name: (row: T) => string | undefined;
  action: ReactNode;
};

/** The box in the heading ticks the rows that pass the search and the filters. */
function selectionColumn<T>({ ids, change, name }: Selection<T>, rows: T[], id: (row: T) => string): TableColumn<T> {
  const ticked = new Set(ids);
  function box(label: string, of: string[]) {
    const own = new Set(of);
    const checked = of.length > 0 && of.every((one) => ticked.has(one));
    const others = () => ids.filter((one) => !own.has(one));
    return (
      <Check
        size="xs"
        aria-label={label}
        checked={checked}
        onClick={(e) => e.stopPropagation()}
        onChange={(on) => change(on ? [...others(), ...of] : others())}
      />
    );
  }
  return {
    name: "Selected",
    width: "1rem",
    head: box("Select all", rows.filter(name).map(id)),
    cell: (row) => name(row) && box(`Select ${name(row)}`, [id(row)]),
  };
}

/** Ticks outlast a search or a filter, so this says how many of them are out of sight. */
function SelectionTools({ of: selection, shown }: { of: Omit<Selection<never>, "name">; shown: string[] }) {
  const inSight = new Set(shown);
  const hidden = selection.ids.filter((id) => !inSight.has(id)).length;
  return (
    <>
      {selection.action}
      <Button variant="subtle" color="gray" onClick={() => selection.change([])}>
        Clear selection
      </Button>
      {hidden > 0 && <span className="note">{hidden.toLocaleString("en")} selected but not shown</span>}
    </>
  );
}

const features = tableFeatures({
  columnFilteringFeature,
  globalFilteringFeature,
  rowSortingFeature,
  filteredRowModel: createFilteredRowModel(),
  sortedRowModel: createSortedRowModel(),
});

const collator = new Intl.Collator("en", { numeric: true, sensitivity: "base" });

function compare(a: string | Value, b: string | Value): number {
  if (typeof a === "string" && typeof b === "string") return collator.compare(a, b);
  return Number(a > b) - Number(a < b);
}

/** Returns the rows that pass the search and the filters, in order. */
function useRows<T extends object>(props: Props<T>, sort: { id: string; desc: boolean }): T[] {
  const { query } = useAddress();
  const { rows = [], columns, texts, filters = [] } = props;
  const sortable = columns.flatMap(({ sort: id, value }): ColumnDef<typeof features, T>[] =>
    id && value
      ? [{ id, accessorFn: value, sortUndefined: "last", sortFn: (a, b) => compare(a.getValue(id), b.getValue(id)) }]
      : [],
  );
  const filtered = filters.map(({ id, options }): ColumnDef<typeof features, T> => ({
    id: `filter ${id}`,
    accessorFn: () => "",
    filterFn: (row, _, chosen) => !!options.find((option) => option.value === chosen)?.has?.(row.original),
  }));
  const table = useTable({
    features,
    data: props.paged ? [] : rows,
    columns: [
      { id: "texts", accessorFn: (row: T) => (texts?.(row) ?? []).join("\n").toLowerCase() },
      ...sortable,
      ...filtered,
    ],
    getColumnCanGlobalFilter: (column) => column.id === "texts",
    globalFilterFn: (row, id, search: string) => row.getValue<string>(id).includes(search),
    state: {
      sorting: sort.id ? [sort] : [],
      globalFilter: query.search?.trim().toLowerCase(),
      columnFilters: filters.flatMap(({ id }) => (query[id] ? [{ id: `filter ${id}`, value: query[id] }] : [])),
    },
  });
  return props.paged ? rows : table.getRowModel().rows.map((row) => row.original);
}

export const sumOf = <T,>(rows: T[], value: (row: T) => string | Value | undefined) =>
  rows.reduce((sum, row) => sum + BigInt(value(row) ?? 0), 0n);

function totalOf<T>({ total, value, capability }: TableColumn<T>, rows: T[]): ReactNode {
  if (typeof total === "function") return total(rows);
  if (!total || !value || rows.every((row) => value(row) === undefined)) return null;
  return <Amount capability={capability ?? "requests"} value={sumOf(rows, value)} />;
}

function cellsOf<T>(columns: TableColumn<T>[], row: T) {
  return columns.map(({ value, capability }) => {
    const v = value!(row);
    if (v === undefined || typeof v === "string") return v;
    return { number: capability ? typed(capability, v).replace("−", "-") : String(v) };
  });
}

/** The order that the address asks for. */
export function useOrder<T>(columns: TableColumn<T>[], sortBy?: string) {
  const { query } = useAddress();
  const column =
    columns.find((c) => c.sort && c.sort === query.sort) ?? columns.find((c) => c.sort && c.sort === sortBy);
  const ascending = query.order ? query.order === "asc" : !column?.right || !!column.lowestFirst;
  return { by: column?.sort ?? "", ascending };
}

export function saveRows<T>(name: string, columns: TableColumn<T>[], rows: T[]) {
  const exported = columns.filter((c) => c.value);
  saveCSV(`${name}.csv`, [exported.map((c) => c.name), ...rows.map((row) => cellsOf(exported, row))]);
}

export function Table<T extends object>(props: Props<T>) {
  const { account, query, set } = useAddress();
  const { label, noun, rows: all, columns, filters = [], remainders = [], partsOf, paged, selection } = props;
  const { by, ascending } = useOrder(columns, props.sortBy);
  const choose = (sort: string) => {
    const reversed = ascending ? "desc" : "asc";
    set({ sort, order: sort === by ? reversed : undefined }, { replace: true });
  };
  const found = useRows(props, { id: by, desc: !ascending });
  const isNarrowed = !!query.search || filters.some(({ id }) => query[id]);
  const counted = isNarrowed ? found : [...found, ...remainders];
  const search = useDebouncedCallback((text: string) => set({ search: withHints(text) }, { replace: true }), 200);
  const save = useMutation<unknown, Problem>({
    mutationFn: async () =>
      props.save ? props.save() : saveRows(`${account}-${label.toLowerCase()}`, columns, counted),
  });
  const mayHaveRows = !!all?.length || remainders.length > 0 || (!!paged && isNarrowed);
  const named = columns.filter((c) => !c.exportOnly);
  const shown = selection ? [selectionColumn(selection, found, props.id), ...named] : named;
  const find = `Find ${/^[aeio]/.test(noun) ? "an" : "a"} ${noun}`;
  const hasTotal = counted.length > 0 && shown.some((c) => c.total);
  return (
    <div className="table">
      {(mayHaveRows || paged) && (
        <div className="table-tools">
          <Field
            size="xs"
            type="search"
            aria-label={find}
            placeholder={find}
            maxLength={paged && 128}
            leftSection={<IconSearch size={14} />}
            defaultValue={query.search}
            onChange={(text) => search(text)}
          />
          {filters.map((f) => (
            <Select
              key={f.id}
              size="xs"
              aria-label={f.label}
              placeholder={f.all}
              clearable
              searchable={f.options.length > 10}
              limit={mostDrawn}
              value={query[f.id] ?? null}
              onChange={(v) => set({ [f.id]: v ?? undefined })}
              data={f.options.map(({ value, label }) => ({ value, label }))}
            />
          ))}
          {!!selection?.ids.length && <SelectionTools of={selection} shown={found.map(props.id)} />}
          <span className="note" aria-live="polite">
            {paged?.hasMore && "First "}
            {isNarrowed && !paged && `${found.length.toLocaleString("en")} of `}
            {all && count(all.length, noun)}
          </span>
          <Button
            size="xs"
            variant="default"
            leftSection={<IconDownload size={14} />}
            loading={save.isPending}
            onClick={() => save.mutate()}
          >
            {props.save && isNarrowed && !paged ? "Export all" : "Export CSV"}
          </Button>
        </div>
      )}
      <Failure error={save.error} />
      <Grid
        {...props}
        rows={all && counted.flatMap((row) => [row, ...(partsOf?.(row) ?? [])])}
        columns={shown}
        sorted={{ by, ascending, choose }}
        more={paged?.more}
        empty={mayHaveRows ? `No ${noun} matches` : props.empty}
        footer={hasTotal ? shown.map((c) => (c === named[0] ? "Total" : totalOf(c, counted))) : undefined}
      />
    </div>
  );
}
