// Sums of usage in a billing period or a month, with a download: for an embedded view, and for a member without the ledger.
import { Text } from "@mantine/core";
import { To, useAddress } from "../../address";
import { nameOf } from "../../api/amount";
import { download, get } from "../../api/client";
import { subjectName } from "../../api/defaults";
import { useAccount, useAsk, useCapabilities, useMainCapability } from "../../api/queries";
import { isoDay } from "../../api/time";
import {
  allGroups,
  featureGroupings,
  nameOfItem,
  remaindersOf,
  withoutGroup,
  type Top,
  type TopItem,
} from "../../api/top";
import { quantity } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Head } from "../../parts/Card";
import { PlacePicker } from "../../parts/PlacePicker";
import { Table, type TableColumn } from "../../parts/Table";
import { useTypes, useTypesInView } from "../../parts/useTypes";
import { UnitPicker, ViewPicker } from "../../parts/ViewPicker";
import { place } from "../../place";
import { usePeriods } from "./usePeriods";
import { useChain, useScope } from "../../api/me";

const refetchInterval = 30_000;

/** The ways to group the view's usage, as the export names them. */
function useGroupings(entity: string) {
  const read = (account: string) => get("/v1/accounts/{account}/usage/subjects", { account }, { entity });
  const subjects = useAsk(["subjects of", entity], read, { refetchInterval: false }).data?.names ?? [];
  const byFeature = featureGroupings(useCapabilities());
  const inView = useTypesInView();
  // A member needs the ledger for the sums of a person.
  const impersonal = useTypes().filter((t) => t.id !== "user" && !t.parents?.includes("user"));
  const shown = subjects.filter((name) => place.root || !["session", "end_user"].includes(name));
  return [
    ...(place.root ? inView : impersonal).map((t) => ({ value: `entity:${t.id}`, label: subjectName(t.name || t.id) })),
    ...shown.map((name) => ({ value: `subject:${name}`, label: subjectName(name) })),
    ...byFeature,
    { value: "model", label: "Model" },
    { value: "day", label: "Day" },
  ];
}

export function Usage() {
  const { query } = useAddress();
  const { id: account, zone } = useAccount();
  const scope = useScope("usage:read") ?? account;
  const entity = place.root || scope;
  const capabilities = useCapabilities();
  const main = useMainCapability();
  const capability = query.capability ?? main;
  const periods = usePeriods(entity);
  const period = periods.find((p) => p.value === query.period) ?? periods[0];
  const groupings = useGroupings(entity);
  const wanted = query.by ?? (place.root ? undefined : "entity:team");
  const by = groupings.find((g) => g.value === wanted) ?? groupings[0]!;
  const type = /^entity:(.+)/.exec(by.value)?.[1];
  const part = place.root && query.entity !== place.root ? query.entity : undefined; // such as one team
  const partName = useChain(part).data?.items.at(-1)?.name || part;
  const filter = { entity: part ?? entity, capability, from: period?.start ?? "", to: period?.end ?? "" };
  const isByDay = by.value === "day";
  const grouping = isByDay
    ? ({ bucket: "day", limit: 1 } as const)
    : { group_by: type ? "entity" : by.value, entity_type: type, limit: allGroups };
  const ranking = { ...filter, exact: true, ...grouping };
  const { data, error } = useAsk(
    ["usage in view", ranking],
    () => get("/v1/accounts/{account}/usage/top", { account }, ranking),
    { enabled: !!period, refetchInterval },
  );
  const divisions = groupings.filter((g) => g !== by && g.value !== "day" && !g.value.startsWith("entity:"));
  const division = divisions.find((g) => g.value === query.then)?.value;
  function save() {
    const groups = [by.value, division].filter((group) => group && group !== "day");
    const options = new URLSearchParams({ ...filter, exact: "true", bucket: isByDay ? "day" : "month" });
    if (groups.length) options.set("group_by", groups.join(","));
    return download(
      `/v1/accounts/${encodeURIComponent(account)}/usage/export?${options.toString()}`,
      "text/csv",
      `usage-${isoDay(filter.from, zone)}.csv`,
    );
  }
  return (
    <div className="page fill">
      <Head title={place.root ? "Usage" : "Explore"}>
        {!place.root && <PlacePicker permission="usage:read" />}
        <ViewPicker label="Period" param="period" w={230} data={periods} value={period?.value} />
        <ViewPicker label="Group by" param="by" data={groupings} value={by.value} />
        {divisions.length > 0 && (
          <ViewPicker
            label="Split the export by"
            param="then"
            w={170}
            placeholder="Split the export by…"
            data={divisions}
            value={division}
          />
        )}
        {capabilities.length > 1 && <UnitPicker param="capability" value={capability} />}
      </Head>
      {data && (
        <Text size="sm" mb="xs">
          <b>{quantity(capability, data.total.usage[capability] ?? 0)}</b> used
          {part && (
            <>
              {" "}
              in {partName} (
              <To page="usage" q={{ ...query, entity: undefined }} underline="always">
                show all
              </To>
              )
            </>
          )}
          {isByDay && `. Days are in ${zone}; the first and last days count only usage within the period.`}
        </Text>
      )}
      <Table
        label="Usage"
        noun="row"
        rows={data && isByDay ? daysOf(data, capability, zone) : data?.items}
        remainders={data && !isByDay ? remaindersOf(data, withoutGroup(by.label)) : undefined}
        error={error}
        columns={columnsOf(by.label, capability)}
        id={(item) => `${item.id} ${item.name}`}
        texts={(item) => [item.id, item.name]}
        save={save}
        empty="No usage in this period"
      />
    </div>
  );
}

/** The days that have usage, newest first. */
function daysOf(top: Top, capability: string, zone: string): TopItem[] {
  const days = top.series.map(({ bucket, total }) => ({
    id: isoDay(bucket, zone),
    name: "",
    usage: { [capability]: total },
    events: 0,
  }));
  return days.reverse();
}

function columnsOf(title: string, capability: string): TableColumn<TopItem>[] {
  const name = (item: TopItem) => nameOfItem(item, withoutGroup(title));
  const used = (item: TopItem) => item.usage[capability] ?? 0;
  return [
    { name: title, width: "minmax(7rem, 3fr)", sort: "name", value: name, cell: name },
    {
      name: nameOf(capability),
      width: "minmax(6rem, 1fr)",
      right: true,
      sort: "used",
      capability,
      total: true,
      value: used,
      cell: (item) => <Amount capability={capability} value={used(item)} />,
    },
  ];
}
