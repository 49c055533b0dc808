// What a month came to: a preview that becomes final, as a page, a PDF or a table.
import { Badge, Button, Group, Modal, Select, Stack, Text } from "@mantine/core";
import { IconFileTypePdf, IconLock, IconTable } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { api, download, take, type Problem, type Schemas } from "../api/client";
import { useMe, useScope } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { date, isoDay, monthName, monthsUntil } from "../api/time";
import { Amount } from "../parts/Amount";
import { Bill } from "../parts/Bill";
import { Head } from "../parts/Card";
import { PlacePicker } from "../parts/PlacePicker";
import { Failure, Waiting } from "../parts/Say";
import { quote, Same } from "../parts/Same";
import { useTypes } from "../parts/useTypes";

type Statement = Schemas["Statement"];

export function Statements() {
  const { query, set } = useAddress();
  const { id: account, zone } = useAccount();
  const me = useMe();
  const types = useTypes();
  const now = isoDay(new Date(), zone).slice(0, 7);
  const month = query.month ?? now;
  const entity = useScope("statement:read"); // a part of the account has previews only
  const finals = useAsk(["statements"], (a) => take(api.GET("/v1/accounts/{account}/statements", { params: { path: { account: a } } })), { refetchInterval: 30_000, enabled: !entity });
  const final = entity ? undefined : finals.data?.items.find((s) => s.id === month);
  const rows = query.rows;
  const { data, error } = useAsk(["statement", month, !!final, rows, entity], async (a) => (await (final
    ? take(api.GET("/v1/accounts/{account}/statements/{id}", { params: { path: { account: a, id: month }, query: { format: "json" } } }))
    : take(api.GET("/v1/accounts/{account}/statements/preview", { params: { path: { account: a }, query: { month, format: "json", entity_type: rows, entity } } })))) as Statement,
  { enabled: !!entity || finals.isSuccess, refetchInterval: final ? false : 15_000 });
  const [problem, setProblem] = useState<Problem>();
  const [closing, setClosing] = useState(false);
  const base = `/v1/accounts/${encodeURIComponent(account)}/statements/${final ? month : "preview"}`;
  const save = (format: string, type: string) => void download(`${base}?format=${format}${final ? "" : `&month=${month}${rows ? `&entity_type=${rows}` : ""}${entity ? `&entity=${encodeURIComponent(entity)}` : ""}`}`, type, `${account}-${month}.${format}`).then(() => setProblem(undefined), setProblem);
  return (
    <div className="page">
      <Head title="Statements">
        <PlacePicker permission="statement:read" />
        <Select size="xs" w={170} aria-label="Month" value={month} allowDeselect={false} onChange={(v) => set({ month: v === now ? undefined : v! })}
          data={monthsUntil(now).map((m) => ({ value: m, label: `${monthName(m)}${finals.data?.items.some((s) => s.id === m) ? " · final" : ""}` }))} />
        {!final && <Select size="xs" w={190} aria-label="Rows" value={rows ?? ""} allowDeselect={false} onChange={(v) => set({ rows: v || undefined })} data={[{ value: "", label: "Default grouping" }, ...types.map((t) => ({ value: t.id, label: `Group by ${(t.name || t.id).toLowerCase()}` }))]} />}
        <Button variant="default" leftSection={<IconFileTypePdf size={15} />} onClick={() => save("pdf", "application/pdf")}>PDF</Button>
        <Button variant="default" leftSection={<IconTable size={15} />} onClick={() => save("csv", "text/csv")}>CSV</Button>
        {me.holds("statement:finalize") && !entity && !final && month < now && <Button leftSection={<IconLock size={15} />} onClick={() => setClosing(true)}>Finalize</Button>}
      </Head>
      <Failure error={error ?? finals.error ?? problem} />
      {me.holds("ledger:read") && <Bill />}
      {!data && !error && !finals.error && <section className="card"><Waiting rows={10} /></section>}
      {data && <Sheet of={data} month={month} />}
      {closing && data && <Finalize of={data} month={month} close={() => setClosing(false)} />}
    </div>
  );
}

