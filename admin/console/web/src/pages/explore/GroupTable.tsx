// Every group of Explore, with what is in none, so that the rows add up to the total.
import { ActionIcon } from "@mantine/core";
import { IconChevronDown, IconChevronRight } from "@tabler/icons-react";
import { useQueries } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { tidy, To, useAddress, type Query } from "../../address";
import { nameOf, show } from "../../api/amount";
import { download } from "../../api/client";
import { changeText } from "../../api/compare";
import type { Bucket, Span } from "../../api/time";
import { allGroups, nameOfItem, remaindersOf, top, totalOf, type Top, type TopItem } from "../../api/top";
import { Amount } from "../../parts/Amount";
import { sumOf, Table, type TableColumn } from "../../parts/Table";
import { exportedAs, grouping, only, type Group } from "./groups";

/** lines is the address of the lines behind it. */
type Row = TopItem & { key: string; label: string; colour?: string; lines?: Query; isPart?: boolean };

type Props = {
  of: Top;
  by: Group;
  then?: string;
  span: Span;
  bucket: Bucket;
  capability: string;
  filter: { entity?: string; member?: string; model?: string };
  /** Of the groups that the chart has. Their parts are shown at first. */
  colours: string[];
};

/** What people call a group. The ledger has a tool as mcp/SERVER/TOOL. */
export const labelOf = (by: string | undefined, item: TopItem) =>
  by === "tool" && item.id ? item.id.slice("mcp/".length) : nameOfItem(item, "None");

const keyOf = (item: TopItem) => `${item.kind} ${item.id} ${item.name}`;

export function GroupTable({ of, by, then, span, bucket, capability, filter, colours }: Props) {
  const { account } = useAddress();
  const [toggled, setToggled] = useState<string[]>([]);
  const isOpen = (item: TopItem, rank: number) => rank < colours.length !== toggled.includes(keyOf(item));
  const open = then ? of.items.filter((item, rank) => item.id && isOpen(item, rank)) : [];
  const parts = useQueries({
    queries: open.map((item) => {
      const ask = { ...grouping(then!), ...filter, ...only(by.value, item), capability, limit: allGroups };
      return {
        queryKey: [account, "explore part", ask, span.name, span.from],
        refetchInterval: 30_000,
        queryFn: () => top(account, span, ask),
      };
    }),
  });
  /** The ledger has no filter by level or provider. */
  const lines = (q: Query) => (q.type || by.value === "provider" ? undefined : { range: span.name, ...filter, ...q });
  const rows = of.items.map((item, rank): Row => ({
    ...item,
    key: keyOf(item),
    label: labelOf(by.value, item),
    colour: colours[rank],
    lines: item.id ? lines(only(by.value, item)) : undefined,
  }));
  const remainders = remaindersOf(of, `No ${by.label.toLowerCase()}`).map((item): Row => ({
    ...item,
    key: `rest ${item.name}`,
    label: item.name,
  }));
  function partsOf(row: Row): Row[] {
    const found = parts[open.findIndex((item) => keyOf(item) === row.key)]?.data;
    return [...(found?.items ?? []), ...(found ? remaindersOf(found) : [])].map((part) => ({
      ...part,
      key: `${row.key} ${keyOf(part)}`,
      label: labelOf(then, part),
      isPart: true,
      lines: part.id ? lines({ ...only(by.value, row), ...only(then!, part) }) : undefined,
    }));
  }
  function opener(row: Row) {
    if (!then || !row.id || row.isPart) return null;
    const shown = open.some((item) => keyOf(item) === row.key);
    const toggle = () =>
      setToggled((all) => (all.includes(row.key) ? all.filter((key) => key !== row.key) : [...all, row.key]));
    return (
      <ActionIcon size="xs" variant="subtle" color="gray" aria-label="Parts" aria-expanded={shown} onClick={toggle}>
        {shown ? <IconChevronDown size={14} /> : <IconChevronRight size={14} />}
      </ActionIcon>
    );
  }
  function save() {
    const group_by = [by.value, ...(then ? [then] : [])].map(exportedAs).join();
    const exact = span.cutsHours && span.bucket !== "minute" ? "true" : undefined;
    const time = { from: span.from.toISOString(), to: span.to?.toISOString(), exact };
    const query = new URLSearchParams(tidy({ group_by, capability, bucket, ...filter, ...time }));
    const name = `${account}-${capability}-by-${by.value}.csv`;
    return download(`/v1/accounts/${account}/usage/export?${query}`, "text/csv", name);
  }
  return (
    <Table
      label="Groups"
      noun="group"
      rows={rows}
      remainders={remainders}
      partsOf={partsOf}
      id={(row) => row.key}
      texts={(row) => [row.label, row.id]}
      columns={columnsOf(by, capability, totalOf(of), opener)}
      sortBy="amount"
      error={parts.find((part) => part.error)?.error as never}
      empty="No calls match."
      save={save}
    />
  );
}

