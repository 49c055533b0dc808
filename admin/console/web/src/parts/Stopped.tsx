// Whatever stops calls is said at the top of a page, with the way back.
import { Button } from "@mantine/core";
import type { ReactNode } from "react";
import type { Schemas } from "../api/client";
import { send } from "../api/edit";
import { useChain, useMay, useMe } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { dayAndTime } from "../api/time";
import { place } from "../place";
import { Failure } from "./Say";

/** `post` is the path below the account that undoes it. Whoever may not do that reads `otherwise`. */
type WayBack = { may: boolean; label: string; post: string; otherwise: string };

export function Stopped({ back, children }: { back?: WayBack; children: ReactNode }) {
  const undo = useChange((path: string, account) => send({ method: "POST", path: `/v1/accounts/${account}/${path}` }));
  return (
    <div className="stopped" role="status" aria-label="Stopped">
      <span>
        {children} {back && !back.may && back.otherwise}
      </span>
      {back?.may && (
        <Button variant="default" loading={undo.isPending} onClick={() => undo.mutate(back.post)}>
          {back.label}
        </Button>
      )}
      <Failure error={undo.error} />
    </div>
  );
}

/** An embedded view does not learn what its vendor has done above it. */
const askVendor = "Contact support to have calls allowed again.";

export function Frozen() {
  const { name, frozen } = useAccount({ isLive: true });
  const may = useMe().holds("account:write");
  if (!frozen) return null;
  if (place.root) return <Stopped>All calls are refused for now. {askVendor}</Stopped>;
  return (
    <Stopped back={{ may, label: "Unfreeze", post: "unfreeze", otherwise: "An owner can unfreeze it." }}>
      <b>{name} is frozen,</b> so all calls are refused.
    </Stopped>
  );
}

export type Stop = Schemas["Stop"];

export const isUsedUp = (stop?: Stop) => stop?.code === "budget_exhausted";

/** A customer in an embedded view knows of no gateway. */
export function whatIsRefused(stop: Stop): string {
  if (stop.code === "ip_blocked") return "Such calls are refused";
  if (stop.unallocated) return "Unless an amount is set aside, calls are refused";
  if (!stop.gateway_only) return stop.short ? "Such calls are refused" : "Calls are refused";
  return place.root ? "Some calls are refused" : "Calls through the gateway are refused";
}

/** What the server says of an entity, a key or a person. The head of every page says that the account is frozen. */
export function StopNotice({ of: stop }: { of?: Stop }) {
  const { zone } = useAccount();
  const archived = stop?.code === "entity_archived" ? stop.entity : undefined;
  const may = useMay("entity:write", archived) && !!archived;
  if (!stop || stop.code === "account_frozen") return null;
  const restore = {
    may,
    label: "Restore",
    post: `entities/${encodeURIComponent(archived ?? "")}/unarchive`,
    otherwise: archived === place.root ? askVendor : "A higher-level admin can restore it.",
  };
  return (
    <Stopped back={archived ? restore : undefined}>
      <b>{stop.reason}</b> {whatIsRefused(stop)}
      {stop.until && ` until ${dayAndTime(stop.until, zone)}`}.
    </Stopped>
  );
}

/** For a page that says by itself what an entity can spend: the stops that its own budgets do not explain. */
export function StopBesideBudgets({ entity }: { entity?: string }) {
  const stop = useChain(entity).data?.items.at(-1)?.stop;
  const isUnexplained = stop?.code === "entity_archived" || !!stop?.gateway_only;
  return isUnexplained && <StopNotice of={stop} />;
}
