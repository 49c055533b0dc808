// Whom a limit would have refused: the calls of the ledger since the beginning of last month, replayed against it.
import { Loader, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { show } from "../api/amount";
import { post, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useNames } from "../api/names";
import { useAccount, useAsk } from "../api/queries";
import { shortDate, span } from "../api/time";
import { count } from "../api/words";

type Proposed = Pick<Schemas["Assignment"], "entity" | "capability" | "cadence" | "scope" | "models"> & { limit: bigint; since?: string };

const named = 3; // of those refused

export function WhatIf({ of: { since, limit, ...budget } }: { of: Proposed }) {
  const { zone } = useAccount();
  const whole = useMe().holds("ledger:read"); // a replay reads the whole account's ledger
  const lastMonth = span("last_month", zone).from;
  const from = since && new Date(since) < lastMonth ? new Date(since) : lastMonth;
  const [asked] = useDebouncedValue(limit, 400);
  const { data, error, isFetching } = useAsk(["what if", budget, String(asked), from], (account) => post("/v1/accounts/{account}/simulations", { account }, { from: from.toISOString(), assignments: [{ ...budget, enforcement: "hard", limit: asked as unknown as number }], policies: [] }), { refetchInterval: false, staleTime: 60_000, enabled: whole });
  const { name } = useNames(data?.items.slice(0, named).map((i) => i.entity) ?? []);
  if (!whole) return null;
  if (error) return error.errors?.some((e) => e.field === "from") ? <Text size="sm" c="dimmed" className="what-if">There are too many calls to simulate.</Text> : null; // the form says what else is wrong
  const when = from.getTime() > 0 ? `since ${shortDate(from, zone)}` : "so far"; // the period of a lifetime budget starts in 1970
  if (!data || isFetching || asked !== limit) return <Text size="sm" c="dimmed" className="what-if"><Loader size={12} mr={8} />Replaying the calls {when}…</Text>;
  if (!Number(data.refused)) return <Text size="sm" className="what-if" role="status">It would have refused <b>none</b> of the calls {when}.</Text>;
  const worth = data.items.reduce((sum, i) => sum + BigInt(i.usd), 0n);
  return (
    <Text size="sm" className="what-if warm" role="status">
      It would have refused <b>{count(Number(data.refused), "call")}</b> {when}, worth {show("usd", worth)}:{" "}
      {data.items.slice(0, named).map((i) => `${name(i.entity)} ${i.refused.toLocaleString("en")}×`).join(", ")}{data.items.length > named ? ` and ${count(data.items.length - named, "other")}` : ""}.
    </Text>
  );
}
