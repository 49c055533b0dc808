// The nodes, what is in doubt, and what ends it.
import { Badge, Button, Group, Modal, Radio, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../address";
import { api, get, health as readHealth, take, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { fromNow } from "../api/time";
import { budgetName, count as counted, noun } from "../api/words";
import { Actions } from "../parts/Actions";
import { Amount } from "../parts/Amount";
import { redundancy } from "../parts/Banner";
import { Holder, placeOf } from "../parts/BudgetCells";
import { Card, Head } from "../parts/Card";
import { Check } from "../parts/controls";
import { Deletions } from "../parts/Deletions";
import { Failure, Loading, Note } from "../parts/Say";
import { quote, Same } from "../parts/Same";

type Member = Schemas["ClusterNode"];
const colours: Record<string, string> = { live: "teal", dead: "red", drained: "orange", removed: "gray" };
const why: Record<string, string> = {
  live: "", dead: "is not responding. The share of each budget that it had reserved cannot be spent until you restart it, or for 75 seconds if replace-after is set. If its disk is lost, start an empty node instead. With replace-after set, the new node replaces the lost one automatically; otherwise, remove the lost node first.",
  drained: "was shut down cleanly. You can restart it at any time.", removed: "has been removed from the cluster. The share of each budget that it had reserved can be spent again when the budget resets, or when the replace-after setting releases it.",
};

const statuses = { ok: "Healthy", degraded: "Degraded", unavailable: "Unavailable" };
const tones = { ok: undefined, degraded: "warm", unavailable: "full" };

/** The health is read with the nodes, so that it is never older than they are. */
const readCluster = async () => ({ ...(await get("/v1/cluster")), health: await readHealth() });

export function Cluster() {
  const { data, error } = useAsk(["cluster"], readCluster);
  const members = data?.members.filter((m) => m.status !== "removed" || Object.keys(m.in_doubt).length) ?? [];
  const count = (s: string) => members.filter((m) => m.status === s).length;
  const doubtful = members.filter((m) => Object.values(m.in_doubt).some((n) => Number(n) > 0));
  const health = data?.health;
  const { missing } = useAccount();
  return (
    <div className="page">
      <Head title="Cluster" note={data && <>{count("live")} of {counted(members.length, "node")} live, as {data.node} sees it · cluster version {data.cluster_version}</>} />
      <Loading card of={data} error={error} />
      {data && (
        <>
          <div className="tiles five">
            <section className="tile" aria-label="Health"><h2>Health</h2><strong className={health && tones[health.status]}>{health ? statuses[health.status] : "–"}</strong><span className="note">{health && (health.status === "unavailable" ? "Calls fail" : redundancy(health))}</span></section>
            <section className="tile" aria-label="Leader"><h2>Leader</h2><strong>{data.leader ?? "None"}</strong><span className="note">term {String(data.term)}</span></section>
            <section className="tile" aria-label="Log"><h2>Log</h2><strong>{Number(data.commit).toLocaleString("en")}</strong><span className="note">entries committed</span></section>
            <section className="tile" aria-label="In doubt"><h2>In doubt</h2><strong>{!data.leader ? "Unknown" : doubtful.length ? counted(doubtful.length, "node") : "Nothing"}</strong><span className="note">{!data.leader ? "The cluster has no leader" : doubtful.length ? "Their share of budgets cannot be spent" : "Every amount is accounted for"}</span></section>
            <History of={data.segments} />
          </div>
          <section className="card" aria-label="Nodes">
            <div className="table-scroll" tabIndex={0}>
              <table>
                <thead><tr><th scope="col">Node</th><th scope="col" className="text">Status</th><th scope="col" className="text">Address</th><th scope="col">Supports version</th><th scope="col">Applied</th><th scope="col">Last heard</th><th scope="col">In doubt</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
                <tbody>{members.map((m) => <Row key={m.id} of={m} commit={Number(data.commit)} led={!!data.leader} />)}</tbody>
              </table>
            </div>
            {doubtful.filter((m) => m.status === "live").map((m) => <Text key={m.id} size="sm" mt="sm"><b>{m.id}</b> has replaced an earlier node with the same name. The share of each budget that the earlier node had reserved cannot be spent until the budget resets, or the replace-after setting releases it.</Text>)}
            {members.filter((m) => why[m.status]).map((m) => <Text key={m.id} size="sm" mt="sm"><b>{m.id}</b> {why[m.status]}</Text>)}
          </section>
          {data.leader && <Deletions />}
          {data.leader && !missing && <Leases nodes={members.map((m) => m.id)} />}
        </>
      )}
    </div>
  );
}

function copiesInWords(s: Schemas["SegmentCopies"] | undefined) {
  if (!s) return { headline: "Unknown", note: "The ledger’s files have not been counted yet" };
  if (!s.total) return { headline: "No files yet", note: "Older ledger lines move into files, whose copies are checked" };
  if (!s.short) return { headline: "Complete", note: "Every ledger file has enough copies" };
  const lost = s.unavailable ? `; ${s.unavailable.toLocaleString("en")} without any copy` : "";
  return { headline: `${s.short.toLocaleString("en")} of ${s.total.toLocaleString("en")}`, note: `ledger files have too few copies${lost}` };
}

/** Whether the files of sealed ledger lines have enough verified copies. */
function History({ of: s }: { of: Schemas["SegmentCopies"] | undefined }) {
  const [total, short, unavailable] = [Number(s?.total), Number(s?.short), Number(s?.unavailable)];
  const checked = s?.checked_at ? `Oldest check ${fromNow(s.checked_at)}` : "Last full check unknown";
  const { headline, note } = copiesInWords(s);
  return (
    <section className="tile" aria-label="Ledger copies">
      <h2>Ledger copies</h2>
      <strong className={unavailable ? "full" : short ? "warm" : undefined}>{headline}</strong>
      <span className="note">{note}</span>
      {total > 0 && <span className="note">{checked}</span>}
    </section>
  );
}

const fullest = 100; // budgets whose leases are looked at

/** What each node may grant of this account's budgets without asking the leader. */
function Leases({ nodes }: { nodes: string[] }) {
  const { data, error } = useAsk(["leases"], (account) => get("/v1/accounts/{account}/tree", { account }, { sort_by: "utilization", order: "desc", limit: fullest }));
  const rows = data?.items.filter((b) => Object.values(b.leased).some(Boolean));
  return (
    <Card title="Leases" note={`the share of a budget that each node can spend without asking the leader, for this account’s ${data?.next ? `${fullest} most used ` : ""}budgets`}>
      <Failure error={error} />
      {rows?.length === 0 && <Note>No node holds a share of a budget yet. A node reserves its share, called a lease, the first time it checks a call against that budget.</Note>}
      {!!rows?.length && (
        <div className="table-scroll" tabIndex={0}><table>
          <thead><tr><th scope="col">Budget</th>{nodes.map((n) => <th key={n} scope="col">{n}</th>)}</tr></thead>
          <tbody>{rows.map((b) => (
            <tr key={b.assignment}>
              <th scope="row"><To plain page="budgets" q={placeOf(b)}><Holder of={b} /></To> <small>{budgetName(b)}</small></th>
              {nodes.map((n) => <td key={n}><Amount capability={b.capability} value={b.leased[n]} /></td>)}
            </tr>
          ))}</tbody>
        </table></div>
      )}
    </Card>
  );
}

const slowWriteMS = 100;

type Doing = "remove" | "forfeit" | "lead";

function Row({ of: m, commit, led }: { of: Member; commit: number; led: boolean }) {
  const me = useMe();
  const [doing, setDoing] = useState<Doing>();
  const behind = Math.max(0, commit - Number(m.applied));
  const doubt = Object.entries(m.in_doubt).filter(([, n]) => Number(n) > 0);
  const isSlow = m.status === "live" && Number(m.disk_write_ms) >= slowWriteMS;
  return (
    <tr>
      <th scope="row">{m.id}{m.leader && <Badge size="xs" variant="light" ml={8}>leader</Badge>}</th>
      <td className="text"><Badge size="sm" variant="light" color={m.removing ? "orange" : colours[m.status]}>{m.removing ? "leaving" : m.status}</Badge>{isSlow && <Badge size="sm" variant="light" color="orange" ml={6}>slow disk: {String(m.disk_write_ms)} ms</Badge>}</td>
      <td className="text dim">{m.address}</td>
      <td>{m.cluster_version ?? <span className="dim">unknown</span>}</td>
      <td>{Number(m.applied).toLocaleString("en")}{behind > 20 && <small> {behind} behind</small>}</td>
      <td>{m.last_heard ? (Date.now() - new Date(m.last_heard).getTime() < 5_000 ? "now" : fromNow(m.last_heard)) : "never"}</td>
      <td>{doubt.length ? doubt.map(([c, n]) => <div key={c}><Amount capability={c} value={n} /> <small>{c !== "usd" && noun(c)}</small></div>) : <span className="dim">{led || m.status === "live" ? "nothing" : "unknown"}</span>}</td>
      <td>
        {me.operates && led && <Actions of={m.id} items={[
          { may: m.status === "live" && !m.leader && m.voter, label: "Transfer leadership here", run: () => setDoing("lead") },
          { may: m.status !== "removed" && !m.removing, label: "Remove", run: () => setDoing("remove"), danger: true },
          { may: doubt.length, label: "Forfeit its leases", run: () => setDoing("forfeit"), danger: true },
        ]} />}
        {doing && <Act what={doing} of={m} close={() => setDoing(undefined)} />}
      </td>
    </tr>
  );
}

function Amounts({ of = {} }: { of?: Member["in_doubt"] }) {
  const all = Object.entries(of);
  if (!all.length) return <>Nothing</>;
  return all.map(([c, n], i) => <span key={c}>{i > 0 && ", "}<Amount capability={c} value={n} />{c !== "usd" && ` ${noun(c)}`}</span>);
}

function Act({ what, of: m, close }: { what: Doing; of: Member; close: () => void }) {
  const [charge, setCharge] = useState("false");
  const [acceptLoss, setAcceptLoss] = useState(false);
  const params = { path: { id: m.id } };
  const act = useChange(async () => {
    if (what === "remove") await take(api.POST("/v1/cluster/nodes/{id}/remove", { params: { ...params, query: acceptLoss ? { accept_loss: true } : {} } }));
    if (what === "forfeit") await take(api.POST("/v1/cluster/nodes/{id}/forfeit", { params, body: { charge: charge === "true" } }));
    if (what === "lead") await take(api.POST("/v1/cluster/transfer-leadership", { body: { to: m.id } }));
    return true;
  }, close);
  const losesHistory = Number((act.error as Partial<Problem> | null)?.numbers?.segments_lost) > 0;
  const says = {
    lead: ["Transfer leadership", `${m.id} becomes the leader. Calls are still checked meanwhile, but changes pause briefly.`],
    remove: ["Remove", m.status === "live" ? `${m.id} returns its unused share of each budget, waits for its calls in progress to finish, and stops.` : `${m.id} leaves the cluster. Bursar cannot tell how much of its share of each budget was used, so that share cannot be spent until the budget resets, or the replace-after setting releases it.`],
    forfeit: ["Forfeit", "This node still holds shares of some budgets, called leases, that other nodes cannot spend. Forfeit them only if the node's disk is lost and you cannot wait for the budgets to reset. Each amount below is a total across all budgets."],
  }[what] as [string, string];
  const cli = what === "remove" ? `cluster remove ${quote(m.id)}${acceptLoss ? " --accept-loss" : ""}` : what === "lead" ? `cluster transfer ${quote(m.id)}` : `cluster forfeit ${quote(m.id)}${charge === "true" ? " --charge" : " --free"}`;
  const call = what === "lead" ? { method: "POST", path: "/v1/cluster/transfer-leadership", body: { to: m.id } } : { method: "POST", path: `/v1/cluster/nodes/${m.id}/${what}${acceptLoss ? "?accept_loss=true" : ""}`, body: what === "forfeit" ? { charge: charge === "true" } : undefined };
  return (
    <Modal opened onClose={close} title={`${says[0]}: ${m.id}`}>
      <Stack gap="sm">
        <Text size="sm">{says[1]}</Text>
        {what === "forfeit" && (
          <Radio.Group value={charge} onChange={setCharge} label="Its leases">
            <Stack gap={6} mt={6}>
              <Radio value="false" label="Release them" description={<Amounts of={m.in_doubt} />} />
              <Radio value="true" label="Count them as used, without a ledger line" description={<><Amounts of={m.in_doubt_chargeable} />. Its share of prepaid credits, and of budgets without calls, is released instead.</>} />
            </Stack>
          </Radio.Group>
        )}
        <Failure error={act.error} />
        {(losesHistory || acceptLoss) && <Check color="red" checked={acceptLoss} onChange={setAcceptLoss} label="Its disk is gone: remove the node, and give up these ledger lines" />}
        <Group justify="end"><Button variant="default" onClick={close} data-autofocus>Cancel</Button><Button color={what === "lead" ? undefined : "red"} loading={act.isPending} onClick={() => act.mutate(undefined)}>{says[0]}</Button></Group>
        <Same cli={cli} call={call} />
      </Stack>
    </Modal>
  );
}
