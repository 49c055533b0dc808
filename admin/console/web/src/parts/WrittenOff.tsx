// Says which lost ledger lines a page lacks.
import { Alert } from "@mantine/core";
import { api, take, type Schemas } from "../api/client";
import { useAccount, useAsk } from "../api/queries";
import { moment } from "../api/time";

export function WrittenOff({ ranges }: { ranges?: Schemas["WriteOff"][] | null }) {
  const { zone } = useAccount();
  if (!ranges?.length) return null;
  return (
    <Alert color="yellow" variant="light" p="sm" my="xs" style={{ flexShrink: 0 }}>
      {ranges.map((w) => (
        <div key={String(w.from_seq)}>
          Ledger lines {String(w.from_seq)} to {String(w.through_seq)}, of calls from {moment(w.first_at, zone)} to {moment(w.last_at, zone)}, were lost and written off, and are not included.
        </div>
      ))}
    </Alert>
  );
}

/** The write-offs that touch a time. Only a member who may read the whole ledger is told of them. */
export function WrittenOffBetween({ from, to, enabled }: { from: Date; to?: Date; enabled: boolean }) {
  const { data } = useAsk(["write-offs"], (account) => take(api.GET("/v1/accounts/{account}/ledger/write-offs", { params: { path: { account } } })), { enabled, refetchInterval: false });
  return <WrittenOff ranges={data?.items.filter((w) => new Date(w.last_at) >= from && (!to || new Date(w.first_at) < to))} />;
}
