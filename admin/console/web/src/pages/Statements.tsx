// What a month came to: a preview that becomes final, as a page, a PDF or a table.
import { Badge, Button, Checkbox, Group, Menu, Modal, Select, Stack, Text } from "@mantine/core";
import { IconLock } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { api, download, get, post, take, type Problem, type Schemas } from "../api/client";
import { useMay, useMe, useScope } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { date, isoDay, monthName, monthsUntil } from "../api/time";
import { count } from "../api/words";
import { Amount } from "../parts/Amount";
import { Bill } from "../parts/Bill";
import { Billed, exchangeRate, InvoiceWarnings } from "../parts/Billed";
import { Head } from "../parts/Card";
import { EntityFilter } from "../parts/EntityFilter";
import { PlacePicker } from "../parts/PlacePicker";
import { Failure, Waiting } from "../parts/Say";
import { flags, quote, Same } from "../parts/Same";
import { groupName } from "../parts/StatementGroups";
import { UnpricedInStatement } from "../parts/UnpricedCalls";
import { usePaged } from "../parts/usePaged";
import { useStructure } from "../parts/useTypes";
import { WrittenOff } from "../parts/WrittenOff";
import { Invoice } from "./settings/Invoice";
import { Booked } from "./statements/Booked";
import { BuyerForm } from "./statements/BuyerForm";
import { KnownBills } from "../parts/KnownBills";
import { CostReports } from "../parts/CostReports";
import { ExportMenu } from "./statements/ExportMenu";
import { Grouping } from "./statements/Grouping";
import { Subtotals } from "./statements/Subtotals";
import { detailsOf } from "./statements/tables";

type Statement = Schemas["Statement"];

const noReissue = "Bursar does not issue credit notes or reissue invoices. Use your accounting system for those.";

/** An account's first statement also covers the lines before its month, as its opening balance. */
const hasEarlierLines = (s: Statement) => s.chained && !s.previous && s.totals.some((t) => Number(t.opening) !== 0);

