// The models that were called without a price, and the two steps that fix it: set a price, then reprice the calls.
import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { api, take, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useOpenMonths } from "../../api/openMonths";
import { useAccount, useAsk } from "../../api/queries";
import { between, fromNow, span } from "../../api/time";
import { count } from "../../api/words";
import { Card } from "../../parts/Card";
import { SmallButton } from "../../parts/controls";
import { Failure } from "../../parts/Say";
import { Reprice } from "./Reprice";

type Row = Schemas["UncertainSum"];

/** A time before every call. */
const beginning = "2020-01-01T00:00:00.000Z";

/** The calls whose price is missing or uncertain: those of last month, and of every month that is still open. */
export function useMissingPrices() {
  const me = useMe();
  const { id: account, zone } = useAccount();
  const open = useOpenMonths(account);
  const openSince = me.operator ? beginning : (open.since ?? beginning); // an operator sees all accounts
  const from = new Date(Math.min(Date.parse(openSince), span("last_month", zone).from.getTime())).toISOString();
  const { data, error } = useAsk(["prices", "unpriced", me.operator, from],
    (a) => take(me.operator ? api.GET("/v1/uncertain", { params: { query: { from } } }) : api.GET("/v1/accounts/{account}/uncertain", { params: { path: { account: a }, query: { from } } })),
    { enabled: me.holds("ledger:read") && open.isKnown, refetchInterval: 10_000 });
  return { data, error, from };
}

export function Unpriced() {
  const me = useMe();
  const { account, set } = useAddress();
  const [repricing, setRepricing] = useState<Row>();
  const { data, error, from } = useMissingPrices();
  const rows = data?.unpriced_models.filter((r) => r.model) ?? [];
  /** For a model that has some prices: the usage that has none. */
  const missing = (row: Row) => data?.reasons.flatMap((r) => (r.model === row.model && /^price\.(?!model$|stand_in$)(\w+)$/.exec(r.reason ?? "")?.[1]) || []).join(", ");
  if (!rows.length) return <Failure error={error} />;
  return (
    <Card title="Called without a price" note={`${me.operator ? "in all accounts" : "in last month and every open month"}. ${me.operates ? "Set a price, then reprice the calls." : "A cluster admin can set prices."}`}>
      <div className="table-scroll unpriced" tabIndex={0} role="group" aria-label="Models without a price">
        <table>
          <tbody>{rows.map((r) => (
            <tr key={r.model}>
              <th scope="row">{r.model} <small>{missing(r)}</small></th>
              <td><To page="ledger" account={r.account} q={{ flag: "unpriced", model: r.model, range: between(from) }}>{count(r.events, "call")}{data?.truncated && " or more"}</To></td>
              <td className="dim">latest {fromNow(r.last_at)}{r.account !== account && ` in ${r.account}`}</td>
              <td>
                <Group gap={6} justify="end" wrap="nowrap">
                  {me.operates && <SmallButton aria-label={`Set a price for ${r.model}`} onClick={() => set({ edit: r.model })}>Set a price</SmallButton>}
                  {me.holds("ledger:correct") && <Button size="compact-xs" variant="default" aria-label={`Reprice calls of ${r.model}`} onClick={() => setRepricing(r)}>Reprice calls</Button>}
                </Group>
              </td>
            </tr>
          ))}</tbody>
        </table>
      </div>
      {repricing && <Reprice account={repricing.account} model={repricing.model} close={() => setRepricing(undefined)} />}
    </Card>
  );
}
