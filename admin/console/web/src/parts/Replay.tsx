// Whom a policy would have refused: the calls of the last 30 days are replayed against it.
import { Text } from "@mantine/core";
import { To } from "../address";
import { toJSON } from "../api/amount";
import { post, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { Amount } from "./Amount";
import { count, noun } from "../api/words";
import { SmallButton } from "./controls";
import { Name } from "./Name";
import { Failure } from "./Say";

const named = 8; // of those refused

/** A policy that is bound to nobody is replayed as if it held for everybody. One that observes is replayed as if it were enforced. */
export function Replay({ id, policy, bindings = {} }: { id: string; policy: Schemas["Policy"]; bindings?: Schemas["Bindings"] }) {
  const me = useMe();
  const unbound = !policy.default && !bindings.keys?.length && !bindings.entities?.length;
  const proposed = { id, bindings, policy: { ...policy, mode: "enforce" as const, default: policy.default || unbound } };
  const { data, error, isFetching, refetch } = useAsk(["replay", toJSON(proposed)], (account) => post("/v1/accounts/{account}/simulations", { account }, { policies: [proposed] }),
    { enabled: false, placeholderData: undefined });
  if (!me.holds("ledger:read")) return null;
  const subject = unbound ? "If it applied to everybody, it" : "It";
  return (
    <section aria-label="Replay">
      <div className="section"><h3>What it would have refused</h3><SmallButton loading={isFetching} onClick={() => void refetch()}>Replay 30 days</SmallButton></div>
      <Failure error={error} />
      {data && (
        <Text size="sm" role="status" my={6}>
          {subject} would have refused <b>{data.refused.toLocaleString("en")}</b> of {count(Number(data.calls), "call")}.
        </Text>
      )}
      <dl className="parts">
        {data?.items.slice(0, named).map((i, n) => (
          <div key={n}>
            <dt>
              <To plain page="ledger" q={{ entity: i.entity }}>
                <Name id={i.entity} />
              </To>
              {i.by.capability && <small>{noun(i.by.capability)} limit</small>}
            </dt>
            <dd>
              {i.refused.toLocaleString("en")}×, worth <Amount capability="usd" value={i.usd} />
            </dd>
          </div>
        ))}
      </dl>
      {data && data.items.length > named && <div className="note">and {data.items.length - named} more</div>}
      {data?.warnings.map((w) => <div key={w} className="note">{w}</div>)}
    </section>
  );
}
