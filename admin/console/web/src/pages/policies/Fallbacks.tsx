// The models that the gateway tries when a budget for some models is spent.
import { Group, Text } from "@mantine/core";
import type { Schemas } from "../../api/client";
import { Field, RowButton, SmallButton } from "../../parts/controls";

type Fallback = Schemas["Fallback"];

const maxFallbacks = 16;

export function Fallbacks({ value, onChange }: { value?: Fallback[] | null; onChange: (all: Fallback[] | undefined) => void }) {
  const rows = value ?? [];
  const change = (i: number, to: Partial<Fallback>) => onChange(rows.with(i, { ...rows[i]!, ...to }));
  return (
    <div>
      <Group justify="space-between">
        <Text size="sm" fw={500}>Fallbacks</Text>
        <SmallButton disabled={rows.length >= maxFallbacks} onClick={() => onChange([...rows, { from: "", to: "" }])}>Add fallback</SmallButton>
      </Group>
      {rows.length > 0 && <Text size="xs" c="dimmed">When a model’s budget is exceeded, the gateway tries its fallback model. The first matching row applies.</Text>}
      {rows.map((f, i) => (
        <Group key={i} gap={8} mt={6} align="start">
          <Field size="xs" aria-label="Requested model" placeholder="e.g. claude-opus-*" required flex={1} miw={120} value={f.from} onChange={(text) => change(i, { from: text.trim() })} />
          <Text size="sm" mt={4} aria-hidden>→</Text>
          <Field size="xs" aria-label="Fallback model" placeholder="e.g. claude-sonnet-5" required flex={1} miw={120} value={f.to} onChange={(text) => change(i, { to: text.trim() })}
            error={f.to.includes("*") && "Name one model, without *"} />
          <RowButton mt={4} aria-label="Remove this fallback" onClick={() => onChange(rows.length > 1 ? rows.toSpliced(i, 1) : undefined)}>×</RowButton>
        </Group>
      ))}
    </div>
  );
}

/** Whether every row can be saved. */
export const complete = (all?: Fallback[] | null) => (all ?? []).every((f) => f.from && f.to && !f.to.includes("*"));
