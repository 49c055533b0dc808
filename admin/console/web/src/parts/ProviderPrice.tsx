// No price list knows what a server of your own costs, so a new one is asked for its price.
import { Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { api, take } from "../api/client";
import { parseDecimal, shift } from "../api/decimal";
import { useMe } from "../api/me";
import { exactly, usePrice } from "../api/prices";
import { Field } from "./controls";
import { flags, quote } from "./Same";

/** The fields of a provider's form. `prefix` is the provider's price prefix, and is left out unless it is new and self-hosted. */
export function useProviderPrice(prefix: string | undefined) {
  const { operates } = useMe();
  const model = prefix ? `${prefix}/*` : "";
  const { data: stored } = usePrice(model);
  const [inputText, setInputText] = useState("");
  const [outputText, setOutputText] = useState("");
  const input = parseDecimal(inputText);
  const output = parseDecimal(outputText);
  const lacksPrice = !!model && !stored?.own;
  const asks = lacksPrice && operates;
  const hasBoth = input !== undefined && output !== undefined;
  const valid = !asks || hasBoth;

  async function save() {
    if (!asks || !hasBoth) return;
    const body = {
      input_cost_per_token: exactly(shift(input, -6)),
      output_cost_per_token: exactly(shift(output, -6)),
    };
    await take(api.PUT("/v1/prices/overrides/{model}", { params: { path: { model } }, body }));
  }

  const about = asks
    ? `Enter what this provider’s models cost you, in USD per million tokens, or 0 if they are free. The price applies to all models that match ${model}.`
    : `This provider’s models have no price yet, so budgets that are set to “Refuse calls” block calls to them. Ask an operator to set a price for ${model}.`;
  const fields = lacksPrice && (
    <Stack gap={4}>
      {asks && (
        <Group grow align="start">
          <Field label="Input price" required value={inputText} onChange={setInputText} />
          <Field label="Output price" required value={outputText} onChange={setOutputText} />
        </Group>
      )}
      <Text size="xs" c="dimmed">
        {about}
      </Text>
    </Stack>
  );
  const cli = asks ? ` && bursar prices set ${quote(model)}${flags({ in: input, out: output })}` : "";
  return { fields, valid, save, cli };
}
