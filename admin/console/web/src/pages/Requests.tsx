// Who requests more, and why: approved or denied on the spot, beside the budget that it is about.
import { Badge, Button, Group, SegmentedControl, Text, type BadgeProps } from "@mantine/core";
import { IconMoodCheck } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { parseAmount, show, typed } from "../api/amount";
import { api, get, post, take, type Schemas } from "../api/client";
import { useChain, useMay, useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { approversOf, outcomeText, useRequests } from "../api/requests";
import { fromNow, moment } from "../api/time";
import { budgetName, quantity } from "../api/words";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { Field } from "../parts/controls";
import { Curve } from "../parts/Curve";
import { Grid, type Column } from "../parts/Grid";
import { Name } from "../parts/Name";
import { allocatable, Available, lacks, usePoolOf } from "../parts/Pool";
import { quote, Same } from "../parts/Same";
import { Failure, Note } from "../parts/Say";
import { Tasks } from "../tasks";
import { place } from "../place";
import { Bought } from "./requests/Bought";

type Request = Schemas["Request"];

const colours: Record<string, string> = { pending: "orange", approved: "teal", denied: "red", withdrawn: "gray", expired: "gray" };
export const State = ({ of: r, ...props }: { of: Request } & BadgeProps) => <Badge size="sm" variant="light" color={r.raise_ended ? "gray" : colours[r.state!]} {...props}>{r.raise_ended ? "ended" : r.state}</Badge>;

/** The requests that wait for the caller's decision. */
export const useUndecided = () => useRequests("pending", useMe().can("request:approve")).data?.filter((r) => r.review?.may_decide) ?? [];

export function Requests() {
  const { query, set } = useAddress();
  const { zone } = useAccount();
  const me = useMe();
  const standard = me.can("request:approve") ? "open" : "all";
  const view = query.view ?? standard;
  const { data, error } = useRequests();
  const rows = data?.filter((r) => view === "all" || r.state === "pending" || r.id === query.request);
  const open = data?.find((r) => r.id === query.request);
  return (
    <div className="page fill">
      <Head title="Approvals">
        <Tasks only={["approvals"]} />
        <SegmentedControl size="xs" aria-label="View" value={view} onChange={(v) => set({ view: v === standard ? undefined : v, request: undefined })} data={[{ value: "open", label: "Pending" }, { value: "all", label: "All" }]} />
      </Head>
      <div className={open ? "split open" : "split"}>
        <Grid label="Approvals" rows={rows} error={error} columns={columnsOf(zone)} id={(r) => r.id!} selected={(r) => r === open} onSelect={(r) => set({ request: r?.id }, { replace: !!query.request })}
          phone={{ second: (r) => [moment(r.created_at!, zone), reasonOf(r)].filter(Boolean).join(" · ") }}
          empty={<div className="empty"><IconMoodCheck size={30} stroke={1.4} /><b>{view === "all" ? "No requests yet" : "No pending requests"}</b><span>{place.root ? "Users send requests with the “Ask for more” button next to their budget." : <>Members ask for more from <To page="home">Home</To> or from a refusal.</>} An approval takes effect at once.</span></div>} />
        {open && <RequestPanel key={open.id} of={open} close={() => set({ request: undefined })} />}
      </div>
    </div>
  );
}

function Requester({ of: r }: { of: Request }) {
  if (place.root && !r.by_name) return <Holder of={r} />; // its id is that of the vendor's token
  return <>{r.by_name || <Name id={r.by?.id} />}</>;
}

const Holder = ({ of: r }: { of: Request }) => <>{r.budget_name || <Name id={r.entity} />}</>;

function Asked({ of: r }: { of: Request }) {
  const asked = show(r.capability!, r.amount ?? 0);
  if (!r.granted || r.granted.amount === r.amount) return asked;
  return <>{show(r.capability!, r.granted.amount)} <small>of {asked}</small></>;
}

const reasonOf = (r: Request) => r.reason || (r.call?.model ? `A call to ${r.call.model}` : r.by_call ? "A refused call" : "");

const columnsOf = (zone: string): Column<Request>[] => [
  { name: "Time", width: "8.6rem", wide: true, cell: (r) => <time dateTime={r.created_at}>{moment(r.created_at!, zone)}</time> },
  { name: "Requested by", width: "minmax(5rem, 1fr)", cell: (r) => <b className="who"><Requester of={r} /></b> },
  { name: "Budget of", width: "minmax(5rem, 1fr)", mid: true, cell: (r) => <Holder of={r} /> },
  { name: "Amount", width: "minmax(6rem, 8.5rem)", right: true, cell: (r) => <Asked of={r} /> },
  { name: "Reason", width: "minmax(7rem, 2fr)", wide: true, cell: (r) => <span className="dim">{reasonOf(r)}</span> },
  { name: "Status", width: "6.4rem", cell: (r) => <State of={r} /> },
];

function RequestPanel({ of: r, close }: { of: Request; close: () => void }) {
  const { id: account, zone } = useAccount();
  const capability = r.capability!, review = r.review;
  const asked = BigInt(r.amount ?? 0), most = review?.approval_limit ? BigInt(review.approval_limit) : undefined;
  const [text, setText] = useState(typed(capability, most !== undefined && most < asked ? most : asked));
  const [why, setWhy] = useState("");
  const amount = parseAmount(capability, text);
  const params = { path: { account, id: r.id! } };
  const chain = useChain(r.entity);
  const budget = chain.data?.items.at(-1)?.budgets.find((b) => b.assignment === r.assignment);
  // The chain has no budgets of members and subjects.
  const reads = useMay("assignment:read", r.entity);
  const ofSubject = useAsk(["assignment", r.assignment], (a) => get("/v1/accounts/{account}/assignments/{id}", { account: a, id: r.assignment! }),
    { enabled: reads && r.state === "pending" && !!chain.data && !budget, refetchInterval: false, placeholderData: undefined }).data;
  const pool = usePoolOf(budget);
  const named = budget ?? ofSubject;
  const approve = useChange(() => take(api.POST("/v1/accounts/{account}/requests/{id}/approve", { params, body: { amount: amount as unknown as number, until: r.until } })));
  const deny = useChange(() => take(api.POST("/v1/accounts/{account}/requests/{id}/deny", { params, body: { reason: why } })));
  const withdraw = useChange(() => take(api.POST("/v1/accounts/{account}/requests/{id}/withdraw", { params })));
  const raise = useChange(async () => {
    await post("/v1/accounts/{account}/assignments/{id}/raises", { account, id: r.assignment! }, { amount: r.amount!, until: r.until, reason: r.reason });
    await take(api.POST("/v1/accounts/{account}/requests/{id}/withdraw", { params }));
  });
  const tooMuch = most !== undefined && !!amount && amount > most;
  const after = BigInt(review?.remaining ?? 0) + (amount ?? 0n) - BigInt(review?.overage ?? 0);
  return (
    <Beside title={<><Requester of={r} /> {review ? "asks" : "asked"} for {quantity(capability, r.amount ?? 0)} more</>} sub={fromNow(r.created_at!)} close={close}>
      <Group gap={8}><State of={r} />{r.decided_by && !place.root && <Text size="sm">by {r.decided_by_name || <Name id={r.decided_by} />}</Text>}</Group>
      {r.granted && <Text size="sm" fw={600}>{outcomeText(r, zone)}</Text>}
      {review && r.by_call && (
        <Text size="sm">{r.call ? <>A call{r.call.model && <> to <b>{r.call.model}</b></>} needs about <b>{quantity(capability, r.call.amount)}</b>, more than the budget has left. It waits for this decision.</> : "A call needs more than the budget has left, and is waiting for this request to be approved or denied."}</Text>
      )}
      {r.reason && <Text size="sm">“{r.reason}”</Text>}
      {r.answer && <Note>Response: {r.answer}</Note>}
      <dl className="parts">
        <div><dt>Budget of</dt><dd>{budget ? <To page="budgets" q={{ entity: r.entity }}><Holder of={r} /></To> : <Holder of={r} />}{named && <small>{budgetName(named)}</small>}</dd></div>
        {!!r.limit && <div><dt>Limit when requested</dt><dd>{show(capability, r.limit)}</dd></div>}
        <div><dt>Requested until</dt><dd>{r.until ? moment(r.until, zone) : "The budget resets"}</dd></div>
      </dl>
      <Failure error={chain.error} />
      {review?.may_decide && !place.root && <Bought request={r} />}
      {review?.remaining != null && amount !== undefined && (
        <Text size="sm" role="status">
          {Number(review.overage) > 0 ? `The budget is ${show(capability, review.overage)} over its limit.` : `${quantity(capability, review.remaining)} remaining.`} After approval: <b>{quantity(capability, after > 0n ? after : 0n)}</b> remaining.
        </Text>
      )}
      <Failure error={approve.error ?? deny.error ?? withdraw.error ?? raise.error} />
      {review?.may_decide && (
        <>
          {pool && <Available pool={pool} most={allocatable(pool)} asked={amount} />}
          <Group align="end" gap={8}>
            <Field size="xs" label="Amount" value={text} onChange={setText} unit={capability} error={!amount || tooMuch} flex={1} />
            <Button loading={approve.isPending} disabled={!amount || tooMuch || lacks(pool, amount)} onClick={() => approve.mutate(undefined)}>Approve</Button>
          </Group>
          {most !== undefined && (
            <Text size="xs" c="dimmed">
              As their lead, you can approve up to {quantity(capability, most)} extra
              {review.approval_until && `, which lasts until ${moment(review.approval_until, zone)}`}. An owner can
              approve more.
            </Text>
          )}
          <Group align="end" gap={8}>
            <Field size="xs" label="Reason for denying" value={why} onChange={setWhy} flex={1} />
            <Button variant="light" color="red" loading={deny.isPending} onClick={() => deny.mutate(undefined)}>Deny</Button>
          </Group>
          <Same cli={amount === BigInt(r.amount ?? 0) ? `request approve ${quote(account)} ${quote(r.id!)}` : undefined} call={{ method: "POST", path: `/v1/accounts/${account}/requests/${r.id}/approve`, body: { amount, until: r.until } }} />
        </>
      )}
      {review && !review.may_decide && <Text size="sm">{review.may_raise && !review.approvers.length ? "There is nobody to approve this request, but you can raise the limit yourself." : `Waiting for ${approversOf(r)} to decide.`}</Text>}
      {review?.may_withdraw && (
        <Group gap={8}>
          {review.may_raise && <Button loading={raise.isPending} onClick={() => raise.mutate(undefined)}>Add {quantity(capability, asked)}</Button>}
          <Button variant="default" loading={withdraw.isPending} onClick={() => withdraw.mutate(undefined)}>Withdraw</Button>
        </Group>
      )}
      {budget && <Curve budget={budget} />}
    </Beside>
  );
}
