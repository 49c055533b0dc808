// A line of the ledger with everything it is made of: quantity × price = cost, the budgets it was charged to, its place in the chain of hashes.
import { Button, Collapse, Group, SegmentedControl, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../address";
import { costOfCall, decimalsOf, parseAmount, typed } from "../api/amount";
import { post } from "../api/client";
import { usePrepaidMetric } from "../api/credits";
import { kindName } from "../api/lines";
import { useMe, useOwnCalls, useScope } from "../api/me";
import { useNames } from "../api/names";
import { ledger, useAccount, useAsk, useChange, whoOf, type Line } from "../api/queries";
import { date, moment } from "../api/time";
import { budgetName } from "../api/words";
import { Field } from "./controls";
import { Flags } from "./Flags";
import { Amount } from "./Amount";
import { Beside } from "./Beside";
import { Holder, placeOf } from "./BudgetCells";
import { LineCost, overrunMark } from "./LineCost";
import { Name } from "./Name";
import { Refund } from "./Refund";
import { Failure, Note } from "./Say";
import { Copyable, quote, Same } from "./Same";

/** Whether Bursar has set some metadata, and not the caller. */
const isBursars = (name: string) => name.startsWith("bursar.");

export function LinePanel({ line, close }: { line: Line; close: () => void }) {
  const { zone } = useAccount();
  const me = useMe();
  const [correcting, setCorrecting] = useState(false);
  const entity = useScope("ledger:read");
  const member = useOwnCalls();
  const others = useAsk(["event", line.event_id], (a) => ledger(a, { event_id: line.event_id, entity, member }), { refetchInterval: false });
  // Two calls may have used one ID, so a call is known by its own line.
  const callSeq = line.corrects ?? line.seq;
  const corrections = others.data?.items.filter((l) => l.seq !== line.seq && (l.corrects ?? l.seq) === callSeq) ?? [];
  const history = [line, ...corrections].toSorted((a, b) => Number(a.seq) - Number(b.seq));
  // A correction's line has the difference.
  const cost = history.reduce((sum, l) => sum + BigInt(l.usage.usd ?? 0), 0n);
  const hasCost = history.some((l) => l.usage.usd !== undefined);
  const isCostCorrected = history.some((l) => l.kind === "void" || (l.corrects && l.usage.usd !== undefined));
  const present = hasCost || isCostCorrected ? <data value={String(cost)}>{costOfCall(cost)}</data> : "No price";
  const flagged = isCostCorrected ? { ...line, unpriced: false, uncertain: undefined } : line;
  const metadata = Object.entries(line.metadata).filter(([name]) => !isBursars(name));
  const marks = Object.entries(line.metadata).filter(([name]) => isBursars(name) && name !== overrunMark);
  const prepaid = usePrepaidMetric(me.can("credit:grant"));
  return (
    <Beside title={<>{present}<Flags line={flagged} /></>} sub={`${date(line.at, zone)}, ${moment(line.at, zone).replace(/^.*, /, "")}`} close={close}>
      <dl className="parts">
        <Fact name="Who">{whoOf(line).map((e, i) => <span key={e}>{i > 0 && ", "}<To page="budgets" q={{ entity: e }} size="sm"><Name id={e} /></To></span>)}</Fact>
        {line.key && <Fact name="Key"><To page="keys" q={{ key: line.key }} size="sm"><Name id={line.key} /></To></Fact>}
        {line.member && <Fact name="Member"><Name id={line.member} /></Fact>}
        {Object.entries(line.subjects ?? {}).map(([name, value]) => <Fact key={name} name={name}><To page="ledger" q={{ subject: `${name}:${value}` }} size="sm">{value}</To></Fact>)}
        {line.requested_model && <Fact name="Requested model">{line.requested_model}</Fact>}
        <Fact name={line.requested_model ? "Served model" : "Model"}>{line.model ? <To page="ledger" q={{ model: line.model }} size="sm">{line.model}</To> : "none named"}</Fact>
        {line.reason && <Fact name="Reason">{line.reason}</Fact>}
      </dl>
      {corrections.length > 0 && <History lines={history} />}
      <LineCost line={line} isCostCorrected={isCostCorrected} />
      <Charged line={line} />
      {metadata.length > 0 && (
        <><div className="section"><h3>Metadata</h3></div><dl className="parts">{metadata.map(([k, v]) => <Fact key={k} name={k}>{v}</Fact>)}</dl></>
      )}
      {prepaid && prepaid in line.usage && <div><Refund key={line.seq} line={line} later={corrections} capability={prepaid} /></div>}
      {me.holds("ledger:correct") && line.kind === "usage" && others.data && (
        <div>
          {!correcting && <Button variant="light" onClick={() => setCorrecting(true)}>Correct this call</Button>}
          <Collapse expanded={correcting}>{correcting && <Correct line={line} cost={cost} close={() => setCorrecting(false)} />}</Collapse>
        </div>
      )}
      <details className="proof">
        <summary>Proof</summary>
        <dl className="parts">
          <Fact name="Event">{line.event_id}</Fact>
          <Fact name="Line">{String(line.seq)}, at log index {String(line.index)}</Fact>
          {line.node && <Fact name="Received by">{line.node}, {moment(line.received_at, zone)}</Fact>}
          <Fact name="In the ledger">{moment(line.settled_at, zone)}</Fact>
          {marks.map(([name, value]) => <Fact key={name} name={name}>{value}</Fact>)}
        </dl>
        <Text size="xs" c="dimmed" mt={6}>Hash, which covers the line and the one before it:</Text>
        <Copyable text={line.hash!} />
        <Text size="xs" c="dimmed" mt={6}>Full API record:</Text>
        <Same cli={undefined} call={{ method: "GET", path: `/v1/accounts/${line.account}/ledger?event_id=${encodeURIComponent(line.event_id)}` }} />
      </details>
    </Beside>
  );
}

/** A call's first line and its corrections, oldest first. Their amounts add up to the call's present cost. */
function History({ lines }: { lines: Line[] }) {
  const { zone } = useAccount();
  return (
    <>
      <div className="section">
        <h3>History</h3>
      </div>
      {lines.map((l) => (
        <To key={l.seq} plain="above" page="ledger" q={{ event: l.event_id, line: String(l.seq) }}>
          <span>
            {kindName(l.kind)}
            <small>{[moment(l.settled_at, zone), l.reason].filter(Boolean).join(" · ")}</small>
          </span>
          <i />
          <span>
            {l.corrects && Number(l.usage.usd) > 0 ? "+" : ""}
            {costOfCall(l.usage.usd ?? 0)}
          </span>
        </To>
      ))}
    </>
  );
}

const Fact = ({ name, children }: { name: string; children: React.ReactNode }) => <div><dt>{name}</dt><dd>{children}</dd></div>;

/** Every budget that the call was charged to, at every level. */
function Charged({ line }: { line: Line }) {
  const { details } = useNames(line.charges.map((c) => c.assignment));
  const me = useMe();
  if (!line.charges.length) return <Note>No budget applied to this call.</Note>;
  const opens = (entity: string) => line.chain.slice(line.chain.indexOf(entity)).some((e) => me.places("entity:read").includes(e));
  return (
    <>
      <div className="section"><h3>Charged to</h3></div>
      <dl className="parts">
        {line.charges.map((c) => {
          const b = details(c.assignment), capability = b?.capability;
          const value = b?.subject && (b.subject === "member" ? line.member : line.subjects?.[b.subject]);
          const held = { entity: b?.entity ?? "", name: b?.name, subject: value ? `${b.subject}:${value}` : undefined };
          return (
            <div key={c.assignment_number + c.period_start}>
              <dt>{!b || !capability ? (c.assignment ? "Another budget" : "A deleted budget")
                : <>{b.entity && opens(b.entity) ? <To page="budgets" q={placeOf(held)} size="sm"><Holder of={held} /></To> : <Holder of={held} />} <small>{budgetName({ ...b, capability })}</small></>}</dt>
              <dd>{capability === "usd" ? costOfCall(c.amount) : capability ? <Amount capability={capability} value={c.amount} /> : "–"}</dd>
            </div>
          );
        })}
      </dl>
    </>
  );
}

type Kind = "void" | "adjust" | "reprice";

/** A correction is a new line; what it will do is shown before it is made. */
function Correct({ line, cost, close }: { line: Line; cost: bigint; close: () => void }) {
  const { id: account } = useAccount();
  const [kind, setKind] = useState<Kind>("void");
  const [usd, setUsd] = useState(typed("usd", cost));
  const [reason, setReason] = useState("");
  const amount = parseAmount("usd", usd);
  const body = { event_id: line.event_id, kind, reason, ...(kind === "adjust" && { usage: { usd: (amount ?? 0n) as unknown as number } }) };
  const ready = kind !== "adjust" || amount !== undefined;
  const preview = useAsk(["correction", line.event_id, kind, kind === "adjust" ? usd : ""], (a) => post("/v1/accounts/{account}/adjustments", { account: a }, { ...body, dry_run: true }), { enabled: ready, refetchInterval: false });
  const save = useChange((_: void, a) => post("/v1/accounts/{account}/adjustments", { account: a }, body), close);
  const after = preview.data?.counts_as;
  const cli = kind === "void" ? `ledger void ${quote(account)} ${quote(line.event_id)}` : kind === "adjust" ? `ledger adjust ${quote(account)} ${quote(line.event_id)} --usage usd=${amount === undefined ? "AMOUNT" : typed("usd", amount)}` : `ledger reprice ${quote(account)} --event ${quote(line.event_id)}`;
  return (
    <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
      <Stack gap="xs">
        <SegmentedControl size="xs" aria-label="Correction" value={kind} onChange={(v) => setKind(v as Kind)} data={[{ value: "void", label: "Void" }, { value: "adjust", label: "Change the cost" }, { value: "reprice", label: "Reprice", disabled: line.cost_stated }]} />
        {kind === "adjust" && <Field label="Correct cost" leftSection="$" value={usd} onChange={setUsd} error={amount === undefined ? `Enter an amount with at most ${decimalsOf("usd")} decimals.` : undefined} />}
        <Field label="Reason" placeholder="Recorded in the ledger, and not printed on invoices" value={reason} onChange={setReason} />
        {after && <Text size="sm" role="status">This call will count as {costOfCall(after.usd ?? 0)} instead of {costOfCall(cost)}, and budgets will be updated. Bursar keeps the original record and adds a correction.</Text>}
        <Failure error={preview.error ?? save.error} />
        <Group gap={8}><Button type="submit" color={kind === "void" ? "red" : undefined} loading={save.isPending} disabled={!ready || !after}>{kind === "void" ? "Void" : "Save"}</Button><Button variant="default" onClick={close}>Cancel</Button></Group>
        <Same cli={`${cli}${reason ? ` --reason ${quote(reason)}` : ""}`} call={{ method: "POST", path: `/v1/accounts/${account}/adjustments`, body }} />
      </Stack>
    </form>
  );
}