function opens(row: Row, what: ReactNode, tabIndex?: number) {
  if (!row.lines) return what;
  return (
    <To plain page="ledger" q={row.lines} tabIndex={tabIndex}>
      {what}
    </To>
  );
}

function percent(part: bigint, whole: bigint, decimals: number) {
  if (!whole) return "–";
  const share = (Number(part) / Number(whole)) * 100;
  const least = 10 ** -decimals;
  return share > 0 && share < least ? `<${least.toFixed(decimals)}%` : `${share.toFixed(decimals)}%`;
}

function columnsOf(by: Group, capability: string, total: TopItem, opener: (row: Row) => ReactNode): TableColumn<Row>[] {
  const used = (id: string) => (row: TopItem) => BigInt(row.usage[id] ?? 0);
  const amount = used(capability);
  const before = (row: TopItem) => row.before && BigInt(row.before.usage[capability] ?? 0);
  const cached = (rows: Row[]) => percent(sumOf(rows, used("cached_tokens")), sumOf(rows, used("input_tokens")), 0);
  // Levels contain one another, so their sum is no total.
  const totalled = (value: (row: TopItem) => bigint, of: string) => (rows: Row[]) => (
    <Amount
      short={of === "tokens"}
      capability={of}
      value={by.value === "entity_type" ? value(total) : sumOf(rows, value)}
    />
  );
  const numeric = { right: true, width: "6rem" };
  return [
    {
      name: by.label,
      sort: "name",
      width: "minmax(6rem, 1fr)",
      value: (row) => row.label,
      cell: (row) => (
        <span className={row.isPart ? "group-name part" : "group-name"}>
          {opener(row)}
          {row.colour && <i style={{ background: row.colour }} />}
          {opens(row, row.label)}
        </span>
      ),
    },
    {
      ...numeric,
      name: nameOf(capability),
      sort: "amount",
      value: amount,
      cell: (row) => opens(row, <Amount capability={capability} value={amount(row)} />, -1),
      total: totalled(amount, capability),
    },
    {
      ...numeric,
      width: "4.5rem",
      name: "Change",
      sort: "change",
      value: (row) => row.before && amount(row) - before(row)!,
      cell: (row) => (
        <span className="dim" title={row.before && `Before: ${show(capability, before(row)!)}`}>
          {row.before ? changeText(amount(row), before(row)!) : "–"}
        </span>
      ),
      total: (rows) =>
        total.before && sumOf(rows, amount) === amount(total) && changeText(amount(total), before(total)!),
    },
    { ...numeric, name: "Share", wide: true, cell: (row) => percent(amount(row), amount(total), 1) },
    {
      ...numeric,
      name: "Calls",
      sort: "calls",
      mid: true,
      value: (row) => row.events,
      cell: (row) => opens(row, <Amount capability="requests" value={row.events} />, -1),
      total: totalled((row) => BigInt(row.events), "requests"),
    },
    {
      ...numeric,
      name: "Tokens",
      sort: "tokens",
      wide: true,
      value: used("tokens"),
      cell: (row) => opens(row, <Amount short capability="tokens" value={used("tokens")(row)} />, -1),
      total: totalled(used("tokens"), "tokens"),
    },
    {
      ...numeric,
      name: "Cached",
      sort: "cached",
      wide: true,
      value: (row) =>
        row.usage.input_tokens ? Number(row.usage.cached_tokens ?? 0) / Number(row.usage.input_tokens) : undefined,
      cell: (row) => cached([row]),
      total: cached,
    },
  ];
}
