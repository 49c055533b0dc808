import { brief } from "../api/amount";
import { useForecast } from "../api/compare";
import { Amount } from "./Amount";
import { Boundary } from "./Boundary";

type Props = { entity?: string; model?: string; capability?: string };

export const ForecastTile = (props: Props) => <Boundary name="The forecast" box="tile"><Forecast {...props} /></Boundary>;

function Forecast({ entity, model, capability = "usd" }: Props) {
  const { data } = useForecast({ entity, model, capability });
  return (
    <section className="tile" aria-label="Month-end forecast">
      <h2>Month-end forecast</h2>
      <strong><Amount short capability={capability} value={data?.total} /></strong>
      <span className="note" title="This month so far, plus a usual day for each remaining one: the average of the last 14, without the highest’s excess">{data && (Number(data.daily) ? `at ${brief(capability, data.daily)}/day` : "Too few days with usage for a rate")}</span>
    </section>
  );
}
