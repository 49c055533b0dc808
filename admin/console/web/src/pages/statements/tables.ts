// A statement's two tables, for the screen and for a spreadsheet. A file has no row of totals, so its columns add up.
import { typed, type Amount } from "../../api/amount";
import type { Schemas } from "../../api/client";
import type { Cell } from "../../api/csv";
import { kindName } from "../../api/lines";
import { isoDay, monthName } from "../../api/time";
import { withVendors } from "../../api/top";
import { groupName } from "../../parts/StatementGroups";

type Statement = Schemas["Statement"];

/** A row with only an amount is rounding or tax. */
export type Subtotal = { name: string; amount: Amount; cost?: Amount; markup?: Amount };
export type SubtotalColumn = { name: string; field: "cost" | "markup" | "amount" };

/** The markup is the rest of the amount, so that a row adds up as it is shown. */
function split({ invoice }: Statement, { cost, markup, amount }: Required<Omit<Subtotal, "name">>) {
  if (invoice.exchange_rate) return { cost, markup, amount };
  if (!markup) return { cost: amount, markup, amount };
  return { cost, markup: BigInt(amount) - inCents(invoice, cost), amount };
}

function inCents({ decimals }: Schemas["Invoice"], amount: Amount): bigint {
  const cent = 10n ** BigInt(Math.max(0, decimals - 2));
  const exact = BigInt(amount);
  return ((exact + (exact % cent)) / cent) * cent;
}

/** The table of groups. It has a markup and an amount due only where the account bills more than its cost. */
export function subtotalsOf(s: Statement) {
  const { payable, exchange_rate, currency, total } = s.invoice;
  if (!payable || !s.subtotals?.length) return undefined;
  const hasMarkup = s.subtotals.some((t) => Number(t.markup) !== 0);
  const differsFromCost = hasMarkup || !!exchange_rate;
  const columns: SubtotalColumn[] = [];
  if (differsFromCost) columns.push({ name: "Cost", field: "cost" });
  if (hasMarkup) columns.push({ name: "Markup", field: "markup" });
  const isInDollars = !exchange_rate && s.invoice.capability === "usd";
  columns.push({ name: isInDollars ? "USD" : currency, field: "amount" });

  const rows = s.subtotals.map((t): Subtotal => ({ name: t.name || t.group || "Unassigned", ...split(s, t) }));
  if (Number(payable.rounding) !== 0) rows.push({ name: "Rounding", amount: payable.rounding });

  const rule = payable.tax_rule;
  const tax: Subtotal[] = rule ? [{ name: `${rule.name || "Tax"} ${rule.percent}%`, amount: payable.tax }] : [];
  const net = { name: "Net", ...split(s, { cost: total, markup: payable.markup, amount: payable.net }) };
  const due = { name: s.entity ? "Total of this part" : "Amount due", amount: payable.due };
  const foot: Subtotal[] = differsFromCost || rule ? [net, ...tax, due] : [{ ...due, name: "Total" }];
  return { heading: `By ${groupName(s.layout.group_by) || s.layout.entity_type || "name"}`, columns, rows, tax, foot };
}

function rateOf({ charge }: { charge?: Schemas["RowCharge"] }): string {
  if (!charge || charge.percent === "0") return "";
  return ` (${charge.percent.startsWith("-") ? "" : "+"}${charge.percent}%)`;
}

/** The table of models: by group, and the dearest first. */
export function detailsOf(s: Statement) {
  const costOf = (r: Statement["usage"][number]) => Number(r.usage[s.invoice.capability] ?? 0);
  const within = (r: { group?: string | null }) => (s.layout.group_by ? `${r.group ?? "Unassigned"} · ` : "");
  const sorted = s.usage.toSorted((a, b) => (a.group ?? "").localeCompare(b.group ?? "") || costOf(b) - costOf(a));
  const usage = sorted.map((r) => ({
    ...r,
    who: within(r) + (r.name || r.entity || "Unattributed"),
    what: withVendors(r.model, r, s.layout.merge_models ? "all" : "no model") + rateOf(r),
  }));
  function describe(a: Statement["adjustments"][number]): string {
    const month = monthName(isoDay(a.period, s.timezone).slice(0, 7));
    const model = a.model ?? (s.layout.merge_models ? "all models" : "no model");
    return `${kindName(a.kind)}, ${month}: ${model}${rateOf(a)}${a.reason ? ` · ${a.reason}` : ""}`;
  }
  const adjustments = s.adjustments.map((a) => ({
    ...a,
    who: within(a) + (a.name || a.entity || "–"),
    what: describe(a),
  }));
  return { usage, adjustments };
}

const numberCell = (capability: string, amount: Amount = 0): Cell => ({
  number: typed(capability, amount).replace("−", "-"),
});

export function subtotalCells(s: Statement): Cell[][] {
  const table = subtotalsOf(s);
  if (!table) return detailCells(s); // the only table on the screen
  function cell(row: Subtotal, { field }: SubtotalColumn): Cell {
    const value = row[field];
    if (value === undefined) return undefined;
    return numberCell(s.invoice.capability, field === "amount" ? value : inCents(s.invoice, value));
  }
  const rows = [...table.rows, ...table.tax].map((row) => [row.name, ...table.columns.map((c) => cell(row, c))]);
  return [[table.heading, ...table.columns.map((c) => c.name)], ...rows];
}

export function detailCells(s: Statement): Cell[][] {
  const { usage, adjustments } = detailsOf(s);
  const money = s.invoice.capability;
  const rows = [...usage, ...adjustments].map((r) => [
    r.who,
    r.what,
    numberCell("requests", r.events),
    numberCell("tokens", r.usage.tokens),
    numberCell(money, r.usage[money]),
  ]);
  return [["Who", "Model", "Calls", "Tokens", "Cost"], ...rows];
}
