import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { mostDrawn } from "../api/lists";

/** One page of a list, and the count and buttons that go with it. A list that fits on one page has no pager. */
export function usePaged<T>(label: string, all: T[] = []) {
  const [chosen, choose] = useState(0);
  const last = Math.max(0, Math.ceil(all.length / mostDrawn) - 1);
  const page = Math.min(chosen, last); // the list may have shrunk
  const start = page * mostDrawn;
  const rows = all.slice(start, start + mostDrawn);
  const [from, to, total] = [start + 1, start + rows.length, all.length].map((n) => n.toLocaleString("en"));
  const pager = last > 0 && (
    <Pager
      label={label}
      says={`${from}–${to} of ${total} ${label}`}
      previous={page > 0 && (() => choose(page - 1))}
      next={page < last && (() => choose(page + 1))}
    />
  );
  return { rows, pager };
}

export const rowsPerPage = 20;

/** For a list that the node pages. `after` is the cursor to ask with, and `pager` takes the next one of the response. */
export function useCursor(label: string) {
  const [cursors, setCursors] = useState<string[]>([]);
  function pager(next?: string | null) {
    if (!next && !cursors.length) return null;
    const back = cursors.length > 0 && (() => setCursors(cursors.slice(0, -1)));
    return (
      <Pager
        label={label}
        says={`Page ${cursors.length + 1}`}
        previous={back}
        next={!!next && (() => setCursors([...cursors, next]))}
      />
    );
  }
  return { after: cursors.at(-1), pager, restart: () => setCursors([]) };
}

type Step = false | (() => void);

function Pager({ label, says, previous, next }: { label: string; says: string; previous: Step; next: Step }) {
  return (
    <Group role="group" aria-label={`Pages of ${label}`} gap={8} my={6}>
      <span className="note" aria-live="polite">
        {says}
      </span>
      <Button size="compact-xs" variant="default" ml="auto" disabled={!previous} onClick={previous || undefined}>
        Previous
      </Button>
      <Button size="compact-xs" variant="default" disabled={!next} onClick={next || undefined}>
        Next
      </Button>
    </Group>
  );
}
