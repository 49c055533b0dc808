// What the holder of a request's budget has spent it on, so that nobody decides blind.
import { get, type Schemas } from "../../api/client";
import { useAsk } from "../../api/queries";
import { count } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Loading, Note } from "../../parts/Say";
import { isEmpty } from "../../api/top";

export function Bought({ request: r }: { request: Schemas["Request"] }) {
  const capability = r.capability ?? "usd";
  // It is asked once: the right to it ends with the decision, which anybody may make meanwhile.
  const { data, error } = useAsk(["request spend", r.id], (account) => get("/v1/accounts/{account}/requests/{id}/spend", { account, id: r.id! }),
    { refetchInterval: false, staleTime: "static", gcTime: 0, placeholderData: undefined });
  if (!data) return <Loading error={error} rows={2} />;
  const today = Number(data.today.total.events) > 0, top = today ? data.today : data.month;
  const title = today ? "Spent today" : "Spent this month";
  if (isEmpty(top.total)) return <Note>No calls this month.</Note>;
  return (
    <section aria-label={title}>
      <div className="section"><h3>{title}</h3><b><Amount capability={capability} value={top.total.usage[capability] ?? 0} /></b></div>
      <dl className="parts">
        {top.items.map((i) => (
          <div key={i.id}>
            <dt className="cut">
              {i.id ?? "No model"}
              <small>· {count(Number(i.events), "call")}</small>
            </dt>
            <dd>
              <Amount capability={capability} value={i.usage[capability] ?? 0} />
            </dd>
          </div>
        ))}
        {top.groups > top.items.length && (
          <div>
            <dt>{count(top.groups - top.items.length, "other model")}</dt>
            <dd>
              <Amount capability={capability} value={top.rest.usage[capability] ?? 0} />
            </dd>
          </div>
        )}
        {today && (
          <div>
            <dt>This month, in all</dt>
            <dd>
              <Amount capability={capability} value={data.month.total.usage[capability] ?? 0} />
            </dd>
          </div>
        )}
      </dl>
    </section>
  );
}
