// Gives a model's calls the prices that now apply to their time, and says beforehand what that adds up to.
import { useState } from "react";
import { show } from "../../api/amount";
import { post } from "../../api/client";
import { useMe } from "../../api/me";
import { useOpenMonths } from "../../api/openMonths";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { date } from "../../api/time";
import { count } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { Check } from "../../parts/controls";
import { flags, quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";

type Calls = { model: string; from?: string };

const previewPages = 5; // of 1,000 lines

/** Reprices calls a page at a time, and adds up the differences. */
async function reprice(account: string, calls: Calls, dryRun: boolean) {
  const sum = { calls: 0, kept: 0, was: 0n, is: 0n };
  let after: string | undefined;
  let pages = 0;
  do {
    const body = { ...calls, after, limit: 1000, dry_run: dryRun };
    const page = await post("/v1/accounts/{account}/adjustments/reprice", { account }, body);
    for (const item of page.items) {
      sum.calls++;
      sum.was += BigInt(item.from);
      sum.is += BigInt(item.to);
    }
    sum.kept += Number(page.kept);
    after = page.next ?? undefined;
  } while (after && (!dryRun || ++pages < previewPages));
  return { ...sum, more: !!after };
}

/** Calls are repriced by their model's name, and none has a name with a star. */
export const useMayReprice = (model: string) => useMe().holds("ledger:correct") && !model.includes("*");

/** `saved`: a price has just been set, from that time on. Without `from`, every open month is repriced. */
type Props = { account: string; model: string; from?: string; saved?: boolean; close: () => void };

export function Reprice({ account, model, from: chosenFrom, saved, close }: Props) {
  const { id: shown, name, zone } = useAccount();
  const open = useOpenMonths(account);
  const [includesFinalized, setIncludesFinalized] = useState(false);
  const from = chosenFrom ?? (includesFinalized ? undefined : open.since);
  const calls = { model, from };
  const { data, error } = useAsk(["reprice", account, calls], () => reprice(account, calls, true), {
    enabled: open.isKnown,
    refetchInterval: false,
    gcTime: 0,
    placeholderData: undefined,
  });
  const change = useChange<void, unknown>(() => reprice(account, calls, false), close);
  const nothing = data?.calls === 0 && !data.more;
  const where = `in ${account === shown ? name : account}${from ? ` since ${date(from, zone)}` : ""}`;
  return (
    <Confirm
      calm
      title={`Reprice the calls of “${model}”?`}
      action="Reprice"
      disabled={!data || nothing}
      close={close}
      change={change}
      same={{
        cli: `ledger reprice ${quote(account)}${flags(calls)}`,
        call: { method: "POST", path: `/v1/accounts/${account}/adjustments/reprice`, body: calls },
      }}
    >
      {saved && "The price is saved. "}
      <Failure error={error} />
      {!data && !error && "Calculating…"}
      {nothing && `No call ${where} would change.`}
      {nothing &&
        !saved &&
        !data.kept &&
        " A new price applies from the time it was saved. To reprice past calls, save it again with an earlier day in “Effective from”. A discount cannot apply to past calls."}
      {data && !nothing && (
        <ul className="says">
          <li>
            <b>{count(data.calls, "call")}</b> {where} will cost <b>{show("usd", data.is)}</b> instead of{" "}
            {show("usd", data.was)}.
            {data.more && " This preview covers the oldest calls only; later ones are repriced, too."}
          </li>
          <li>The ledger gets a correction for each call, and the budgets are charged the difference.</li>
        </ul>
      )}
      {!!data?.kept && <p>Repricing leaves {count(data.kept, "call")} whose cost was corrected by hand.</p>}
      {!chosenFrom && open.since && (
        <Check
          mt="sm"
          label="Also reprice the calls of finalized months"
          description="Their statements stay as they are, and the difference is an adjustment in the next one."
          checked={includesFinalized}
          onChange={setIncludesFinalized}
        />
      )}
    </Confirm>
  );
}
