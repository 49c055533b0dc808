// A temporary raise: given by those who may, requested by those who may not.
import { Button, Group, Select, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { decimalsOf, parseAmount, roundUp, show, typed } from "../api/amount";
import { api, take } from "../api/client";
import { useAccount, useAsk, useChange, type Balance } from "../api/queries";
import { fromNow, moment } from "../api/time";
import { quantity } from "../api/words";
import { allocatable, Available, lacks } from "./Pool";
import { flags, quote, Same } from "./Same";
import { Failure } from "./Say";

const ends = [{ value: "", label: "Until it resets" }, { value: "1", label: "1 hour" }, { value: "24", label: "1 day" }, { value: "168", label: "1 week" }, { value: "720", label: "30 days" }];

type Raised = { assignment: string; capability: string; limit?: number | null; resets_at: string | null };

/** Of a raise by a member's lead: the member's email, and the most that may be added. It ends with the period. */
type Lead = { of: string; upTo: bigint };

/** Round amounts that leave room for more than the call that was refused. Of a shared budget, the limit may be unknown. */
function proposalsFor(b: Raised, missing: bigint): bigint[] {
  const base = BigInt(b.limit ?? 0) || 20n * 10n ** BigInt(decimalsOf(b.capability));
  const all = [base / 4n, base / 2n, base].filter((n) => n > 0n && n >= 2n * missing);
  return [...new Set((all.length ? all : [2n * missing, 5n * missing]).map((n) => roundUp(b.capability, n)))];
}

/** give: raise it at once, without a request. needs: the limit that a refused call would have needed. pool: that the raise comes from. */
export function RaiseForm({ budget: b, give, needs, pool, lead, close }: { budget: Raised; give: boolean; needs?: bigint; pool?: Balance; lead?: Lead; close?: () => void }) {
  const { id: account } = useAccount();
  const limit = BigInt(b.limit ?? 0);
  const isBeyondLead = (n: bigint) => !!lead && n > lead.upTo;
  const tooMuch = (n: bigint) => lacks(pool, n) || isBeyondLead(n);
  const proposals = proposalsFor(b, needs && needs > limit ? needs - limit : 0n).filter((p) => !tooMuch(p));
  const [text, setText] = useState(typed(b.capability, proposals[0] ?? lead?.upTo ?? (pool ? allocatable(pool) : 0n)));
  const [hours, setHours] = useState(b.resets_at ? "" : "24");
  const [opened] = useState(Date.now);
  const [reason, setReason] = useState("");
  const amount = parseAmount(b.capability, text);
  const body = (from: number) => ({ amount: (amount ?? 0n) as unknown as number, until: hours ? new Date(from + Number(hours) * 3_600_000).toISOString() : undefined, reason });
  const raise = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/assignments/{id}/raises", { params: { path: { account: a, id: b.assignment } }, body: body(Date.now()) })), close);
  const ask = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/requests", { params: { path: { account: a } }, body: { assignment: b.assignment, ...body(Date.now()) } })));
  const change = give ? raise : ask;
  if (ask.data) {
    const approvers = ask.data.review?.approvers.map((p) => p.name || p.email).join(", ");
    return (
      <>
        <Text size="sm" role="status" mt={8}>You requested {quantity(b.capability, ask.data.amount ?? 0)} more. {approvers || "An administrator"} can approve it.</Text>
        {close && <Group justify="end" mt="sm"><Button onClick={close} autoFocus>Done</Button></Group>}
      </>
    );
  }
  const lasts = hours ? `for ${ends.find((e) => e.value === hours)!.label}` : `until it resets${b.resets_at ? ` ${fromNow(b.resets_at)}` : ""}`;
  return (
    <form className="limit" onSubmit={(e) => { e.preventDefault(); change.mutate(); }}>
      <Group grow align="start" gap={8}>
        <TextInput label="Amount" value={text} onChange={(e) => setText(e.currentTarget.value)} leftSection={b.capability === "usd" ? "$" : undefined} inputMode="decimal" data-autofocus error={text && !amount ? "Enter a number above 0, such as 25" : undefined} />
        {!(lead && b.resets_at) && <Select label="Duration" value={hours} allowDeselect={false} onChange={(v) => setHours(v ?? "")} data={ends.filter((e) => e.value || b.resets_at)} />}
      </Group>
      <Group gap={6} mt={6}>{proposals.map((p) => <Button key={p.toString()} variant="default" size="compact-xs" onClick={() => setText(typed(b.capability, p))}>+ {show(b.capability, p)}</Button>)}</Group>
      <TextInput mt={8} label="Reason" placeholder="Launch week" maxLength={1000} value={reason} onChange={(e) => setReason(e.currentTarget.value)} />
      {!!amount && b.limit != null && <Text size="sm" mt={8} role="status">The limit would be {show(b.capability, limit + amount)} {lasts}.</Text>}
      {pool && <Available pool={pool} most={allocatable(pool)} asked={amount} />}
      <Failure error={change.error} />
      <Group gap={8} mt={10}><Button type="submit" loading={change.isPending} disabled={!amount || tooMuch(amount)}>{give ? "Raise" : "Send request"}</Button>{close && <Button variant="default" onClick={close}>Cancel</Button>}</Group>
      {give
        ? <Same cli={`raise create ${quote(account)} ${quote(lead?.of ?? b.assignment)} ${amount === undefined ? "AMOUNT" : typed(b.capability, amount)}${flags({ for: hours && `${hours}h`, reason })}`} call={{ method: "POST", path: `/v1/accounts/${account}/assignments/${b.assignment}/raises`, body: body(opened) }} />
        : <Same call={{ method: "POST", path: `/v1/accounts/${account}/requests`, body: { assignment: b.assignment, ...body(opened) } }} />}
    </form>
  );
}

/** What a budget has on top of its limit now: what was carried over, and raises. Each raise can be ended before its time. */
export function Raises({ budget: b, may }: { budget: Balance; may: boolean }) {
  const carried = Number(b.carried ?? 0);
  if (!Number(b.raised) && !carried) return null;
  return <RaiseList budget={b} may={may} />;
}

type Listed = Pick<Balance, "assignment" | "capability" | "carried">;

/** may: end any raise. Without it, a lead ends those of leads. */
export function RaiseList({ budget: b, may, name }: { budget: Listed; may?: boolean; name?: string }) {
  const { zone } = useAccount();
  const { data, error } = useAsk(["raises", b.assignment], (a) => take(api.GET("/v1/accounts/{account}/assignments/{id}/raises", { params: { path: { account: a, id: b.assignment } } })));
  const mayEnd = (r: { may_undo?: boolean }) => may || r.may_undo;
  const end = useChange((raise: string, a) => take(api.DELETE("/v1/accounts/{account}/assignments/{id}/raises/{raise}", { params: { path: { account: a, id: b.assignment, raise } } })));
  const carried = Number(b.carried ?? 0);
  return (
    <>
      <Failure error={error ?? end.error} />
      <dl className="parts">
        {carried !== 0 && <div><dt>{carried < 0 ? "Overage from the last period" : "Carried over"}</dt><dd>{show(b.capability, b.carried!)}</dd></div>}
        {data?.items.map((r) => (
          <div key={r.id}>
            <dt>{name && `${name}: `}{Number(r.amount) < 0 ? "Lowered" : "Raised"}{r.until ? ` until ${moment(r.until, zone)}` : ""}{r.reason ? <small>{r.reason}</small> : null}</dt>
            <dd>{show(b.capability, r.amount)}{mayEnd(r) && <Button size="compact-xs" variant="subtle" color="gray" ml={6} loading={end.isPending} onClick={() => end.mutate(r.id!)} aria-label={`End the raise of ${show(b.capability, r.amount)}`}>End</Button>}</dd>
          </div>
        ))}
      </dl>
    </>
  );
}
