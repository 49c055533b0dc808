// The account's teams or projects as one report: who leads each, its budget, its spend and where that is heading.
import { SegmentedControl } from "@mantine/core";
import { useAddress } from "../address";
import { get, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { kinds, type Kind } from "../api/teams";
import { count, dollarLimit, percentOf } from "../api/words";
import { Amount } from "../parts/Amount";
import { Head } from "../parts/Card";
import { Name } from "../parts/Name";
import { Note } from "../parts/Say";
import { Table, type Filter, type TableColumn } from "../parts/Table";
import { useStructure } from "../parts/useTypes";
import { Tasks } from "../tasks";
import { Team } from "./teams/Team";
import { WeeklySummary } from "./teams/WeeklySummary";
import { KnownBills } from "../parts/KnownBills";

/** The remainder has no id. */
type Row = Partial<Schemas["TeamSpend"]> & { name: string };

export function Teams() {
  const { team } = useAddress().query;
  return team ? <Team key={team} id={team} /> : <List />;
}

function List() {
  const { query, set } = useAddress();
  const { known, lacksTeams, hasProjects, knowsProjects, goesByProjects } = useStructure();
  const kind = (query.view ?? (goesByProjects ? "project" : "team")) === "project" ? "project" : "team";
  const title = `${kinds[kind].name}s`;
  const { data, error } = useAsk(
    ["team spend", kind],
    (account) => get("/v1/accounts/{account}/team-spend", { account }, { type: kind }),
    { enabled: known, refetchInterval: 15_000, placeholderData: undefined },
  );
  const rest = data?.remainder;
  const hasRest = !!rest && !!data.items.length && Object.values(rest).some((amount) => Number(amount) !== 0);
  const elsewhere = data?.truncated ? `Other ${kind}s, and spend outside ${kind}s` : `Outside ${kind}s`;
  const restName = Number(rest?.month) < 0 ? `Counted in two ${kind}s` : elsewhere;
  const mayWantProjects = knowsProjects || data?.items.length === 0;
  const besideTeams = mayWantProjects ? ["team", "project"] : ["team"];
  const seesLeads = useMe().can("member:read");
  return (
    <div className="page fill">
      <Head title={title}>
        {hasProjects && !lacksTeams && (
          <SegmentedControl
            size="xs"
            aria-label="View"
            value={kind}
            onChange={(view) => set({ view })}
            data={Object.entries(kinds).map(([value, { name }]) => ({ value, label: `${name}s` }))}
          />
        )}
        <Tasks only={kind === "team" ? besideTeams : ["project", "team"]} />
      </Head>
      <KnownBills />
      <WeeklySummary />
      {data?.truncated && (
        <Note mb="xs">
          Only the first {count(data.items.length, kind)} are shown. See the Budgets page for the full list.
        </Note>
      )}
      <div className="split">
        <Table<Row>
          label={title}
          noun={kind}
          rows={data?.items.map((t) => ({ ...t, name: t.name || t.id }))}
          remainders={hasRest ? [{ name: restName, spend: rest }] : []}
          error={error}
          columns={columnsOf(kind).filter((c) => c.sort !== "lead" || seesLeads)}
          sortBy="name"
          filters={[{ ...pace, all: `All ${kind}s` }]}
          texts={(t) => [t.name, t.id, ...(t.leads ?? [])]}
          id={(t) => t.id ?? ""}
          onSelect={(t) => t?.id && set({ team: t.id })}
          phone={{ second: secondLine }}
          empty={
            <div className="empty">
              <b>No {kind}s yet</b>
              <span>{kinds[kind].about.replace(/^Its/, `A ${kind}’s`)}</span>
            </div>
          }
        />
      </div>
    </div>
  );
}

/** Only a monthly budget can be set against a month's spend. */
const monthly = (t: Row) => (t.budget?.period === "month" ? t.budget.limit : undefined);

const headsOver = (t: Row) => Number(t.spend?.forecast) > Number(monthly(t));

const pace: Omit<Filter<Row>, "all"> = {
  id: "pace",
  label: "Pace",
  options: [
    { value: "over", label: "Heading over budget", has: headsOver },
    { value: "unlimited", label: "Without a budget", has: (t) => !t.budget },
  ],
};

function budgetText({ id, budget, archived }: Row) {
  if (archived && !budget) return "Stopped";
  if (!budget) return id ? "No limit" : "";
  return dollarLimit(budget.limit, budget.period);
}

const share = ({ budget }: Row) => budget && (Number(budget.limit) ? Number(budget.used) / Number(budget.limit) : 1);

const secondLine = (t: Row) =>
  [
    t.archived && "archived",
    t.id && count(t.people ?? 0, "person", "people"),
    t.budget && `${percentOf(share(t)!)} of ${budgetText(t)}`,
    t.leads?.join(", "),
  ]
    .filter(Boolean)
    .join(" · ");

function dollars(name: string, sort: string, value: (t: Row) => number | bigint | undefined): TableColumn<Row> {
  return {
    name,
    sort,
    value,
    capability: "usd",
    total: true,
    right: true,
    width: "6.2rem",
    cell: (t) => <Amount capability="usd" value={value(t)} />,
  };
}

const perPerson = (t: Row) => (t.spend && t.people ? BigInt(t.spend.month) / BigInt(t.people) : undefined);

const columnsOf = (kind: Kind): TableColumn<Row>[] => [
  {
    name: kinds[kind].name,
    sort: "name",
    width: "minmax(6rem, 1.4fr)",
    value: (t) => t.name,
    cell: (t) =>
      t.id ? (
        <>
          <b className="who">{t.name}</b>{" "}
          <small className="beside-name">{t.archived ? "archived" : <Name id={t.parent} />}</small>
        </>
      ) : (
        <span className="dim">{t.name}</span>
      ),
  },
  { name: "ID", width: "", exportOnly: true, value: (t) => t.id },
  { name: "Part of", width: "", exportOnly: true, value: (t) => t.parent },
  {
    name: kinds[kind].lead,
    sort: "lead",
    width: "minmax(5rem, 1fr)",
    wide: true,
    value: (t) => t.leads?.join(", ") || undefined,
    cell: (t) => <span className="dim">{t.leads?.join(", ")}</span>,
  },
  {
    name: "People",
    sort: "people",
    width: "3.6rem",
    right: true,
    mid: true,
    value: (t) => t.people,
    cell: (t) => t.people,
  },
  {
    ...dollars("Monthly budget", "budget", (t) => (t.archived ? undefined : monthly(t))),
    width: "9rem",
    mid: true,
    cell: (t) => <span className={t.budget ? undefined : "dim"}>{budgetText(t)}</span>,
  },
  { name: "Budget", width: "", exportOnly: true, capability: "usd", value: (t) => t.budget?.limit },
  { name: "Budget period", width: "", exportOnly: true, value: (t) => t.budget?.period },
  {
    name: "% used",
    sort: "used",
    width: "3.8rem",
    right: true,
    wide: true,
    value: (t) => t.budget && Math.floor(share(t)! * 100),
    cell: (t) =>
      share(t) !== undefined && <span className={share(t)! >= 1 ? "full" : undefined}>{percentOf(share(t)!)}</span>,
  },
  dollars("This month", "month", (t) => t.spend?.month),
  {
    ...dollars("Forecast", "forecast", (t) => t.spend?.forecast),
    cell: (t) => (
      <span className={headsOver(t) ? "warm" : undefined}>
        <Amount capability="usd" value={t.spend?.forecast} />
      </span>
    ),
  },
  { ...dollars("Last month", "last_month", (t) => t.spend?.last_month), wide: true },
  { ...dollars("Per person", "per_person", perPerson), width: "5.4rem", wide: true, total: undefined },
];
