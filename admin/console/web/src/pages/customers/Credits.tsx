// Capabilities that are derived from cost, for those who run the cluster.
import { Button, Group, NumberInput, Select, Stack, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { useNamedEdit } from "../../api/edit";
import { useMe } from "../../api/me";
import { useCapabilities, useChange } from "../../api/queries";
import { Box } from "../../parts/Card";
import { Field } from "../../parts/controls";
import { Form } from "../../parts/Form";
import { flags, quote, replacing, Same } from "../../parts/Same";
import { Failure } from "../../parts/Say";
import { FeatureRates } from "./FeatureRates";
import { Taken } from "../../parts/Taken";

export function Credits() {
  const own = useCapabilities().filter((c) => !c.builtin);
  const [chosen, setChosen] = useState<string>();
  const found = own.find((c) => (chosen === undefined ? (c.from_cost ?? c.feature_rates) : c.id === chosen));
  return (
    <Box>
      <Stack gap="sm">
        <Text size="sm">These rates set how many credits a call uses, based on the call's cost or feature. Each call's credits are rounded up. Changes apply to future calls in all accounts.</Text>
        {own.length > 0 && <Select label="Rates of" value={found?.id ?? "*"} onChange={(v) => setChosen(v!)} data={[...own.map((c) => ({ value: c.id, label: c.id })), { value: "*", label: "A new metric" }]} />}
        <Rates key={found?.id} of={found} saved={setChosen} />
      </Stack>
    </Box>
  );
}

function Rates({ of, saved }: { of?: Schemas["Capability"]; saved: (id: string) => void }) {
  const { operates } = useMe();
  const [c, setC] = useState({ id: of?.id ?? "credits", unit: of?.unit ?? "credit", decimals: of?.decimals ?? 2 });
  const [rate, setRate] = useState(of?.from_cost?.rate ?? "");
  const [exceptions, setExceptions] = useState(of?.from_cost?.exceptions ?? []);
  const [features, setFeatures] = useState(Object.entries(of?.feature_rates ?? {}));
  const body = { capabilities: [{ ...c, from_cost: rate ? { rate, exceptions } : {}, feature_rates: Object.fromEntries(features) }] };
  const removed = Object.keys(of?.feature_rates ?? {}).filter((id) => !features.some(([kept]) => kept === id));
  const featureFlags = [...features.map((f) => f.join("=")), ...removed.map((id) => `${id}=`)];
  const form = useNamedEdit(!!of, body, c.id);
  const save = useChange(() => form.save(["capabilities"]), () => saved(c.id));
  const cli = `metric set ${quote(c.id)}${flags({ unit: c.unit, decimals: c.decimals, "per-usd": rate, "model-rate": rate ? exceptions.map((x) => `${x.models.join()}=${x.rate}`) : [], "feature-rate": featureFlags, "not-derived": !rate })}`;
  const nameError = form.taken && (
    <Taken says="This ID is taken." by="metric" page="settings" q={{ show: "credits" }} close={() => saved(c.id)} />
  );
  return (
    <Form submit={() => save.mutate(undefined)}>
      <Group grow align="start">
        <Field label="ID" required disabled={!!of} value={c.id} onChange={(text) => setC({ ...c, id: text })} error={nameError} />
        <Field label="Unit" required disabled={!!of} value={c.unit} onChange={(text) => setC({ ...c, unit: text })} />
        <NumberInput label="Decimals" min={0} max={18} allowDecimal={false} disabled={!!of} value={c.decimals} onChange={(v) => setC({ ...c, decimals: Number(v) })} />
        <Field label="Units per dollar" placeholder="Not derived" inputMode="decimal" value={rate} onChange={(text) => setRate(text.trim())} />
      </Group>
      {rate && exceptions.map((x, i) => (
        <Group key={i} align="end" role="group" aria-label={`Exception ${i + 1}`}>
          <TagsInput flex={1} label="Models" placeholder="claude-opus-*" value={x.models} onChange={(models) => setExceptions(exceptions.with(i, { ...x, models }))} />
          <Field label="Units per dollar" required inputMode="decimal" value={x.rate} onChange={(text) => setExceptions(exceptions.with(i, { ...x, rate: text.trim() }))} />
          <Button variant="subtle" color="gray" onClick={() => setExceptions(exceptions.toSpliced(i, 1))}>Remove</Button>
        </Group>
      ))}
      <FeatureRates metric={c.id} rates={features} change={setFeatures} />
      <Failure error={save.error} />
      {operates && <Group><Button type="submit" loading={save.isPending}>Save</Button>{rate && <Button variant="default" onClick={() => setExceptions([...exceptions, { models: [], rate }])}>Add exception</Button>}</Group>}
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: "/v1/capabilities", ...form.how, body }} />
    </Form>
  );
}
