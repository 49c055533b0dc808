// The models that were called without a price, and the two steps that fix it: set a price, then reprice the calls.
import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { show } from "../../api/amount";
import { api, post, take, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { between, fromNow, span } from "../../api/time";
import { count } from "../../api/words";
import { Card } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { SmallButton } from "../../parts/controls";
import { flags, quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";

type Row = Schemas["UncertainSum"];

/** The calls since the start of last month whose price is missing or uncertain. */
export function useMissingPrices() {
  const me = useMe();
  const { zone } = useAccount();
  const from = span("last_month", zone).from.toISOString();
  const { data, error } = useAsk(["prices", "unpriced", me.operator, from],
    (a) => take(me.operator ? api.GET("/v1/uncertain", { params: { query: { from } } }) : api.GET("/v1/accounts/{account}/uncertain", { params: { path: { account: a }, query: { from } } })),
    { enabled: me.holds("ledger:read"), refetchInterval: 10_000 });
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
    <Card title="Called without a price" note={`${me.operator ? "in all accounts, " : ""}since the start of last month. ${me.operates ? "Set a price, then reprice the calls." : "A cluster admin can set prices."}`}>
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
      {repricing && <Reprice of={repricing} from={from} close={() => setRepricing(undefined)} />}
    </Card>
  );
}

const previewPages = 5; // of 1,000 lines

/** Reprices a model's calls a page at a time, and adds up the differences. */
async function reprice({ account, model }: Row, from: string, dryRun: boolean) {
  const sum = { calls: 0, was: 0n, is: 0n, more: false };
  let after: string | undefined, pages = 0;
  do {
    const page = await post("/v1/accounts/{account}/adjustments/reprice", { account }, { model, from, after, limit: 1000, dry_run: dryRun });
    for (const item of page.items) {
      sum.calls++;
      sum.was += BigInt(item.from);
      sum.is += BigInt(item.to);
    }
    after = page.next ?? undefined;
  } while (after && (!dryRun || ++pages < previewPages));
  return { ...sum, more: !!after };
}

function Reprice({ of: row, from, close }: { of: Row; from: string; close: () => void }) {
  const { data, error } = useAsk(["reprice", row.account, row.model], () => reprice(row, from, true), { refetchInterval: false, gcTime: 0, placeholderData: undefined });
  const change = useChange<void, unknown>(() => reprice(row, from, false), close);
  const nothing = data?.calls === 0 && !data.more;
  return (
    <Confirm calm title={`Reprice the calls of “${row.model}”?`} action="Reprice" disabled={!data || nothing} close={close} change={change}
      same={{ cli: `ledger reprice ${quote(row.account)}${flags({ model: row.model, from })}`, call: { method: "POST", path: `/v1/accounts/${row.account}/adjustments/reprice`, body: { model: row.model, from } } }}>
      <Failure error={error} />
      {!data && !error && "Calculating…"}
      {nothing && "No call would change: the model has no new price for the time of these calls. Set a price first. If it had other prices before, set “Effective from” to a day before the calls."}
      {data && !nothing && (
        <ul className="says">
          <li><b>{count(data.calls, "call")}</b> in {row.account} will cost <b>{show("usd", data.is)}</b> instead of {show("usd", data.was)}.{data.more && " This preview covers the oldest calls only; later ones are repriced, too."}</li>
          <li>The ledger gets a correction for each call, and the budgets are charged the difference.</li>
        </ul>
      )}
    </Confirm>
  );
}
