// One real call through the gateway, and the way on if its model has no price.
import { Alert, Autocomplete, Button, Group, Text } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import { useState } from "react";
import { To } from "../../address";
import { api, post, take, type Schemas } from "../../api/client";
import { parseDecimal, shift } from "../../api/decimal";
import { useMe } from "../../api/me";
import { exactly } from "../../api/prices";
import { askRoutes, useProviders } from "../../api/providers";
import { useAsk, useChange } from "../../api/queries";
import { testConnection, TestResult } from "../../parts/ConnectionTest";
import { Field } from "../../parts/controls";
import { Copyable } from "../../parts/Same";
import { Failure } from "../../parts/Say";
import { StepForm } from "./Frame";

/** A small chat model among those that a provider lists. */
function smallest(models: string[]): string {
  const chat = models.filter((m) => !/embed|tts|audio|realtime|transcribe|whisper|dall-e|image|moderation|search|codex/.test(m));
  return chat.find((m) => /-(mini|nano)$|haiku/.test(m)) ?? chat[0] ?? "";
}

export function CallStep({ secret, next }: { secret: string; next: (call: Schemas["GatewayTest"]) => void }) {
  const me = useMe();
  const providers = useProviders().items ?? [];
  const first = providers[0];
  const listed = useAsk(["setup", "models", first?.id], (account) => testConnection({ account: first!.own ? account : undefined, id: first!.id! }),
    { enabled: !!first, refetchInterval: false, refetchOnWindowFocus: false });
  const models = (listed.data?.models ?? []).filter((m, i, all) => all.indexOf(m) === i);
  const [typed, setTyped] = useState<string>();
  const model = typed ?? smallest(models);
  const [unpriced, setUnpriced] = useState<string>();
  const [prices, setPrices] = useState({ input: "", output: "" });
  const asksPrice = unpriced === model.trim() && me.operates;
  const input = parseDecimal(prices.input), output = parseDecimal(prices.output);
  const send = useChange(async (name: string, account) => {
    if (asksPrice && input && output) {
      const body = { input_cost_per_token: exactly(shift(input, -6)), output_cost_per_token: exactly(shift(output, -6)) };
      await take(api.PUT("/v1/prices/overrides/{model}", { params: { path: { model: name } }, body }));
    }
    const [route] = await askRoutes(account, providers, name);
    const dialect = route?.provider.kind === "anthropic" ? "anthropic" : "openai";
    return post("/v1/accounts/{account}/gateway/test", { account }, { key: secret, model: name, api: dialect });
  }, (call, name) => (call.ok ? next(call) : setUnpriced(call.code === "model_unpriced" ? name : undefined)));
  const price = (label: string, of: "input" | "output") => (
    <Field label={label} description="Per million tokens" unit="usd" autoFocus={of === "input"} required withAsterisk={false} value={prices[of]}
      error={prices[of] !== "" && !parseDecimal(prices[of]) && "Enter a number, such as 0.15."} onChange={(text) => setPrices({ ...prices, [of]: text })} />
  );
  return (
    <StepForm title="Make a test call" about="Bursar sends one short prompt through the gateway with your key. The provider bills it like any other call." submit={() => send.mutate(model.trim())}
      actions={<Button type="submit" size="sm" loading={send.isPending} disabled={asksPrice && !(input && output)}>{asksPrice ? "Save price and retry" : "Send test call"}</Button>}>
      <div><Text size="sm" fw={500} mb={4}>Your key. Copy it: it cannot be shown again later.</Text><Copyable label="Secret" text={secret} /></div>
      <Autocomplete label="Model" placeholder={listed.isLoading ? "Asking the provider…" : "gpt-4o-mini"} data={models} limit={20} required withAsterisk={false} value={model} onChange={setTyped} />
      {listed.data?.ok === false && <TestResult result={listed.data} />}
      {send.data?.ok === false && send.variables === model.trim() && <Refusal call={send.data} model={model} operates={me.operates} />}
      {asksPrice && <Group grow align="start">{price("Input price", "input")}{price("Output price", "output")}</Group>}
      <Failure error={send.error} />
    </StepForm>
  );
}

function Refusal({ call, model, operates }: { call: Schemas["GatewayTest"]; model: string; operates: boolean }) {
  const unpriced = call.code === "model_unpriced";
  return (
    <Alert role="alert" color={unpriced ? "orange" : "red"} variant="light" p="sm" icon={<IconAlertTriangle size={18} />}>
      <Text size="sm" fw={600}>{unpriced ? `${model} has no price` : `The call failed with HTTP ${call.status}`}</Text>
      {unpriced
        ? <Text size="sm">A dollar budget needs the model’s price. {operates ? "Enter it below; 0 makes the model free." : "Choose another model, or ask a cluster operator to set a price for this one."}</Text>
        : <Text size="sm">{call.text} Try another model, or check the <To page="providers">provider</To>.</Text>}
    </Alert>
  );
}
