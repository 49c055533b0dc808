// Deleted accounts, and the nodes whose disks may still have erased or purged data.
import { Badge, Text } from "@mantine/core";
import { api, get, take, type Schemas } from "../api/client";
import { useAsk } from "../api/queries";
import { fromNow } from "../api/time";
import { Card } from "./Card";
import { Failure, Note } from "./Say";

const stages: Record<Schemas["Deletion"]["status"], { order: number; colour: string }> = {
  scheduled: { order: 0, colour: "orange" }, purging: { order: 1, colour: "blue" }, scrubbing: { order: 2, colour: "blue" }, purged: { order: 3, colour: "gray" },
};
const shown = 20;

export function Deletions() {
  const deletions = useAsk(["deletions"], () => take(api.GET("/v1/deletions", { params: { query: { limit: 1000 } } })));
  const scrub = useAsk(["scrub"], () => get("/v1/cluster/scrub")).data;
  const all = [...(deletions.data?.items ?? [])].sort((a, b) => stages[a.status].order - stages[b.status].order || b.deleted_at.localeCompare(a.deleted_at));
  if (!all.length && !scrub?.requested_at) return null;
  const pending = scrub?.nodes?.filter((n) => n.pending).map((n) => n.id) ?? [];
  return (
    <Card title="Deleted data" note="erasures and deleted accounts">
      <Failure error={deletions.error} />
      {scrub?.requested_at && (
        <Text size="sm" mb={all.length ? "sm" : 0}>
          The latest erasure or purge was {fromNow(scrub.requested_at)}. {pending.length ? <>Its data may still be on <b>{pending.join(", ")}</b>. A node that is down removes it when it returns.</> : "Every node has removed its data from disk."}
        </Text>
      )}
      {all.length > 0 && (
        <div className="table-scroll" tabIndex={0}><table>
          <thead><tr><th scope="col">Account</th><th scope="col" className="text">Status</th><th scope="col">Deleted</th><th scope="col">Purge</th><th scope="col" className="text">Waiting for</th></tr></thead>
          <tbody>{all.slice(0, shown).map((d) => (
            <tr key={d.account}>
              <th scope="row">{d.account}</th>
              <td className="text"><Badge size="sm" variant="light" color={stages[d.status].colour}>{d.status}</Badge></td>
              <td>{fromNow(d.deleted_at)}</td>
              <td>{fromNow(d.purged_at ?? d.purge_at)}</td>
              <td className="text">{[...(d.pending_nodes ?? []), ...(d.pending_archive ? ["the archive"] : [])].join(", ") || <span className="dim">nothing</span>}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {all.length > shown && <Note mt="sm">To see all deletions, run <code>bursar account deletions</code>.</Note>}
    </Card>
  );
}
