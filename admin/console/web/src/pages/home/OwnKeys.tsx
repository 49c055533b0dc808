import { To } from "../../address";
import type { Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { date, fromNow } from "../../api/time";
import { count } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { usePaged } from "../../parts/usePaged";
import { Status, statusOf } from "../keys/KeyPanel";

function Expiry({ of: k }: { of: Schemas["Key"] }) {
  const { zone } = useAccount();
  const hasEnded = k.status === "expired" || k.status === "revoked";
  if (!k.expires_at || hasEnded) return null;
  return <> · expires {date(k.expires_at, zone)}</>;
}

function CanSpend({ of: k, remaining }: { of: Schemas["Key"]; remaining?: number }) {
  if (k.stop && !k.stop.gateway_only) return <span className="full" title={k.stop.reason}>Nothing</span>;
  return remaining === undefined ? <span className="dim">–</span> : <Amount capability="usd" value={remaining} />;
}

export function OwnKeys({ label, all }: { label: string; all: Schemas["HomeKey"][] }) {
  const { member } = useMe();
  const { rows, pager } = usePaged("keys", all);
  return (
    <div className="table-scroll" tabIndex={0}><table aria-label={label}>
      <thead><tr><th scope="col">Name</th><th scope="col" className="text roomy">Last used</th><th scope="col">Can spend</th><th scope="col">Today</th><th scope="col">This month</th></tr></thead>
      <tbody>{rows.map(({ key: k, place, spend, children, remaining }) => (
        <tr key={k.id}>
          <th scope="row">
            <To page="keys" q={{ key: k.id }}>
              {k.name}
            </To>{" "}
            {statusOf(k) !== "active" && <Status of={statusOf(k)} />}{" "}
            <small>
              {place.name || place.id}
              {k.owner_without_role && (k.member === member ? " · you no longer have a role in this key’s team" : " · they no longer have a role in this key’s team")}
              {children > 0 && ` · ${count(children, "child key")}`}
              <Expiry of={k} />
            </small>
          </th>
          <td className="text dim roomy">{k.last_used_at ? fromNow(k.last_used_at) : "Never"}</td>
          <td><CanSpend of={k} remaining={remaining} /></td>
          <td><Amount capability="usd" value={spend.today.usd ?? 0} /></td>
          <td><Amount capability="usd" value={spend.month.usd ?? 0} /></td>
        </tr>
      ))}</tbody>
    </table>{pager}</div>
  );
}
