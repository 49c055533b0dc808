// A list whose rows can be walked by keyboard and opened. Only rows in view are in the page.
import { useElementSize } from "@mantine/hooks";
import { defaultRangeExtractor, useVirtualizer } from "@tanstack/react-virtual";
import { useEffect, useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import type { Problem } from "../api/client";
import { Precision } from "./Amount";
import { heightOfNotes, NoteCell } from "./NoteCell";
import { Failure, Waiting } from "./Say";
import "./grid.css";

export type Column<T> = {
  name: string; width: string; right?: boolean;
  head?: ReactNode; // in place of its name
  wide?: boolean; // only where there is room for it
  mid?: boolean; // not on a phone
  sort?: string; // what its heading sorts by
  wraps?: boolean; // on a phone, where it has the room of phone.height
  places?: number; // of its dollars; cents unless given
  cell?: (row: T) => ReactNode;
  cells?: (row: T) => ReactNode; // this cell and those of the columns after it that have neither
};
type Props<T> = {
  label: string; columns: Column<T>[]; rows: T[] | undefined; id: (row: T) => string; error?: Problem | null; empty: ReactNode;
  selected?: (row: T) => boolean; onSelect?: (row: T | undefined) => void; more?: () => void; height?: number;
  sorted?: { by: string; ascending: boolean; choose: (by: string) => void };
  footer?: ReactNode[]; // a last row that stays in view, with a cell for each column
  phone?: { second: (row: T) => ReactNode; height?: number }; // a second line, for what a phone has no column for
  notes?: (row: T) => ReactNode[]; // below its cells
};

const phoneWidth = 520; // as in app.css

const none: unknown[] = [];

export function Grid<T>({ label, columns, rows: given, id, error, empty, selected, onSelect, more, height: plainHeight = 38, sorted, footer, phone, notes }: Props<T>) {
  const { ref: frame, width } = useElementSize<HTMLDivElement>();
  const stacked = width > 0 && width <= phoneWidth ? phone : undefined;
  const height = stacked ? (stacked.height ?? 56) : plainHeight;
  const rows = given ?? none as T[];
  const box = useRef<HTMLDivElement>(null);
  const [current, setCurrent] = useState(0);
  const list = useVirtualizer({
    count: rows.length, getScrollElement: () => box.current, estimateSize: (i) => height + heightOfNotes((rows[i] && notes?.(rows[i]).length) || 0, width), overscan: 10, getItemKey: (i) => (rows[i] ? id(rows[i]) : i),
    rangeExtractor: (range) => [...new Set([...defaultRangeExtractor(range), Math.min(current, rows.length - 1)])].filter((i) => i >= 0).sort((a, b) => a - b),
  });
  useLayoutEffect(() => list.measure(), [list, height]);
  const items = list.getVirtualItems();
  const last = items.at(-1)?.index ?? 0;
  useEffect(() => { if (more && rows.length && last >= rows.length - 20) more(); }, [more, last, rows.length]);

  // New rows come in above what is being read: it stays where it is, and so does the focus.
  const before = useRef<{ first?: string }>({});
  const top = rows[0] && id(rows[0]);
  useLayoutEffect(() => {
    const was = before.current.first;
    if (was !== undefined && was !== top) {
      const shift = rows.findIndex((r) => id(r) === was);
      if (shift > 0) {
        if (box.current!.scrollTop > 0 || rows.some((r) => selected?.(r))) box.current!.scrollTop += shift * height;
        setCurrent((c) => (c > 0 || box.current!.contains(document.activeElement) ? c + shift : c));
      }
    }
    before.current.first = top;
    // eslint-disable-next-line react-hooks/exhaustive-deps
  }, [top]);

  const anyOpen = rows.some((r) => selected?.(r));
  const move = (to: number) => {
    const row = rows[to];
    if (!row) return;
    setCurrent(to);
    list.scrollToIndex(to);
    if (anyOpen) onSelect?.(row); // what is open follows
    const focus = (tries: number) => requestAnimationFrame(() => {
      const found = box.current?.querySelector<HTMLElement>(`[data-index="${to}"]`);
      if (found) found.focus();
      else if (tries) focus(tries - 1);
    });
    focus(5);
  };
  const keys = (e: KeyboardEvent, i: number) => {
    if (e.ctrlKey || e.metaKey || e.altKey || e.target !== e.currentTarget) return;
    const to = { ArrowDown: i + 1, j: i + 1, ArrowUp: i - 1, k: i - 1, Home: 0, End: rows.length - 1, PageDown: Math.min(rows.length - 1, i + 12), PageUp: Math.max(0, i - 12) }[e.key];
    if (to !== undefined) move(to);
    else if ((e.key === "Enter" || e.key === " ") && onSelect) onSelect(rows[i]);
    else return;
    e.preventDefault();
  };
  // J and K work from wherever the page is looked at, unless something else has the focus.
  useEffect(() => {
    const start = (e: globalThis.KeyboardEvent) => {
      if ((e.key === "j" || e.key === "k") && !e.ctrlKey && !e.metaKey && (document.activeElement === document.body || document.activeElement?.id === "main")) {
        box.current?.querySelector<HTMLElement>('[role="row"][tabindex="0"]')?.focus();
        e.preventDefault();
      }
    };
    addEventListener("keydown", start);
    return () => removeEventListener("keydown", start);
  }, []);

  const widths = (shown: Column<T>[]) => shown.map((c) => c.width).join(" ");
  const narrow = columns.filter((c) => !c.wide);
  const template = { "--columns": widths(columns), "--narrow": widths(narrow), "--tiny": widths(narrow.filter((c) => !c.mid)) } as React.CSSProperties;
  const look = (c: Column<T>) => [c.right && "right", c.wide && "wide-only", c.mid && "mid-only", c.wraps && "wraps"].filter(Boolean).join(" ");
  const order = (c: Column<T>) => (c.sort && c.sort === sorted?.by ? (sorted.ascending ? "ascending" : "descending") : undefined);
  return (
    <div ref={frame} className="grid" role="grid" aria-label={label} aria-rowcount={rows.length + (footer ? 2 : 1)} style={template}>
      <div role="row" className="row head-row">
        {columns.map((c) => (
          <span key={c.name} role="columnheader" className={look(c)} aria-sort={order(c)}>
            {c.sort && sorted ? <button type="button" className="sorts" onClick={() => sorted.choose(c.sort!)}>{c.name}{order(c) && <span aria-hidden> {sorted.ascending ? "↑" : "↓"}</span>}</button> : (c.head ?? c.name)}
          </span>
        ))}
      </div>
      {error && <WholeRow><Failure error={error} /></WholeRow>}
      <div ref={box} role="rowgroup" className="rows">
        {!error && !given && <WholeRow><Waiting /></WholeRow>}
        {given?.length === 0 && !error && <WholeRow className="nothing">{empty}</WholeRow>}
        <div role="presentation" style={{ height: list.getTotalSize(), position: "relative" }}>
          {items.map(({ index, start, size }) => {
            const row = rows[index]!;
            return (
              <div key={id(row)} role="row" className={stacked ? "row placed stacked" : "row placed"} data-index={index} data-id={id(row)} style={{ transform: `translateY(${start}px)`, height: size }}
                tabIndex={index === Math.min(current, rows.length - 1) ? 0 : -1} aria-selected={selected?.(row) ?? false} aria-rowindex={index + 2}
                onFocus={() => setCurrent(index)} onClick={() => onSelect?.(row)} onKeyDown={(e) => keys(e, index)}>
                {columns.map((c) =>
                  c.cells ? (
                    <Cells key={c.name} of={c}>
                      {c.cells(row)}
                    </Cells>
                  ) : c.cell ? (
                    <span key={c.name} role="gridcell" className={look(c)}>
                      <Cells of={c}>{c.cell(row)}</Cells>
                    </span>
                  ) : null,
                )}
                {stacked && <span role="gridcell" className={stacked.height && !columns.some((c) => c.wraps) ? "second-line wraps" : "second-line"}>{stacked.second(row)}</span>}
                {notes && <NoteCell notes={notes(row)} />}
              </div>
            );
          })}
        </div>
      </div>
      {footer && (
        <div role="row" className="row foot-row" aria-rowindex={rows.length + 2}>
          {columns.map((c, i) => (
            <span key={c.name} role="gridcell" className={look(c)}>
              <Cells of={c}>{footer[i]}</Cells>
            </span>
          ))}
        </div>
      )}
    </div>
  );
}

/** A grid may hold nothing but rows of cells, also while it is loading or has failed. */
export const WholeRow = ({ className, children }: { className?: string; children: ReactNode }) => (
  <div role="row"><div role="gridcell" className={className}>{children}</div></div>
);

const Cells = ({ of, children }: { of: { places?: number }; children: ReactNode }) => (
  <Precision value={of.places ?? 2}>{children}</Precision>
);
