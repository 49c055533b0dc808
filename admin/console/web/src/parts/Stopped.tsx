// Whatever stops calls is said at the top of a page, with the way back.
import { Button } from "@mantine/core";
import type { ReactNode } from "react";
import { send } from "../api/edit";
import { useHome } from "../api/home";
import { useChain, useMay, useMe } from "../api/me";
import { useNames } from "../api/names";
import { useAccount, useChange } from "../api/queries";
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
const askVendor = "Contact support to have them allowed again.";

export function Frozen() {
  const { name, frozen } = useAccount();
  const may = useMe().holds("account:write");
  if (!frozen) return null;
  if (place.root) return <Stopped>All calls are refused for now. {askVendor}</Stopped>;
  return (
    <Stopped back={{ may, label: "Unfreeze", post: "unfreeze", otherwise: "An owner can unfreeze it." }}>
      <b>{name} is frozen,</b> so all calls are refused.
    </Stopped>
  );
}

/** The highest archived entity at or above one, which has to be restored first. In a view, none is above its top. */
export function useArchived(entity: string | undefined): string | undefined {
  const me = useMe();
  const chain = useChain(entity).data?.items;
  // A member reads no chain. But Home lists every place where they may make keys, unless it is archived.
  const isOwnPlace = !me.can("entity:read") && me.places("key:own").includes(entity ?? "");
  const places = useHome(isOwnPlace).data?.places;
  if (isOwnPlace) return places?.every((p) => p.id !== entity) ? entity : undefined;
  const top = chain?.findIndex((k) => k.id === place.root) ?? 0;
  return chain?.slice(Math.max(0, top)).find((k) => k.archived)?.id;
}

export function Archived({ entity }: { entity?: string }) {
  const archived = useArchived(entity);
  const may = useMay("entity:write", archived);
  const { name } = useNames(archived ? [archived, entity] : []);
  if (!archived) return null;
  const otherwise = archived === place.root ? askVendor : "An admin above it can restore it.";
  return (
    <Stopped back={{ may, label: "Restore", post: `entities/${encodeURIComponent(archived)}/unarchive`, otherwise }}>
      <b>{name(archived)} is archived,</b> so all calls that are charged to it are refused
      {archived !== entity && `, also those of ${name(entity)}`}.
    </Stopped>
  );
}
