// A statement's groups: the choice of a cost center or a tag, and the subtotals that lead to the amount due.
import { Group, Select, TextInput } from "@mantine/core";
import type { Amount as Value } from "../api/amount";
import type { Schemas } from "../api/client";
import { Amount } from "./Amount";
import { Billed } from "./Billed";
import { usePaged } from "./usePaged";

const kinds = [{ value: "", label: "No groups" }, { value: "metadata", label: "By cost center" }, { value: "subject", label: "By tag" }];
const usualKey: Record<string, string> = { metadata: "cost_center", subject: "end_user" };

const split = (by = "") => { const at = by.indexOf(":"); return at < 0 ? ["", ""] as const : [by.slice(0, at), by.slice(at + 1)] as const; };

/** "metadata:cost_center" is "cost center". */
export const groupName = (by?: string) => split(by)[1].replaceAll("_", " ");

/** Chooses metadata:KEY, subject:NAME or "". */
export function GroupPicker({ value, change, readOnly }: { value?: string; change: (to: string) => void; readOnly?: boolean }) {
  const [kind, key] = split(value);
  const commit = (text: string) => { if (text.trim() && text.trim() !== key) change(`${kind}:${text.trim()}`); };
  return (
    <Group gap="xs" wrap="nowrap">
      <Select size="xs" w={135} aria-label="Groups" readOnly={readOnly} value={kind} allowDeselect={false} data={kinds} onChange={(v) => change(v ? `${v}:${usualKey[v]}` : "")} />
      {kind && <TextInput key={value} size="xs" w={105} aria-label={kind === "metadata" ? "Metadata key" : "Tag name"} readOnly={readOnly} defaultValue={key}
        onBlur={(e) => commit(e.currentTarget.value)} onKeyDown={(e) => { if (e.key === "Enter") { e.preventDefault(); commit(e.currentTarget.value); } }} />}
    </Group>
  );
}

export function Subtotals({ of: s }: { of: Schemas["Statement"] }) {
  const { payable: p, capability, total, currency, decimals } = s.invoice;
  const paged = usePaged("subtotals", s.subtotals ?? []);
  if (!p || !s.subtotals?.length) return null;
  const cell = (value: Value) => <td><Amount capability={capability} value={value} /></td>;
  const billed = (value: Value) => <td><Billed of={s.invoice} value={value} bare /></td>;
  // The markup is the rest of the amount, so that a row adds up as it is shown.
  const cent = 10n ** BigInt(Math.max(0, decimals - 2));
  const split = (cost: Value, markup: Value, amount: Value) => {
    if (s.invoice.exchange_rate) return <>{cell(cost)}{cell(markup)}{billed(amount)}</>;
    const rounded = markup ? ((BigInt(cost) + (BigInt(cost) % cent)) / cent) * cent : BigInt(amount);
    return <>{cell(markup ? cost : amount)}{cell(BigInt(amount) - rounded)}{cell(amount)}</>;
  };
  const line = (name: string, value: Value) => <tr><th scope="row" colSpan={3}>{name}</th>{billed(value)}</tr>;
  return (
    <div className="table-scroll subtotals" tabIndex={0}>
      {paged.pager}
      <table aria-label="Subtotals">
        <thead><tr><th scope="col">By {groupName(s.layout.group_by) || "name"}</th><th scope="col">Cost</th><th scope="col">Markup</th><th scope="col">{currency}</th></tr></thead>
        <tbody>
          {paged.rows.map((t) => (
            <tr key={t.group ?? ""}>
              <th scope="row">{t.name || t.group || "Unassigned"}</th>
              {split(t.cost, t.markup, t.amount)}
            </tr>
          ))}
          {Number(p.rounding) !== 0 && line("Rounding", p.rounding)}
        </tbody>
        <tfoot>
          <tr><th scope="row">Net</th>{split(total, p.markup, p.net)}</tr>
          {p.tax_rule && line(`${p.tax_rule.name || "Tax"} ${p.tax_rule.percent}%`, p.tax)}
          {line(s.entity ? "Total of this part" : "Amount due", p.due)}
        </tfoot>
      </table>
    </div>
  );
}
