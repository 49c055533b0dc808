// This month's spend against its budget, and where it is heading.
import { To } from "../address";
import { brief, show } from "../api/amount";
import { get } from "../api/client";
import { useForecast } from "../api/compare";
import { useChain } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { periodOf } from "../api/time";
import { dollarLimit, percentOf } from "../api/words";
import { Amount } from "./Amount";
import { Bar, fullness } from "./Bar";
import { Boundary } from "./Boundary";

/** limit: the monthly one that the forecast is set against. */
type Props = { entity?: string; model?: string; capability?: string; limit?: number | null };

const method =
  "This month so far, plus the 14-day average for each remaining day. So that one spike does not distort the average, the highest day counts only as much as the second highest";

export function ForecastTile({ entity, model, capability = "usd", limit }: Props) {
  const { data } = useForecast({ entity, model, capability });
  const excess = data && limit != null ? BigInt(data.total) - BigInt(limit) : 0n;
  const pace = Number(data?.daily) ? `at ${brief(capability, data!.daily)}/day` : "Too few days for a daily average";
  return (
    <Boundary name="The forecast" box="tile">
      <section className="tile" aria-label="Month-end forecast">
        <h2>Month-end forecast</h2>
        <strong className={excess > 0n ? "warm" : undefined}>
          <Amount short capability={capability} value={data?.total} />
        </strong>
        <span className="note" title={method}>
          {excess > 0n ? `${show(capability, excess)} over the budget` : data && pace}
        </span>
      </section>
    </Boundary>
  );
}

export function MonthTiles({ entity }: { entity?: string }) {
  const { id: account } = useAccount();
  const spent = useForecast({ entity, capability: "usd" }).data?.so_far;
  const self = useChain(entity ?? account).data?.items.at(-1);
  const read = () => get("/v1/accounts/{account}/entities/{id}/children", { account, id: account }, { limit: 20 });
  const enabled = !entity && self?.budgets.length === 0;
  const below = useAsk(["tops"], read, { enabled }).data?.items ?? [];
  const organizations = below.filter((k) => enabled && k.type === "org"); // a company may keep its budget on its only one
  const holder = organizations.length === 1 && organizations[0]!.budgets.length ? organizations[0] : self;
  const caps = holder?.budgets.filter(
    (b) => b.capability === "usd" && b.limit != null && !b.models?.length && !b.scope.length,
  );
  const monthly = caps?.find((b) => periodOf(b.cadence) === "month");
  const cap = monthly ?? caps?.[0];
  const whose = holder === self ? "" : ` at ${holder?.name || holder?.id}`;
  const none = self && (entity ? "No budget of its own" : "No budget for the whole company");
  return (
    <>
      <section className="tile" aria-label="Spent this month">
        <h2>Spent this month</h2>
        <strong>
          <Amount short capability="usd" value={self ? (self.this_month.usd ?? 0) : spent} />
        </strong>
        <span className="note">
          <To plain page="budgets" q={{ entity: holder?.id }}>
            {cap ? `${percentOf(fullness(cap))} of ${dollarLimit(cap.limit, cap.cadence)}${whose}` : none}
          </To>
        </span>
        {cap && <Bar budget={cap} />}
      </section>
      <ForecastTile entity={entity} limit={monthly?.limit} />
    </>
  );
}
