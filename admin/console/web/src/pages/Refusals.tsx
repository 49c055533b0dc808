// Why was this refused? With the proof, the chain, and what ends it.
import { Alert, Badge, Button, SegmentedControl, Select, Text, TextInput } from "@mantine/core";
import { IconCheck, IconShieldCheck } from "@tabler/icons-react";
import { useMemo, useState, type ReactNode } from "react";
import { To, useAddress } from "../address";
import { show, typed } from "../api/amount";
import { api, take } from "../api/client";
import { useMay, useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { codes, reason, useRefusals, type Refused } from "../api/refusals";
import { every, fromNow, moment, shortDate } from "../api/time";
import { Amount } from "../parts/Amount";
import { Bar } from "../parts/Bar";
import { Beside } from "../parts/Beside";
import { LimitForm } from "../parts/BudgetCard";
import { noun } from "../parts/BudgetCells";
import { Head } from "../parts/Card";
import { EntityFilter } from "../parts/EntityFilter";
import { Grid, type Column } from "../parts/Grid";
import { RaiseForm } from "../parts/RaiseForm";
import { quote, Same } from "../parts/Same";
import { Failure, Waiting } from "../parts/Say";

export function Refusals() {
  const { query, set } = useAddress();
  const { zone } = useAccount();
  const { refused, error } = useRefusals({ entity: query.entity, key: query.key, code: query.code });
  const open = refused?.find((r) => r.id === query.refusal);
  const columns = useMemo(() => columnsOf(zone), [zone]);
  return (
    <div className="page fill">
      <Head title="Refusals">
        <EntityFilter />
        <Select size="xs" w={190} aria-label="Why" placeholder="Every reason" clearable value={query.code ?? null} onChange={(v) => set({ code: v ?? undefined, refusal: undefined })} data={Object.entries(codes).map(([value, label]) => ({ value, label }))} />
      </Head>
      <div className={open ? "split open" : "split"}>
        <Grid label="Refusals" rows={refused} error={error} columns={columns} id={(r) => r.id} selected={(r) => r.id === open?.id} onSelect={(r) => set({ refusal: r?.id }, { replace: !!query.refusal })}
          empty={<div className="empty"><IconShieldCheck size={30} stroke={1.4} /><b>{query.entity || query.code ? "No such refusal" : "Nobody has been refused"}</b><span>Since the nodes started. They keep the latest refusals in memory, and nothing of them on disk.</span></div>} />
        {open && <RefusalPanel key={open.id} of={open} close={() => set({ refusal: undefined })} />}
      </div>
    </div>
  );
}

const columnsOf = (zone: string): Column<Refused>[] => [
  { name: "Last time", width: "8.6rem", cell: (r) => <time dateTime={r.at}>{moment(r.at, zone)}</time> },
  { name: "Who", width: "minmax(5rem, 1fr)", cell: (r) => <><b className="who">{r.entities.join(", ") || r.key}</b>{r.observed && <Badge size="xs" variant="light" color="gray" ml={6}>only observed</Badge>}</> },
  { name: "Why", width: "minmax(6rem, 1fr)", cell: (r) => codes[r.code] ?? r.code },
  { name: "Decided by", width: "minmax(10rem, 2fr)", wide: true, cell: (r) => <span className="dim">{reason(r)}</span> },
  { name: "Times", width: "4rem", right: true, mid: true, cell: (r) => r.times.length },
];

function RefusalPanel({ of: r, close }: { of: Refused; close: () => void }) {
  const { zone } = useAccount();
  const me = useMe();
  const may = useMay("assignment:write", r.denied_by?.entity);
  const d = r.denied_by;
  const from = r.key ?? r.entities[0];
  const chain = useAsk(["family", "chain", from], (account) => take(api.GET("/v1/accounts/{account}/entities/{id}/chain", { params: { path: { account, id: from! } } })), { enabled: !!from && r.code !== "key_unknown" });
  const full = chain.data?.items.flatMap((k) => k.budgets).find((b) => b.assignment === d?.assignment);
  const needs = full && BigInt(full.used) + BigInt(full.reserved) + BigInt(d!.requested);
  const [lasts, setLasts] = useState(true);
  const name = r.entities.join(", ") || r.key || "Somebody";
  // Once the limit is raised far enough, the form makes way. It would only propose the next raise.
  const raised = full && (full.limit == null || (full.limit > d!.limit && full.limit >= needs!));
  const remedy = raised ? <Text size="sm" mb={8}>The limit of <To page="budgets" q={{ entity: full.entity }}>{full.entity}</To> is <b>{full.limit == null ? "lifted" : show(full.capability, full.limit)}</b> now.</Text> : (
    <>
      {d && !may && me.can("request:write") && <section className="budget" aria-label="Ask for more"><h3>Ask for more</h3>{full ? <RaiseForm budget={full} needs={needs} /> : <Ask refusal={d} />}</section>}
      {full && may && (
        <section className="budget" aria-label={`Raise the limit of ${full.entity}`}>
          <h3>Raise the limit of {full.entity}</h3>
          <SegmentedControl size="xs" fullWidth mt={8} aria-label="How long" value={lasts ? "good" : "while"} onChange={(v) => setLasts(v === "good")} data={[{ value: "good", label: "For good" }, { value: "while", label: "For a while" }]} />
          {lasts ? <LimitForm key={String(full.limit)} budget={full} needs={needs} /> : <RaiseForm budget={full} needs={needs} />}
        </section>
      )}
    </>
  );
  return (
    <Beside title={`${codes[r.code] ?? r.code}: ${name}`} sub={`${r.times.length === 1 ? "Once" : `${r.times.length} times`}, last ${fromNow(r.at)}`} close={close}>
      <Text size="sm">
        {d ? (
          <>
            <b>{name}</b> asked for <b>{show(d.capability, d.requested)}</b>{r.model && <> with {r.model}</>}, and <b>{d.entity === r.entities[0] ? "its own budget" : d.entity}</b> of {noun(d.capability)} {every(d.cadence)}{" "}
            {r.code === "exceeds_limit" ? <>is smaller than that: it will never fit.</> : <>had no room for it.{d.resets_at && <> It begins anew on {shortDate(d.resets_at, zone)}.</>}</>}
          </>
        ) : r.policy ? (
          <>The policy <To page="policies" q={{ policy: r.policy }}>{r.policy}</To>, bound to {r.bound_to}, says no{r.detail ? <>: {r.detail}</> : "."}</>
        ) : (r.detail ?? "The key or the account is not open for calls.")}
      </Text>
      {d && (
        <table className="sum" aria-label="Proof">
          <tbody>
            <tr><th scope="row">Used</th><td>{show(d.capability, d.used)}</td></tr>
            {Number(d.reserved) > 0 && <tr><th scope="row">Held, or in doubt</th><td>+ {show(d.capability, d.reserved)}</td></tr>}
            <tr><th scope="row">Asked for</th><td>+ {show(d.capability, d.requested)}</td></tr>
            <tr className="over"><th scope="row">Together</th><td>{show(d.capability, BigInt(d.used) + BigInt(d.reserved) + BigInt(d.requested))}</td></tr>
            <tr><th scope="row">Limit</th><td>{show(d.capability, d.limit)}</td></tr>
          </tbody>
        </table>
      )}
      {["ip_blocked", "member_blocked", "key_unknown"].includes(r.code) ? null : <Now refusal={r} names={new Map(chain.data?.items.map((k) => [k.id, k.name || k.id]))}>{remedy}</Now>}
      <Failure error={chain.error} />
      <details className="proof"><summary>When</summary>{r.times.slice(0, 50).map((t) => <div key={t} className="note">{moment(t, zone)}</div>)}</details>
    </Beside>
  );
}

/** Asks for what was missing of a budget that one may not see. */
function Ask({ refusal }: { refusal: NonNullable<Refused["denied_by"]> }) {
  const [reason, setReason] = useState("");
  const ask = useChange((_: void, account) => take(api.POST("/v1/accounts/{account}/requests", { params: { path: { account } }, body: { refusal, reason } })));
  if (ask.data) return <Text size="sm" role="status" mt={8}>Your request is on its way to whoever may approve it.</Text>;
  return (
    <form onSubmit={(e) => { e.preventDefault(); ask.mutate(); }}>
      <TextInput mt={8} label="Why" placeholder="as launch week" value={reason} onChange={(e) => setReason(e.currentTarget.value)} />
      <Failure error={ask.error} />
      <Button mt={8} type="submit" loading={ask.isPending}>Ask for it</Button>
    </form>
  );
}

/** The same call, asked again: would it pass now? Nothing is held, and no rate limit counts it. */
function Now({ refusal: r, names, children }: { refusal: Refused; names: Map<string, string>; children: ReactNode }) {
  const { id: account } = useAccount();
  const body = { entities: [...new Set([r.key, ...r.entities])].filter((e): e is string => !!e), usage: r.requested, model: r.model ?? undefined };
  const again = useAsk(["check", body], (a) => take(api.POST("/v1/accounts/{account}/check", { params: { path: { account: a } }, body })));
  const d = again.data;
  const nameOf = (id: string) => names.get(id) ?? id;
  return (
    <div>
      <div className="section"><h3>The same call now</h3><Button variant="light" size="compact-xs" loading={again.isFetching && !d} onClick={() => void again.refetch()}>Ask again now</Button></div>
      <Failure error={again.error} />
      {!d && !again.error && <Waiting rows={3} />}
      {d && (d.allowed
        ? <Alert role="status" my={8} p="xs" color="teal" variant="light" icon={<IconCheck size={16} />}>It would pass now.</Alert>
        : <Alert role="status" my={8} p="xs" color="red" variant="light">It would be refused again: {d.denied_by ? <>{nameOf(d.denied_by.entity)} has no room for {show(d.denied_by.capability, d.denied_by.requested)}</> : d.detail || codes[d.code] || d.code}{d.code === "rate_limited" && d.retry_after_ms ? <>. There is room again {fromNow(new Date(Date.now() + Number(d.retry_after_ms)))}</> : ""}.</Alert>)}
      {children}
      {!!d?.chain?.length && (
        <ul className="chain" aria-label="Every budget that it meets">
          {d.chain.map((b) => (
            <li key={`${b.entity} ${b.capability} ${every(b.cadence)} ${b.scope?.join()}`} className={b.allowed ? "" : "stuck"}>
              <To plain="above" page="budgets" q={{ entity: b.entity }}>
                <span>{nameOf(b.entity)}<small>{noun(b.capability)} {every(b.cadence)}</small></span><Bar budget={{ ...b, in_doubt: 0, available: b.remaining }} />
                <span className="right">{b.remaining == null ? "no limit" : <><Amount capability={b.capability} value={b.remaining} /> free</>}</span>
              </To>
            </li>
          ))}
        </ul>
      )}
      <details className="proof"><summary>Ask from a shell</summary><Same cli={`check ${quote(account)} ${body.entities.map(quote).join(" ")}${Object.entries(r.requested).map(([c, n]) => ` -u ${c}=${typed(c, n)}`).join("")}${r.model ? ` --model ${quote(r.model)}` : ""} --explain`} call={{ method: "POST", path: `/v1/accounts/${account}/check`, body }} /></details>
    </div>
  );
}
