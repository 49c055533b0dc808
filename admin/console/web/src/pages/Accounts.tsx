// A vendor's customers, which are accounts or the entities of one: who spends most, and who is about to run out.
import { Badge } from "@mantine/core";
import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useAddress } from "../address";
import { api, take, type Problem, type Schemas } from "../api/client";
import { readPages } from "../api/lists";
import { namesakes } from "../api/names";
import { useMainCapability } from "../api/queries";
import { budgetName, percentOf } from "../api/words";
import { Amount } from "../parts/Amount";
import { tone } from "../parts/Bar";
import { Head } from "../parts/Card";
import { planStatuses } from "../parts/Plan";
import { saveRows, Table, useOrder, type TableColumn } from "../parts/Table";
import { UnitPicker } from "../parts/ViewPicker";

type Summary = Schemas["Summary"];
type Asked = {
  search?: string;
  capability: string;
  sort_by: "id" | "name" | "spend" | "balance" | "utilization";
  order: "asc" | "desc";
  limit: number;
  after?: string;
};

export function Accounts() {
  const { go } = useAddress();
  return (
    <Summaries
      title="Accounts"
      noun="account"
      of={[]}
      empty="No accounts yet"
      ask={(query) => take(api.GET("/v1/account-summaries", { params: { query } }))}
      open={(r) => go("overview", {}, r.id)}
    />
  );
}

type Props = {
  title: string;
  noun: string;
  metric?: string;
  of: unknown[];
  /** Their names by id. Without it, there is no filter. */
  plans?: Map<string, string>;
  ask: (query: Asked) => Promise<Schemas["ListSummary"]>;
  open: (row: Summary) => void;
  /** Beside the title. */
  tabs?: ReactNode;
  /** The page's main button. */
  action?: ReactNode;
  empty: ReactNode;
  children?: ReactNode;
};

const mostMetadataColumns = 50;

export function Summaries({ title, noun, metric, of, plans, ask, open, tabs, action, empty, children }: Props) {
  const { query } = useAddress();
  const main = useMainCapability();
  const capability = query.metric ?? metric ?? main;
  const { by, ascending } = useOrder(columnsOf(capability), "spend");
  const asked: Asked = {
    search: query.search,
    capability,
    sort_by: by as Asked["sort_by"],
    order: ascending ? "asc" : "desc",
    limit: 100,
  };
  const list = useInfiniteQuery<Schemas["ListSummary"], Problem, Summary[], unknown[], string | undefined>({
    queryKey: ["summaries", ...of, asked],
    initialPageParam: undefined,
    getNextPageParam: (p) => p.next ?? undefined,
    placeholderData: keepPreviousData,
    queryFn: ({ pageParam }) => ask({ ...asked, after: pageParam }),
    select: (d) => [...new Map(d.pages.flatMap((p) => p.items).map((r) => [r.id, r])).values()], // a row whose amount changes can be on two pages
    refetchInterval: (q) => q.state.data?.pages.length === 1 && 30_000, // each page reads every customer
  });
  const columns = columnsOf(capability, namesakes(list.data ?? []));
  async function save() {
    // By id, a page reads only its own rows, and no row moves between pages.
    const { items } = await readPages(
      (after) => ask({ ...asked, sort_by: "id", order: "asc", limit: 1000, after }),
      Infinity,
    );
    const keys = [...new Set(items.flatMap((r) => Object.keys(r.metadata ?? {})))].slice(0, mostMetadataColumns);
    saveRows(title.toLowerCase(), [...columns, ...keys.map((key) => exportOnly(key, (r) => r.metadata?.[key]))], items);
  }
  // Those who may not read policies still choose among the plans that they see.
  const planIds = plans ? [...plans.keys(), query.plan, ...(list.data ?? []).map((r) => r.plan)] : [];
  const nameOfPlan = (id: string) => plans?.get(id) ?? (list.data?.find((r) => r.plan === id)?.plan_name || id);
  const options = [...new Set(planIds)].flatMap((id) => (id ? [{ value: id, label: nameOfPlan(id) }] : []));
  const mayReadMore = list.hasNextPage && !list.isFetching && !list.error;
  return (
    <div className="page fill">
      <Head title={title} note={tabs}>
        {children}
        <UnitPicker param="metric" value={capability} />
        {action}
      </Head>
      <div className="split">
        <Table
          label={title}
          noun={noun}
          rows={list.data}
          error={list.error}
          columns={columns}
          sortBy="spend"
          id={(r) => r.id}
          onSelect={(r) => r && open(r)}
          filters={options.length ? [{ id: "plan", label: "Plan", all: "All plans", options }] : []}
          paged={{ hasMore: list.hasNextPage, more: mayReadMore ? () => void list.fetchNextPage() : undefined }}
          save={save}
          empty={empty}
        />
      </div>
    </div>
  );
}

