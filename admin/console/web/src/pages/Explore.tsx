// Any metric by one or two groups over any time: the first groups as a chart, and all of them as a table.
import { useMemo } from "react";
import { tidy, To, useAddress } from "../address";
import { brief, decimalsOf, dollars, nameOf } from "../api/amount";
import { previous } from "../api/compare";
import { useMe, useOwnCalls, useScope } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { bucketsFor } from "../api/time";
import { allGroups, byModel, byRank, toChart, top, topQuery, totalOf, type TopQuery } from "../api/top";
import { Chart } from "../charts";
import { Head } from "../parts/Card";
import { SmallButton } from "../parts/controls";
import { EntityFilter } from "../parts/EntityFilter";
import { ForecastTile } from "../parts/ForecastTile";
import { Movers } from "../parts/Movers";
import { PlacePicker } from "../parts/PlacePicker";
import { RangePicker, useSpan, useZoom } from "../parts/RangePicker";
import { flags, quote, Same } from "../parts/Same";
import { Failure, Waiting } from "../parts/Say";
import { UnpricedInSpan } from "../parts/UnpricedCalls";
import { UnitPicker, ViewPicker } from "../parts/ViewPicker";
import { CacheMisses } from "./explore/CacheMisses";
import { Drivers } from "./explore/Drivers";
import { grouping, useGroups, type Group } from "./explore/groups";
import { GroupTable, labelOf } from "./explore/GroupTable";
import { Usage } from "./customer/Usage";
import { KnownBills } from "../parts/KnownBills";

const steps = { minute: "Minutes", hour: "Hours", day: "Days", month: "Months" };

/** How many groups the chart has, besides the rest. */
const charted = 8;

const labelled = (word: string, all: Group[]) => all.map((g) => ({ ...g, label: `${word} ${g.label.toLowerCase()}` }));

export function Explore() {
  const { query } = useAddress();
  const { can } = useMe();
  const hasSumsOnly = can("usage:read") && !can("ledger:read");
  return hasSumsOnly && !query.member ? <Usage /> : <ExploreCalls />;
}

function ExploreCalls() {
  return useAddress().query.view === "cache" ? <CacheMisses /> : <Spend />;
}

function Spend() {
  const { query, set } = useAddress();
  const { id: account, zone } = useAccount();
  const span = useSpan("30d", "minute");
  const entity = useScope("ledger:read");
  const member = useOwnCalls();
  const readsLedger = useMe().can("ledger:read");
  const { by, groups, within } = useGroups({ entity, member }, query.by);
  const then = within(by).find((g) => g.value === query.then)?.value;
  const capability = query.metric ?? "usd";
  const bucket = bucketsFor(span).find((b) => b === query.bucket) ?? span.bucket;
  const filter = { entity, member, model: query.model };
  const ask: TopQuery = { ...grouping(by), ...filter, capability, limit: allGroups, charted, series: true, bucket };
  const { data, error } = useAsk(["explore", ask, span.name, span.from], async (a) => {
    const before = by === "subject:session" ? undefined : previous(span, zone); // a session does not come again
    return { ...(await top(a, span, { ...ask, before })), by, comparedWith: before?.label ?? "" };
  });
  const chart = useMemo(
    () => data && toChart(data, span, zone, capability, data.by === "model" ? byModel : byRank, bucket),
    [data, span, zone, capability, bucket],
  );
  const zoom = useZoom(chart?.buckets, bucket);
  const format = useMemo(() => {
    const units = (v: number) => brief(capability, BigInt(Math.round(v * 10 ** decimalsOf(capability))));
    return capability === "usd" ? dollars : units;
  }, [capability]);
  const subgroups = labelled("Then by", within(by));
  const offered: string[] = bucketsFor(span);
  const buckets = Object.entries(steps).map(([value, label]) => ({ value, label, disabled: !offered.includes(value) }));
  const hasDrivers = capability === "usd" && by !== "tool" && span.bucket !== "minute";
  const hasForecast = !span.to && by !== "tool" && !member; // it is of this month, so a past range has none
  const cacheMisses = { view: "cache", range: query.range, entity: query.entity, model: query.model };
  const call = topQuery(span, { ...ask, limit: charted });
  const group = groups.find((g) => g.value === data?.by) ?? { value: data?.by ?? by, label: "Group" };
  return (
    <div className="page">
      <Head title="Explore" note={member && "your own calls"}>
        <PlacePicker permission="ledger:read" />
        <EntityFilter />
        <UnitPicker param="metric" w={115} value={capability} />
        <ViewPicker label="Group" param="by" w={130} value={by} data={labelled("By", groups)} />
        <ViewPicker label="Then by" param="then" placeholder="Then by…" w={150} value={then} data={subgroups} />
        <ViewPicker label="Steps" param="bucket" w={95} value={bucket} data={buckets} />
        <RangePicker standard="30d" />
      </Head>
      <KnownBills />
      {query.model && (
        <div className="chips">
          <SmallButton onClick={() => set({ model: undefined })}>Model {query.model} ×</SmallButton>
        </div>
      )}
      <Failure error={error} />
      <UnpricedInSpan
        span={span}
        entity={entity}
        model={query.model}
        enabled={capability === "usd" && !member && readsLedger}
      />
      {!data && !error && (
        <section className="card">
          <Waiting rows={12} />
        </section>
      )}
      {data && chart && (
        <>
          <div className="explore">
            <div className="stack">
              <section className="card" aria-label="Chart">
                <header>
                  <h2>{nameOf(capability)}</h2>
                  <div className="card-tools">
                    <To size="sm" page="explore" q={cacheMisses}>
                      Cache misses
                    </To>
                  </div>
                </header>
                {chart.series.length ? (
                  <Chart
                    label={`${nameOf(capability)} by ${by}, ${span.label}`}
                    height={200}
                    times={chart.times}
                    series={chart.series}
                    format={format}
                    onPick={zoom}
                  />
                ) : (
                  <div className="nothing">No calls match. Choose a longer range or another group.</div>
                )}
              </section>
            </div>
            <div className="stack">
              {totalOf(data).before && (
                <Movers
                  all={data.movers ?? []}
                  comparedWith={data.comparedWith}
                  capability={capability}
                  label={(m) => labelOf(data.by, m)}
                />
              )}
            </div>
          </div>
          <section className="explore-table" aria-label="Table">
            <GroupTable
              of={data}
              by={group}
              then={data.by === by ? then : undefined}
              span={span}
              bucket={bucket}
              capability={capability}
              filter={filter}
              colours={chart.series.slice(0, Math.min(charted, data.items.length)).map((s) => s.colour)}
            />
            {(by === "model" || then === "model" || query.model) && (
              <p className="note">
                A call that used several models counts once, under its main model. Each model has its own share of the
                cost and tokens.
              </p>
            )}
            <Same
              cli={`usage ${quote(account)}${flags({ by: by === "tool" ? "model" : call.group_by, "entity-type": call.entity_type, ...filter, every: bucket, from: call.from, to: call.to })}`}
              call={{
                method: "GET",
                path: `/v1/accounts/${account}/usage/top?${new URLSearchParams(tidy({ ...call, limit: String(charted), charted: undefined, exact: call.exact?.toString() }))}`,
              }}
            />
          </section>
          <div className="explore explore-table">
            <div className="stack">{hasDrivers && <Drivers span={span} filter={filter} />}</div>
            <div className="stack">
              {hasForecast && <ForecastTile entity={entity} model={query.model} capability={capability} />}
            </div>
          </div>
        </>
      )}
    </div>
  );
}