function Sheet({ of: s, month }: { of: Statement; month: string }) {
  const { zone } = useAccount();
  const money = s.invoice.capability;
  const total = s.totals.find((t) => t.capability === money);
  const range = `${isoDay(s.from, zone)}..${isoDay(new Date(new Date(s.to).getTime() - 1), zone)}`;
  const usage = [...s.usage].sort((a, b) => Number(b.usage[money] ?? 0) - Number(a.usage[money] ?? 0));
  return (
    <section className="card sheet" aria-label={monthName(month)}>
      <header>
        <h2>{monthName(month)}</h2>
        {s.final ? <Badge color="teal" variant="light" size="sm">final since {s.finalized_at && date(s.finalized_at, zone)}</Badge> : <Badge color="orange" variant="light" size="sm">preview</Badge>}
        {s.invoice.number && <span className="note">Invoice {s.invoice.number}</span>}
        <strong><Amount capability={money} value={s.invoice.total} /></strong>
      </header>
      <div className="table-scroll">
        <table>
          <thead><tr><th scope="col">Who</th><th scope="col" className="text">Model</th><th scope="col" className="roomy">Calls</th><th scope="col" className="roomy">Tokens</th><th scope="col">{s.invoice.currency}</th></tr></thead>
          <tbody>
            {usage.map((r) => (
              <tr key={`${r.entity} ${r.model}`}>
                <th scope="row">{r.name || r.entity || "Unattributed"}</th>
                <td className="text">{r.model ?? "all"}</td>
                <td className="roomy"><Amount capability="requests" value={r.events} /></td>
                <td className="roomy"><Amount capability="tokens" value={r.usage.tokens ?? 0} /></td>
                <td><To plain page="ledger" q={{ range, entity: r.entity ?? undefined, model: r.model ?? undefined, flag: r.entity ? undefined : "unattributed" }}><Amount capability={money} value={r.usage[money] ?? 0} /></To></td>
              </tr>
            ))}
            {!usage.length && <tr><td colSpan={5} className="nothing">Nothing was used in {monthName(month)}</td></tr>}
          </tbody>
          {s.adjustments.length > 0 && (
            <tbody>
              <tr><th scope="rowgroup" colSpan={5} className="group">Adjustments of earlier months</th></tr>
              {s.adjustments.map((a, i) => (
                <tr key={i}><th scope="row">{a.name || a.entity || "–"}</th><td className="text">{a.kind}{a.reason ? `: ${a.reason}` : ""}</td><td className="roomy">{String(a.events)}</td><td className="roomy"><Amount capability="tokens" value={a.usage.tokens ?? 0} /></td><td><Amount capability={money} value={a.usage[money] ?? 0} /></td></tr>
              ))}
            </tbody>
          )}
          <tfoot><tr><th scope="row" colSpan={2}>Total</th><td className="roomy" colSpan={2} /><td><To plain page="ledger" q={{ range }}><Amount capability={money} value={total?.total ?? 0} /></To></td></tr></tfoot>
        </table>
      </div>
      <Text size="xs" c="dimmed" mt="sm">
        {Number(s.lines.count).toLocaleString("en")} lines of the ledger, up to line {String(s.lines.last_seq ?? 0)}. Days begin at midnight in {s.timezone}.
        {s.final ? " It never changes: what arrives later is an adjustment of the next." : " It changes with every call until it is finalized."}
      </Text>
    </section>
  );
}

function Finalize({ of: s, month, close }: { of: Statement; month: string; close: () => void }) {
  const { id: account } = useAccount();
  const save = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/statements", { params: { path: { account: a } }, body: { month } })), close);
  return (
    <Modal opened onClose={close} title={`Finalize ${monthName(month)}?`} closeButtonProps={{ "aria-label": "Close" }}>
      <Stack gap="sm">
        <Text size="sm">It comes to <b><Amount capability={s.invoice.capability} value={s.invoice.total} /></b> from {Number(s.lines.count).toLocaleString("en")} lines, and never changes again. Calls of {monthName(month)} that arrive later, and corrections, are recorded in the next statement as adjustments.</Text>
        <Failure error={save.error} />
        <Group justify="end"><Button variant="default" onClick={close} data-autofocus>Cancel</Button><Button loading={save.isPending} onClick={() => save.mutate()}>Finalize</Button></Group>
        <Same cli={`statement finalize ${quote(account)} ${month}`} call={{ method: "POST", path: `/v1/accounts/${account}/statements`, body: { month } }} />
      </Stack>
    </Modal>
  );
}
