// On every page: a node is down, the cluster has lost its quorum, or the demo is still loading.
import { IconAlertTriangle, IconInfoCircle } from "@tabler/icons-react";
import { useQuery, useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef } from "react";
import { To, useAddress } from "../address";
import { health, type Problem, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { live } from "../api/queries";
import { count } from "../api/words";
import { resetColours } from "../charts/colours";

type Health = Schemas["Health"];

export const useHealth = () =>
  useQuery<Health, Problem>({
    queryKey: ["health"],
    queryFn: health,
    refetchInterval: (q) => (q.state.data?.notice ? 1_000 : live),
    retry: 1,
  });

/** How many more nodes may fail. */
export function redundancy(h: Health): string {
  const spare = h.live - (Math.floor(h.nodes / 2) + 1);
  return spare > 0 ? `${count(spare, "more node")} can fail` : "No redundancy";
}

/** What is wrong, and what follows from it. */
export function trouble(h: Health): [string, string] | undefined {
  if (h.status === "ok") return undefined;
  if (h.status === "degraded") return [`Degraded: ${count(h.nodes - h.live, "node")} down`, `${redundancy(h)}. Calls are still served.`];
  if (h.leader) return ["This node is not ready", "Calls sent to it fail. Figures may be out of date."];
  if (h.live * 2 > h.nodes) return ["No leader", "Calls may fail and nothing can be changed until the nodes have elected a leader. Figures may be out of date."];
  return [`Quorum lost: ${h.nodes - h.live} of ${h.nodes} nodes down`, "Calls fail and nothing can be changed until a majority of nodes is back. Figures may be out of date."];
}

export function Banner() {
  const { data, error } = useHealth();
  const { page, account } = useAddress();
  const me = useMe();
  const queries = useQueryClient();
  // Reads go another way with and without a leader, so those that failed are made again. With each notice, the demo has more to show.
  const status = error ? "silent" : data?.status;
  const state = status && `${status} ${data?.notice}`;
  const before = useRef(state);
  useEffect(() => {
    if (before.current && before.current !== state) void queries.invalidateQueries({ predicate: (q) => q.queryKey[0] !== "health" });
    before.current = state;
  }, [state, queries]);
  // The first colours are for the main models of the loaded demo, not for those whose calls came first.
  useEffect(() => {
    if (!data?.notice) return;
    resetColours(true);
    return () => resetColours(false);
  }, [data?.notice]);
  const said = error?.code === "unreachable" ? ["This node is not responding", "Figures may be out of date. Open the console on another node, or wait until this node is back."] : data && trouble(data);
  if (!said)
    return (
      data?.notice && (
        <div className="banner notice" role="status" aria-label="Notice">
          <IconInfoCircle size={17} aria-hidden />
          {data.notice}
        </div>
      )
    );
  return (
    <div className={status === "degraded" ? "banner" : "banner down"} role="status" aria-label="Cluster status">
      <IconAlertTriangle size={17} aria-hidden />
      <span><b>{said[0]}.</b> {said[1]} {me.sees("cluster") && account && page !== "cluster" && <To page="cluster">View nodes</To>}</span>
    </div>
  );
}
