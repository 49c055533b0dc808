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
    <Group role="group" aria-label={`Pages of ${label}`} gap={8} my={6}>
      <span className="note" aria-live="polite">
        {from}–{to} of {total} {label}
      </span>
      <Button size="compact-xs" variant="default" ml="auto" disabled={page === 0} onClick={() => choose(page - 1)}>
        Previous
      </Button>
      <Button size="compact-xs" variant="default" disabled={page === last} onClick={() => choose(page + 1)}>
        Next
      </Button>
    </Group>
  );
  return { rows, pager };
}
