import { Button, Group, Select } from "@mantine/core";
import type { ReactNode } from "react";
import { useMe } from "../../api/me";
import { useCapabilities } from "../../api/queries";
import { Field } from "../../parts/controls";
import { Note } from "../../parts/Say";

type FeatureRate = [feature: string, rate: string];

type Props = { metric: string; rates: FeatureRate[]; change: (rates: FeatureRate[]) => void };

/** Edits the prices of features in a metric. */
export function FeatureRates({ metric, rates, change }: Props): ReactNode {
  const { operates } = useMe();
  const features = useCapabilities().filter((c) => !c.builtin && !c.from_cost && !c.feature_rates && c.id !== metric);
  const unpriced = features.map((c) => c.id).filter((id) => !rates.some(([feature]) => feature === id));
  const next = unpriced[0];
  return (
    <>
      {rates.map(([feature, rate], i) => (
        <Group key={feature} align="end" role="group" aria-label={`Price of ${feature}`}>
          <Select
            flex={1}
            label="Feature"
            data={[feature, ...unpriced]}
            value={feature}
            onChange={(chosen) => change(rates.with(i, [chosen ?? feature, rate]))}
          />
          <Field
            label="Price of one"
            required
            inputMode="decimal"
            value={rate}
            onChange={(text) => change(rates.with(i, [feature, text.trim()]))}
          />
          <Button variant="subtle" color="gray" onClick={() => change(rates.toSpliced(i, 1))}>
            Remove
          </Button>
        </Group>
      ))}
      {rates.length > 0 && (
        <Note>A call with one of these features is charged the feature’s price instead of the call’s cost.</Note>
      )}
      {operates && next && (
        <Group>
          <Button variant="default" onClick={() => change([...rates, [next, ""]])}>
            Add a feature’s price
          </Button>
        </Group>
      )}
    </>
  );
}