export function Statements() {
  const { query, set } = useAddress();
  const { id: account, zone } = useAccount();
  const me = useMe();
  const now = isoDay(new Date(), zone).slice(0, 7);
  const month = query.month ?? now;
  const scope = useScope("statement:read"), entity = scope === account ? undefined : scope;
  const finals = useAsk(["statements"], (a) => get("/v1/accounts/{account}/statements", { account: a }), { refetchInterval: 30_000, enabled: !entity });
  const listed = !entity && !!finals.data?.items.some((s) => s.id === month);
  const rows = query.rows;
  const settings = useAsk(["invoice"], (a) => get("/v1/accounts/{account}/invoice", { account: a }), { refetchInterval: false, enabled: me.holds("statement:read") && !entity });
  const usual = entity ? undefined : settings.data?.layout;
  const groups = query.groups === "none" ? "" : query.groups;
  // A choice on the page changes one part of the account's layout, and keeps the rest.
  const layout = rows || groups !== undefined
    ? { entity_type: rows ?? usual?.entity_type, depth: rows || usual?.entity_type ? undefined : usual?.depth ?? 1, merge_models: usual?.merge_models || undefined, group_by: (groups ?? usual?.group_by) || undefined }
    : {};
  const asJSON = { format: "json", vendors: true } as const;
  async function preview(a: string, shape: typeof layout) {
    const params = { path: { account: a }, query: { month, ...asJSON, ...shape, entity } };
    return (await take(api.GET("/v1/accounts/{account}/statements/preview", { params }))) as Statement;
  }
  async function finalized(a: string) {
    const params = { path: { account: a, id: month }, query: asJSON };
    return (await take(api.GET("/v1/accounts/{account}/statements/{id}", { params }))) as Statement;
  }
  const { data, error, isPlaceholderData } = useAsk(["statement", month, listed, layout, entity], async (a) => {
    if (listed) return finalized(a);
    // Asked without a layout, the part of a closed month is the final one.
    const part = entity && month < now ? await preview(a, {}) : undefined;
    return part && (part.final || !Object.keys(layout).length) ? part : preview(a, layout);
  }, { enabled: !!entity || finals.isSuccess, refetchInterval: (q) => !q.state.data?.final && 15_000 });
  const final = listed || (!!entity && !!data?.final && data.id === month);
  const [writes, reads, manages] = [useMay("statement:write", entity), useMay("statement:read", entity), useMay("member:write", entity)];
  const addresses = !!entity && (writes || (reads && manages));
  const [problem, setProblem] = useState<Problem>();
  const [closing, setClosing] = useState(false);
  const [editing, setEditing] = useState(false);
  const { goesByProjects } = useStructure();
  const [choosesPart, setChoosesPart] = useState(false);
  const readsAll = me.holds("statement:read");
  const showsFilter = choosesPart || !!entity;
  const setsInvoice = me.holds("statement:write") && !entity;
  const showsBills = me.holds("ledger:read") && !entity;
  const credits = useAsk(["credit statements", "any", month], (a) => get("/v1/accounts/{account}/credit-statements", { account: a }, { month, limit: 1 }),
    { enabled: !entity && me.can("assignment:read"), refetchInterval: false, placeholderData: undefined }).data;
  const fileName = `${entity ?? account}-${month}`;
  const base = `/v1/accounts/${encodeURIComponent(account)}/statements/${final ? month : "preview"}`;
  const save = (format: string, type: string) => {
    const asked = Object.entries({ format, entity, ...(final ? {} : { month, ...layout }) }).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]]));
    void download(`${base}?${new URLSearchParams(asked)}`, type, `${fileName}.${format === "focus" ? "focus.csv" : format}`).then(() => setProblem(undefined), setProblem);
  };
  return (
    <div className="page">
      <Head title="Statements" note={!!credits?.items.length && <To page="customers" q={{ view: "revenue", month }}>Revenue and prepaid credits</To>}>
        {readsAll ? showsFilter && <EntityFilter /> : <PlacePicker permission="statement:read" />}
        <Select size="xs" w={170} aria-label="Month" value={month} onChange={(v) => set({ month: v === now ? undefined : v! })}
          data={monthsUntil(now).map((m) => ({ value: m, label: `${monthName(m)}${finals.data?.items.some((s) => s.id === m) ? " · final" : ""}` }))} />
        {!final && <Grouping groupBy={groups ?? usual?.group_by ?? data?.layout.group_by} />}
        <ExportMenu of={isPlaceholderData ? undefined : data} fileName={fileName} download={save}>
          {(!entity || addresses) && <Menu.Divider />}
          {!entity && <Menu.Item onClick={() => setChoosesPart(true)}>Only one {goesByProjects ? "project" : "team"}</Menu.Item>}
          {setsInvoice && <Menu.Item onClick={() => setEditing(true)}>Invoice settings</Menu.Item>}
          {addresses && <Menu.Item onClick={() => setEditing(true)}>Invoice details</Menu.Item>}
        </ExportMenu>
        {me.holds("statement:finalize") && !entity && !final && month < now && <Button leftSection={<IconLock size={15} />} disabled={!data || isPlaceholderData} onClick={() => setClosing(true)}>Finalize</Button>}
      </Head>
      <KnownBills />
      <Failure error={error ?? finals.error ?? problem} />
      {problem?.reason === "pdf_unprintable" && (
        <Group mb="sm">
          <Button variant="default" onClick={() => save("html", "text/html")}>Download as HTML</Button>
        </Group>
      )}
      {!final && <InvoiceWarnings of={settings.data} />}
      {!data && !error && !finals.error && <section className="card"><Waiting rows={10} /></section>}
      {data && <Sheet of={data} month={month} />}
      {showsBills && (
        <div className="below-sheet">
          <Bill />
          {me.holds("provider:read") && <CostReports besideBills />}
          <Booked month={month} />
        </div>
      )}
      {editing && entity && <BuyerForm entity={entity} close={() => setEditing(false)} />}
      {editing && !entity && <Modal opened size="xl" onClose={() => setEditing(false)} title="Invoice settings"><Invoice /></Modal>}
      {closing && data && <Finalize of={data} settings={settings.data} month={month} close={() => setClosing(false)} />}
    </div>
  );
}

