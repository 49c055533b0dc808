// How long the ledger keeps its lines.
import { Button, Group, NumberInput, Text } from "@mantine/core";
import { useState } from "react";
import { get, type Schemas } from "../../api/client";
import { useEdit } from "../../api/edit";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { moment } from "../../api/time";
import { count } from "../../api/words";
import { Box } from "../../parts/Card";
import { Check } from "../../parts/controls";
import { Form } from "../../parts/Form";
import { Failure, Loading } from "../../parts/Say";
import { quote, replacing, Same } from "../../parts/Same";

const size = (bytes: number) => (bytes < 1e6 ? `${Math.round(bytes / 1e3)} kB` : bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`);

export function Retention() {
  const { data, error } = useAsk(["retention"], (account) => get("/v1/accounts/{account}/retention", { account }), { refetchInterval: false });
  if (!data) return <Box><Loading error={error} rows={4} /></Box>;
  return <Keep of={data} />;
}

function Keep({ of: r }: { of: Schemas["Retention"] }) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const [days, setDays] = useState<number | null>(r.days);
  const [exported, setExported] = useState(r.require_export ?? false);
  const body = { days, require_export: exported };
  const form = useEdit(true, body);
  const save = useChange((_: void, a) => form.save(["accounts", a, "retention"]));
  const lines = count(Number(r.last_seq ?? 0), "line");
  const onDisk = size(Number(r.disk_bytes?.total ?? 0));
  return (
    <Box>
      <Form submit={() => save.mutate()}>
        <Text size="sm">
          The ledger has {lines} and takes about {onDisk} on this node's disk.
          {r.dropped_until ? ` Lines up to ${moment(r.dropped_until, zone)} were dropped.` : ""}
        </Text>
        <Check label="Keep all lines forever" checked={days === null} disabled={!me.holds("ledger:write")} onChange={(on) => setDays(on ? null : 400)} />
        {days !== null && <NumberInput label="Days to keep a line" description="Enter at least 30 days. Older records are kept until the statement for their month is finalized." min={30} max={36500} value={days} disabled={!me.holds("ledger:write")} onChange={(v) => setDays(Number(v) || 30)} />}
        {days !== null && <Check label="Delete lines only after their export is acknowledged" checked={exported} disabled={!me.holds("ledger:write")} onChange={setExported} />}
        <Failure error={save.error} />
        {me.holds("ledger:write") && <Group><Button type="submit" loading={save.isPending} disabled={days === r.days && exported === (r.require_export ?? false)}>Save</Button></Group>}
        <Same cli={`retention set ${quote(account)} ${days === null ? "--for-ever" : `--days ${days}${exported ? " --require-export" : ""}`}${replacing(form)}`} call={{ method: "PUT", path: `/v1/accounts/${account}/retention`, from: form.from, body }} />
      </Form>
    </Box>
  );
}
