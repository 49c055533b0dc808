// By how much a budget's limit was passed, and why.
import { show } from "../api/amount";
import { get, type Schemas } from "../api/client";
import { hasCredits, useDebits } from "../api/credits";
import { useMay } from "../api/me";
import { useAsk, type Balance } from "../api/queries";
import { place } from "../place";
import { Amount } from "./Amount";

const CAUSES: Record<Schemas["OverspendCause"]["cause"], string> = {
  input: "More input than estimated",
  output: "More output than reserved",
  tools: "Hosted tools",
  price: "A higher price than expected",
  unreserved: "Usage without a reservation",
  silent_node: "Calls that a silent node reported late",
  other: "A lowered limit, or another call",
};

/** The node counts what debits have overdrawn among the other causes. */
function OtherCreditCause({ assignment, hasCalls }: { assignment: string; hasCalls: boolean }) {
  const { data } = useDebits(assignment);
  if (!data) return "Other";
  if (data.items.length === 0) return CAUSES.other;
  return hasCalls ? "Credits that were taken back, or another call" : "Credits that were taken back";
}

export function Overspend({ budget: b }: { budget: Balance }) {
  const passed = b.limit != null && BigInt(b.used) > BigInt(b.limit);
  const enabled = useMay("ledger:read", b.entity) && !place.root && b.enforcement === "hard" && passed;
  // It reads ledger lines, so it is not asked for as often as a balance.
  const { data } = useAsk(["overspend", b.assignment], (account) => get("/v1/accounts/{account}/assignments/{id}/overspend", { account, id: b.assignment }),
    { enabled, refetchInterval: 60_000, staleTime: 60_000 });
  if (!enabled || !data?.causes.length) return null;
  return (
    <dl className="parts" aria-label="Overspend">
      <div>
        <dt>Over the limit{data.complete ? null : <small> Causes are based on the latest calls only</small>}</dt>
        <dd>
          <Amount capability={b.capability} value={data.passed} />
        </dd>
      </div>
      {data.causes.filter((c) => Number(c.passed) > 0).map((c) => (
        <div key={c.cause}>
          <dt style={{ paddingLeft: 14, display: "block" }}>
            {c.cause === "other" && hasCredits(b) ? <OtherCreditCause assignment={b.assignment} hasCalls={Number(c.calls) > 0} /> : CAUSES[c.cause]}
            {Number(c.calls) > 0 && <small style={{ display: "block" }}>{Number(c.calls) === 1 ? "1 call" : `${c.calls} calls`}{Number(c.overrun) > 0 && `, ${show(b.capability, c.overrun)} beyond what was reserved`}</small>}
          </dt>
          <dd><Amount capability={b.capability} value={c.passed} /></dd>
        </div>
      ))}
    </dl>
  );
}