function Sheet({ of: s, month }: { of: Statement; month: string }) {
  const { zone } = useAccount();
  const money = s.invoice.capability;
  const total = s.totals.find((t) => t.capability === money);
  const range = `${isoDay(s.from, zone)}..${isoDay(new Date(new Date(s.to).getTime() - 1), zone)}`;
  const { usage, adjustments: allAdjustments } = detailsOf(s);
  const pagedUsage = usePaged("rows", usage);
  const adjustments = usePaged("adjustments", allAdjustments);
  return (
    <section className="card sheet" aria-label={monthName(month)}>
      <header>
        <h2>{s.entity_name && `${s.entity_name}, `}{monthName(month)}</h2>
        {s.final ? <Badge color="teal" variant="light" size="sm">final since {s.finalized_at && date(s.finalized_at, zone)}</Badge> : <Badge color="orange" variant="light" size="sm">preview</Badge>}
        {s.invoice.number && <span className="note">{s.entity ? `${s.invoice.number}, included in the account’s invoice` : `Invoice ${s.invoice.number}`}</span>}
        {s.entity && s.invoice.buyer.name && <span className="note">to {s.invoice.buyer.name}</span>}
        {s.invoice.exchange_rate && <span className="note">{exchangeRate(s.invoice)}</span>}
        <strong><Billed of={s.invoice} /></strong>
      </header>
      <UnpricedInStatement of={s.unpriced} />
      <Subtotals of={s} />
      {pagedUsage.pager}
      <div className="table-scroll" tabIndex={0}>
        <table>
          <thead><tr><th scope="col">Who</th><th scope="col" className="text">Model</th><th scope="col" className="roomy">Calls</th><th scope="col" className="roomy">Tokens</th><th scope="col">Cost</th></tr></thead>
          <tbody>
            {pagedUsage.rows.map((r, i) => (
              <tr key={i}>
                <th scope="row">{r.who}</th>
                <td className="text">{r.what}</td>
                <td className="roomy"><Amount capability="requests" value={r.events} /></td>
                <td className="roomy"><Amount capability="tokens" value={r.usage.tokens ?? 0} /></td>
                <td><To plain page="ledger" q={{ range, entity: r.entity ?? undefined, model: r.model ?? undefined, flag: r.entity ? undefined : "unattributed" }}><Amount capability={money} value={r.usage[money] ?? 0} /></To></td>
              </tr>
            ))}
            {!usage.length && <tr><td colSpan={5} className="nothing">Nothing was used in {monthName(month)}</td></tr>}
          </tbody>
          {s.adjustments.length > 0 && (
            <tbody>
              <tr><th scope="rowgroup" colSpan={5} className="group">Adjustments</th></tr>
              {adjustments.rows.map((a, i) => (
                <tr key={i}>
                  <th scope="row">{a.who}</th>
                  <td className="text">{a.what}</td>
                  <td className="roomy">{String(a.events)}</td>
                  <td className="roomy">
                    <Amount capability="tokens" value={a.usage.tokens ?? 0} />
                  </td>
                  <td>
                    <Amount capability={money} value={a.usage[money] ?? 0} />
                  </td>
                </tr>
              ))}
            </tbody>
          )}
          <tfoot><tr><th scope="row" colSpan={2}>Total cost</th><td className="roomy" colSpan={2} /><td><To plain page="ledger" q={{ range, entity: s.entity ?? undefined }}><Amount capability={money} value={total?.total ?? 0} /></To></td></tr></tfoot>
        </table>
      </div>
      {adjustments.pager}
      <WrittenOff ranges={s.written_off} />
      <Text size="xs" c="dimmed" mt="sm">
        {count(Number(s.lines.count), "ledger line")}, up to line {String(s.lines.last_seq ?? 0)}
        {hasEarlierLines(s) && ", including lines from earlier months that are not billed here"}.
        Days begin at midnight in {s.timezone}.
        {s.final ? ` This statement is final: calls reported late go into the next statement as adjustments. ${noReissue}` : " This statement changes with every call until it is finalized."}
      </Text>
    </section>
  );
}

