// The markups and discounts of an account's next statements.
import { Button, CloseButton, Fieldset, Group, Stack, Text } from "@mantine/core";
import type { Schemas } from "../../api/client";
import { Field } from "../../parts/controls";

type Markup = Schemas["Markup"];

export function Markups({ of: rules, may, change }: { of: Markup[]; may: boolean; change: (to: Markup[]) => void }) {
  const set = (i: number, to: Partial<Markup>) => change(rules.map((r, n) => (n === i ? { ...r, ...to } : r)));
  return (
    <Fieldset legend="Markups and discounts" bg="transparent">
      <Stack gap={6}>
        <Text size="xs" c="dimmed">Each call gets only one markup: the one set closest to its team or customer. If there is a tie, a markup for the call’s model overrides one for all models. For a discount, enter a negative percentage.</Text>
        {rules.map((r, i) => (
          <Group key={i} gap="xs" align="end" wrap="nowrap">
            <Field size="xs" flex={2} label="ID of a team or customer" placeholder="whole account" readOnly={!may} value={r.entity ?? ""} onChange={(text) => set(i, { entity: text.trim() })} />
            <Field size="xs" flex={2} label="Model" placeholder="all, or claude-*" readOnly={!may} value={r.model ?? ""} onChange={(text) => set(i, { model: text.trim() })} />
            <Field size="xs" flex={1} label="Percent" required readOnly={!may} value={r.percent} onChange={(text) => set(i, { percent: text.trim() })} />
            {may && <CloseButton aria-label={`Remove markup ${i + 1}`} onClick={() => change(rules.filter((_, n) => n !== i))} />}
          </Group>
        ))}
        {may && <Group><Button size="compact-xs" variant="default" onClick={() => change([...rules, { percent: "" }])}>Add markup</Button></Group>}
      </Stack>
    </Fieldset>
  );
}
