// Gives a model's calls the prices that now apply to their time, and says beforehand what that adds up to.
import { show } from "../../api/amount";
import { post } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { date } from "../../api/time";
import { count } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { flags, quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";

type Calls = { model: string; from: string };

const previewPages = 5; // of 1,000 lines

/** Reprices calls a page at a time, and adds up the differences. */
async function reprice(account: string, calls: Calls, dryRun: boolean) {
  const sum = { calls: 0, was: 0n, is: 0n };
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
    after = page.next ?? undefined;
  } while (after && (!dryRun || ++pages < previewPages));
  return { ...sum, more: !!after };
}

/** Calls are repriced by their model's name, and none has a name with a star. */
export const useMayReprice = (model: string) => useMe().holds("ledger:correct") && !model.includes("*");

/** `saved`: a price has just been set, from that time on. */
type Props = { account: string; model: string; from: string; saved?: boolean; close: () => void };

export function Reprice({ account, model, from, saved, close }: Props) {
  const { id: shown, name, zone } = useAccount();
  const calls = { model, from };
  const { data, error } = useAsk(["reprice", account, calls], () => reprice(account, calls, true), {
    refetchInterval: false,
    gcTime: 0,
    placeholderData: undefined,
  });
  const change = useChange<void, unknown>(() => reprice(account, calls, false), close);
  const nothing = data?.calls === 0 && !data.more;
  const where = `in ${account === shown ? name : account} since ${date(from, zone)}`;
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
        " A new price applies from the time it was saved. To reprice past calls, save it again with an earlier day in “Effective from”."}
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
    </Confirm>
  );
}