function Finalize({ of: s, settings, month, close }: { of: Statement; settings?: Schemas["InvoiceSettings"]; month: string; close: () => void }) {
  const { id: account } = useAccount();
  const { group_by, entity_type, depth, merge_models } = s.layout;
  const [opensWithBalance, setOpensWithBalance] = useState(false);
  const skipsUsage = hasEarlierLines(s);
  const [acceptsUnpriced, setAcceptsUnpriced] = useState(false);
  const unpriced = Number(s.unpriced?.calls ?? 0) - Number(s.unpriced?.allowed ?? 0);
  const billsCost = s.invoice.capability === "usd" || !s.totals.some((t) => t.capability === s.invoice.capability) || !!s.invoice.derived?.includes(s.invoice.capability);
  const asksOfUnpriced = unpriced > 0 && billsCost && !settings?.accept_unpriced;
  const lacksChoice = (skipsUsage && !opensWithBalance) || (asksOfUnpriced && !acceptsUnpriced);
  const body = { month, layout: s.layout, opening_balance: opensWithBalance || undefined, accept_unpriced: acceptsUnpriced || undefined };
  const atDepth = depth === 1 ? "each top-level team or customer" : `each team or customer ${depth} levels below the account`;
  const rows = entity_type ? `each ${entity_type}` : depth ? atDepth : "the account";
  const save = useChange((_: void, a) => post("/v1/accounts/{account}/statements", { account: a }, body), close);
  return (
    <Modal opened onClose={close} title={`Finalize ${monthName(month)}?`}>
      <Stack gap="sm">
        <Text size="sm">It comes to <b><Billed of={s.invoice} /></b>{s.invoice.exchange_rate && ` at ${exchangeRate(s.invoice)}`}, and never changes again. Calls of {monthName(month)} that arrive later, and corrections, are recorded in the next statement as adjustments.</Text>
        <InvoiceFacts of={s.invoice} settings={settings} />
        <Text size="sm">It keeps the layout on screen: <b>rows for {rows}{merge_models ? "" : ", split by model"}{group_by ? `, grouped by ${groupName(group_by)}` : ""}</b>. The buyer, number, note, layout, markups and tax cannot be changed afterwards. {noReissue}</Text>
        {skipsUsage && (
          <Checkbox
            label={`Never invoice the usage from before ${monthName(month)}`}
            description="Earlier months have usage that has not been invoiced. To invoice it, finalize those months first. To leave it unbilled, such as after a trial, select this option."
            checked={opensWithBalance}
            onChange={(e) => setOpensWithBalance(e.currentTarget.checked)}
          />
        )}
        <UnpricedInStatement of={s.unpriced} />
        {asksOfUnpriced && (
          <Checkbox
            label={`Charge nothing for ${count(unpriced, "call")} without a price`}
            description="To invoice their cost, set the prices and reprice the calls first. If you do that later, their cost is an adjustment in the next statement."
            checked={acceptsUnpriced}
            onChange={(e) => setAcceptsUnpriced(e.currentTarget.checked)}
          />
        )}
        <InvoiceWarnings of={settings} />
        <Failure error={save.error} />
        <Group justify="end">
          <Button variant="default" onClick={close} data-autofocus>Cancel</Button>
          <Button loading={save.isPending} disabled={lacksChoice} onClick={() => save.mutate()}>Finalize</Button>
        </Group>
        <Same cli={`statement finalize ${quote(account)} ${quote(month)}${flags({ "group-by": group_by, "entity-type": entity_type, depth: depth?.toString(), "merge-models": merge_models, "opening-balance": opensWithBalance, "accept-unpriced": acceptsUnpriced })}`} call={{ method: "POST", path: `/v1/accounts/${account}/statements`, body }} />
      </Stack>
    </Modal>
  );
}

/** What finalizing copies onto the invoice. A preview has no number yet, so that comes from the settings. */
function InvoiceFacts({ of: invoice, settings }: { of: Statement["invoice"]; settings?: Schemas["InvoiceSettings"] }) {
  const { name, address, tax_id: taxID, contact } = invoice.buyer;
  const details = [...(address ?? []), taxID, contact].filter(Boolean).join(", ");
  const { prefix = "", digits = 0, next } = settings?.numbers ?? {};
  const number = next ? prefix + String(next).padStart(Number(digits), "0") : "None";
  const lacksSome = !name || !next;
  return (
    <div>
      <dl className="parts">
        <div>
          <dt>Buyer</dt>
          <dd>{name || "None"}{details && <small>{details}</small>}</dd>
        </div>
        {settings && <div><dt>Invoice number</dt><dd>{number}</dd></div>}
      </dl>
      {invoice.tax_note && <Text size="sm" mt={6}>Note: {invoice.tax_note}</Text>}
      {lacksSome && <Text size="xs" c="dimmed" mt={6}>Set them under Export → Invoice settings.</Text>}
    </div>
  );
}
