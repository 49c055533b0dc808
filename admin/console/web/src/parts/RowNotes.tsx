// What a row of the tree says where its figures could mislead; see admin/internal/budgets/tree_notes.go.
import type { ReactNode } from "react";
import { To } from "../address";
import { useAccount, type Balance } from "../api/queries";
import { shortDate } from "../api/time";
import { place } from "../place";

type Noted = { type: string; parent?: string | null; moved_at?: string; capability?: string };
type Late = Pick<Balance, "counts_from" | "counting">;

function Moved({ of: e }: { of: Noted }) {
  const { zone } = useAccount();
  const grouping = place.root
    ? { by: `entity:${e.type}`, capability: e.capability }
    : { by: e.type, metric: e.capability };
  const ofParent = { entity: e.parent ?? undefined, ...grouping };
  return (
    <p>
      Moved here on {shortDate(e.moved_at!, zone)}, so this figure may include usage from before the move.{" "}
      <span role="presentation" onClick={(event) => event.stopPropagation()}>
        <To page={place.root ? "usage" : "explore"} q={ofParent} underline="always">
          Usage
        </To>
      </span>{" "}
      shows what was charged here.
    </p>
  );
}

function LateStart({ of: b }: { of: Late }) {
  const { zone } = useAccount();
  return <p>The limit counts only usage since {shortDate(b.counts_from!, zone)}.</p>;
}

/** The notes of an entity's row, which shows one of its budgets. */
export function notesOf(entity: Noted, budget: Late | undefined): ReactNode[] {
  return [
    entity.moved_at && <Moved key="moved" of={entity} />,
    budget?.counts_from && <LateStart key="late" of={budget} />,
    budget?.counting && <p key="counting">Bursar is still adding up usage from earlier in this period.</p>,
  ].filter(Boolean);
}