const exportOnly = (name: string, value: (r: Summary) => string | undefined): TableColumn<Summary> => ({
  name,
  value,
  width: "",
  exportOnly: true,
});

function usedText({ utilization }: Summary) {
  if (utilization == null) return "–";
  return utilization >= 10 ? ">999%" : percentOf(utilization);
}

const columnsOf = (capability: string, twins?: Set<string>): TableColumn<Summary>[] => [
  exportOnly("ID", (r) => r.id),
  {
    name: "Name",
    width: "minmax(4rem, 2fr)",
    sort: "name",
    value: (r) => r.name,
    cell: (r) => (
      <>
        <b>{r.name || r.id}</b>
        {r.name && r.name !== r.id && <span className={twins?.has(r.id) ? "dim" : "dim mid-only"}> {r.id}</span>}
        {r.frozen && (
          <Badge size="xs" color="red" variant="light" ml={6}>
            frozen
          </Badge>
        )}
      </>
    ),
  },
  {
    name: "Plan",
    width: "minmax(5rem, 1fr)",
    mid: true,
    value: (r) => r.plan,
    cell: (r) => (
      <>
        {r.plan_name || r.plan}{" "}
        <span className="dim">
          {[planStatuses[r.plan_status ?? ""], ...r.policies.filter((id) => id !== r.plan)].filter(Boolean).join(", ")}
        </span>
      </>
    ),
  },
  exportOnly("Status", (r) => r.plan_status),
  exportOnly("Policies", (r) => r.policies.join(" ")),
  exportOnly("Metric", (r) => r.capability),
  {
    name: "This month",
    width: "minmax(5.2rem, 0.7fr)",
    right: true,
    sort: "spend",
    capability,
    value: (r) => r.spend ?? undefined,
    cell: (r) => <Amount capability={r.capability} value={r.spend} />,
  },
  {
    name: "Balance",
    width: "minmax(4.6rem, 0.7fr)",
    right: true,
    sort: "balance",
    lowestFirst: true,
    capability,
    value: (r) => r.balance ?? undefined,
    cell: (r) =>
      r.balance == null && r.spend != null ? (
        <span className="dim">No limit</span>
      ) : (
        <Amount capability={r.capability} value={r.balance} />
      ),
  },
  {
    name: "Budget",
    width: "minmax(7rem, 1fr)",
    wide: true,
    cell: (r) =>
      r.budget && (
        <span className="dim">{r.budget.credit_remaining == null ? budgetName(r.budget) : "Credit grants"}</span>
      ),
  },
  {
    name: "Utilization",
    width: "minmax(6rem, 1fr)",
    wide: true,
    cell: (r) =>
      r.utilization != null && (
        <div className="bar" aria-hidden>
          <i className={`used ${tone(r.utilization)}`} style={{ width: `${Math.min(100, r.utilization * 100)}%` }} />
        </div>
      ),
  },
  { name: "Used", width: "3.2rem", right: true, sort: "utilization", cell: usedText },
];
