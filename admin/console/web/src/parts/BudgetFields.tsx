// The fields of a budget, the same in every form: of an entity, a key, a policy and a default.
import { Group, NumberInput, Select, Stack, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import { decimalsOf, nameOf, parseAmount, typed } from "../api/amount";
import type { Schemas } from "../api/client";
import { useAccount, useCapabilities, useMainCapability } from "../api/queries";
import { periodOf, periodParts } from "../api/time";
import { periods } from "../api/words";
import { usualThresholds } from "../api/thresholds";
import { Field, RowButton, SmallButton } from "./controls";

type Budget = Schemas["Budget"];
type Period = string; // as periodOf writes it

/** A budget as it is being typed. was keeps what the form has no field for. */
export type Draft = { capability: string; text: string; every: Period; models: string[]; soft: boolean; alerts: string; was?: Budget };

export const blank = (every: Period = "month"): Draft => ({
  capability: "usd",
  text: "",
  every,
  models: [],
  soft: false,
  alerts: usualThresholds.join(", "),
});

const draftOf = (b: Budget): Draft => ({
  capability: b.capability, text: b.limit == null ? "" : typed(b.capability, b.limit), every: periodOf(b.cadence), models: b.models ?? [], soft: b.enforcement === "soft",
  alerts: b.alert_thresholds?.join(", ") ?? "", was: b,
});

const unlimited = (d: Draft) => d.text === "" && d.was !== undefined && d.was.limit == null;
const hasLimit = (d: Draft) => unlimited(d) || parseAmount(d.capability, d.text) !== undefined;

/** The percentages in "50, 80%", ascending; undefined if the text has anything else. */
export function thresholdsOf(d: Pick<Draft, "alerts">): number[] | undefined {
  const words = d.alerts.split(/[\s,%]+/).filter(Boolean);
  return words.every((w) => /^[1-9]\d{0,3}$/.test(w)) ? [...new Set(words.map(Number))].sort((a, b) => a - b) : undefined;
}

export const complete = (d: Draft) => hasLimit(d) && !!thresholdsOf(d);

/** A new budget resets in the account's time zone. */
export function budgetOf(d: Draft, zone: string): Budget {
  const same = d.was && periodOf(d.was.cadence) === d.every;
  const kept = same && d.was!.capability === d.capability ? d.was : undefined;
  const { every, count } = periodParts(d.every) as { every: keyof typeof periods; count?: number };
  return {
    alert_thresholds: d.alerts || d.was ? thresholdsOf(d) : undefined, capability: d.capability, limit: unlimited(d) ? null : ((parseAmount(d.capability, d.text) ?? 0n) as unknown as number),
    cadence: same ? d.was!.cadence : (zone === "UTC" && !count) || every === "never" ? every : { every, count, timezone: zone },
    enforcement: d.soft ? "soft" : "hard", models: d.models.length ? d.models : undefined,
    low_balance: kept?.low_balance, carry_over: kept?.carry_over,
  };
}

/** The values of --budget, or undefined if the flag cannot say all of it. */
export function budgetFlags(all: Budget[]): string[] | undefined {
  const zoned = (c: Budget["cadence"]) => typeof c !== "string" && ((c.timezone ?? "UTC") !== "UTC" || !!c.anchor);
  if (all.some((b) => b.enforcement === "soft" || b.alert_thresholds?.length || b.low_balance || b.carry_over || zoned(b.cadence))) return undefined;
  return all.map((b) => `${b.capability}=${b.limit == null ? "unlimited" : typed(b.capability, b.limit)}/${periodOf(b.cadence)}${b.models?.length ? `@${b.models.join(",")}` : ""}`);
}

/** --budget with --alert-thresholds, which is one flag for all budgets. Undefined if the two cannot say all of it. */
export function budgetOptions(all: Budget[]) {
  const thresholds = [...new Set(all.map((b) => b.alert_thresholds?.join() ?? ""))];
  const budget = budgetFlags(all.map((b) => ({ ...b, alert_thresholds: undefined })));
  if (!budget || thresholds.length > 1) return undefined;
  return { budget, "alert-thresholds": thresholds[0] };
}

const several = { minute: "Every N minutes", hour: "Every N hours", day: "Every N days", week: "Every N weeks", month: "Every N months" };

type PeriodProps = { label?: string; recurring?: boolean; value: Period; onChange: (to: Period) => void };

/** A usual period, or so many of one. A recurring one cannot be a lifetime. */
export function PeriodField({ label = "Period", recurring, value, onChange }: PeriodProps) {
  const usual = Object.entries(periods).filter(([unit]) => !recurring || unit !== "never");
  const { every, count } = periodParts(value);
  const counted = Object.entries({ ...(count ? { [every]: `Every N ${every}s` } : {}), ...several }).map(([unit, label]) => ({ value: periodOf({ every: unit, count: count ?? 2 }), label }));
  return (
    <div>
      <Select label={label} value={value} onChange={(v) => v && onChange(v)} data={[...usual.map(([unit, label]) => ({ value: unit, label })), ...counted]} />
      {count && <NumberInput required mt={6} aria-label={`Number of ${every}s`} leftSection="N" min={2} max={1000} allowDecimal={false} allowNegative={false} defaultValue={count} onChange={(n) => Number(n) > 1 && onChange(periodOf({ every, count: Number(n) }))} />}
    </div>
  );
}

type DraftProps = { value: Draft; onChange: (d: Draft) => void };

/** What every budget needs: how much of what, and how often. */
export function BudgetAmount({ value: d, onChange, autoFocus }: DraftProps & { autoFocus?: boolean }) {
  const capabilities = useCapabilities();
  return (
    <div className="budget-fields">
      <Field label="Limit" placeholder={unlimited(d) ? "Unlimited" : d.capability === "usd" ? "20.00" : "1,000,000"} unit={d.capability} data-autofocus={autoFocus || undefined}
        value={d.text} onChange={(text) => onChange({ ...d, text })} error={d.text && !hasLimit(d) ? `Enter a ${decimalsOf(d.capability) ? "" : "whole "}number, such as 20.` : undefined} />
      <Select label="Metric" value={d.capability} onChange={(v) => v && onChange({ ...d, capability: v })} data={capabilities.map((c) => ({ value: c.id, label: nameOf(c.id) }))} />
      <PeriodField value={d.every} onChange={(every) => onChange({ ...d, every })} />
    </div>
  );
}

/** Whether a field of BudgetOptions differs from that of a new budget. Having no alerts is a default too. */
export const hasOptions = (d: Draft) => d.models.length > 0 || d.soft || !["", blank().alerts].includes(d.alerts);

export function BudgetOptions({ value: d, onChange }: DraftProps) {
  return (
    <div className="budget-fields">
      <TagsInput label="Models" placeholder={d.models.length ? "" : "All, or claude-opus-*"} value={d.models} onChange={(models) => onChange({ ...d, models })} />
      <Select label="At the limit" value={d.soft ? "soft" : "hard"} onChange={(v) => onChange({ ...d, soft: v === "soft" })} data={[{ value: "hard", label: "Refuse calls" }, { value: "soft", label: "Only warn" }]} />
      <Field label="Alert at" placeholder="e.g. 50, 80" rightSection="%" value={d.alerts} onChange={(text) => onChange({ ...d, alerts: text })} error={!thresholdsOf(d) && "Enter whole percentages."} />
    </div>
  );
}

type ListOptions = { required?: boolean; every?: Period; note?: string };

/**
 * A list of budgets in a form. If a budget is `required`, `first` asks for its amount, and `fields` for all else.
 * `isSet` and `hasError` are about `fields`.
 */
export function useBudgetList(initial: Budget[] | undefined, { required, every = "month", note }: ListOptions = {}) {
  const { zone } = useAccount();
  const fresh = { ...blank(every), capability: useMainCapability() };
  const least = required ? 1 : 0;
  const [drafts, setDrafts] = useState(() => (initial?.length ? initial.map(draftOf) : Array.from({ length: least }, () => fresh)));
  const draftAt = (i: number) => ({ value: drafts[i]!, onChange: (to: Draft) => setDrafts(drafts.with(i, to)) });
  const remove = (i: number) => drafts.length > least && (
    <RowButton aria-label={`Remove budget ${i + 1}`} onClick={() => setDrafts(drafts.toSpliced(i, 1))}>×</RowButton>
  );
  const first = required && (
    <Group gap={4} align="start" wrap="nowrap">
      <BudgetAmount {...draftAt(0)} />
      {remove(0)}
    </Group>
  );
  const fields = (
    <>
      {required && <BudgetOptions {...draftAt(0)} />}
      <div>
        <Group justify="space-between">
          <Text size="sm" fw={500}>{required ? "Further budgets" : "Budgets"}</Text>
          <SmallButton onClick={() => setDrafts([...drafts, fresh])}>Add budget</SmallButton>
        </Group>
        {note && <Text size="xs" c="dimmed">{note}</Text>}
        {drafts.map((_, i) => i >= least && (
          <div key={i} className="budget draft" role="group" aria-label={`Budget ${i + 1}`}>
            <Stack gap={8} flex={1} miw={0}>
              <BudgetAmount {...draftAt(i)} />
              <BudgetOptions {...draftAt(i)} />
            </Stack>
            {remove(i)}
          </div>
        ))}
      </div>
    </>
  );
  return {
    first,
    fields,
    isSet: drafts.length > least || drafts.some(hasOptions),
    hasError: !drafts.every(thresholdsOf) || !drafts.slice(least).every(hasLimit),
    budgets: drafts.map((d) => budgetOf(d, zone)),
    valid: drafts.every(complete),
  };
}
