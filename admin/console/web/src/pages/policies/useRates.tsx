// The rate limits of a form. One that does not say who shares it is shared by all calls below each binding. So in a
// policy for everybody, 60 requests a minute would be the whole company's, unless the form says "for each key".
import { Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../../api/amount";
import { quantity } from "../../api/words";
import { Field, RowButton, SmallButton } from "../../parts/controls";
import type { Rate } from "./rules";

type Per = Rate["per"];

/** What holds for a rate limit until the user chooses who shares it. */
export type Sharing = {
  /** What the node takes a missing `per` for. */
  implied: Per;
  /** What the form writes into the limits that are added. */
  ofNew?: Per;
  /** What it writes into stored limits without a `per`. */
  ofStored?: Per;
  /** Who gets one limit if it is for each binding. Two bindings never share a limit. */
  bindingLabel: string;
};

type Draft = Pick<Rate, "capability" | "every" | "per"> & { limit: string; burst: string; isNew?: boolean };

const fresh: Draft = { capability: "requests", every: "minute", limit: "60", burst: "", isNew: true };
const metrics = [
  { value: "requests", label: "requests" },
  { value: "tokens", label: "tokens" },
  { value: "usd", label: "dollars" },
];
const periods = ["second", "minute", "hour", "day"].map((value) => ({ value, label: `per ${value}` }));
const sharersOf = (sharing: Sharing) => [
  { value: "key", label: "for each key" },
  { value: "member", label: "for each member" },
  { value: "binding", label: sharing.bindingLabel },
];

function draftOf(r: Rate): Draft {
  const hasOwnBurst = !!r.burst && r.burst !== r.limit; // the usual burst is the limit, and follows it
  return { ...r, limit: typed(r.capability, r.limit), burst: hasOwnBurst ? typed(r.capability, r.burst!) : "" };
}

const amountOf = (d: Draft, field: "limit" | "burst") => parseAmount(d.capability, d[field]) as number | undefined;

/** Without a burst of its own, the node takes the limit for it. */
const burstOf = (d: Draft): number => amountOf(d, "burst") ?? amountOf(d, "limit") ?? 0;

const hasWrongLimit = (d: Draft) => amountOf(d, "limit") === undefined;
const hasWrongBurst = (d: Draft) => d.burst !== "" && amountOf(d, "burst") === undefined;

/** Without `sharing`, the limits are one key's, and the form does not ask who shares them. */
export function useRates(initial: Rate[] = [], sharing?: Sharing) {
  const [drafts, setDrafts] = useState(initial.map(draftOf));
  const perOf = (d: Draft) => d.per ?? (d.isNew ? sharing?.ofNew : sharing?.ofStored);
  const fields = (
    <div>
      <Group justify="space-between">
        <Text size="sm" fw={500}>
          Rate limits
        </Text>
        <SmallButton onClick={() => setDrafts([...drafts, fresh])}>Add rate limit</SmallButton>
      </Group>
      {drafts.map((d, i) => (
        <Row
          key={i}
          of={d}
          per={sharing && (perOf(d) ?? sharing.implied)}
          sharers={sharing ? sharersOf(sharing) : []}
          change={(to) => setDrafts(drafts.with(i, { ...d, ...to }))}
          remove={() => setDrafts(drafts.toSpliced(i, 1))}
        />
      ))}
    </div>
  );
  const limits = drafts.map((d): Rate => ({
    capability: d.capability,
    limit: amountOf(d, "limit") ?? 0,
    every: d.every,
    burst: amountOf(d, "burst"),
    per: perOf(d),
  }));
  return { fields, limits, valid: !drafts.some(hasWrongLimit) && !drafts.some(hasWrongBurst) };
}

type RowProps = {
  of: Draft;
  per: Per;
  sharers: typeof metrics;
  change: (to: Partial<Draft>) => void;
  remove: () => void;
};

function Row({ of: d, per, sharers, change, remove }: RowProps) {
  const choice = (label: string, value: string, data: typeof metrics, to: (value: string) => Partial<Draft>) => (
    <Select
      size="xs"
      w={data === sharers ? 215 : 135}
      aria-label={label}
      value={value}
      data={data}
      onChange={(v) => change(to(v!))}
    />
  );
  return (
    <Group gap={8} mt={6}>
      <Field
        size="xs"
        aria-label="Rate"
        value={d.limit}
        onChange={(text) => change({ limit: text })}
        error={hasWrongLimit(d)}
        flex={1}
        miw={70}
      />
      {choice("Rate metric", d.capability, metrics, (to) => ({ capability: to as Rate["capability"] }))}
      {choice("Rate period", d.every, periods, (to) => ({ every: to as Rate["every"] }))}
      {per && choice("Sharing", per, sharers, (to) => ({ per: to as Per }))}
      <Field
        size="xs"
        aria-label="At once"
        placeholder={`${typed(d.capability, burstOf(d))} at once`}
        w={130}
        value={d.burst}
        onChange={(text) => change({ burst: text })}
        error={hasWrongBurst(d)}
      />
      <RowButton aria-label="Remove this rate limit" onClick={remove}>
        ×
      </RowButton>
      {!hasWrongLimit(d) && (
        <Text size="xs" c="dimmed" w="100%">
          After a pause, up to {quantity(d.capability, burstOf(d))} can be used at once, so the most allowed in any one{" "}
          {d.every} is {quantity(d.capability, BigInt(amountOf(d, "limit")!) + BigInt(burstOf(d)))}.
        </Text>
      )}
    </Group>
  );
}

/** The values of --rate, or undefined if the flag cannot say all of it. */
export function rateFlags(all: Rate[] = []): string[] | undefined {
  if (all.some((r) => r.per)) return undefined;
  return all.map((r) => {
    const burst = r.burst ? `,${typed(r.capability, r.burst)}` : "";
    return `${r.capability}=${typed(r.capability, r.limit)}/${r.every}${burst}`;
  });
}
