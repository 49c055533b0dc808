// Tests a provider, and saves it if the test passes.
import { Button, Group, PasswordInput, Radio, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../../address";
import { api, take, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { presets as known, publicPriceMap } from "../../api/presets";
import { useChange } from "../../api/queries";
import { testConnection, TestResult } from "../../parts/ConnectionTest";
import { Check, Field } from "../../parts/controls";
import { useProviderPrice } from "../../parts/ProviderPrice";
import { Failure } from "../../parts/Say";
import { StepForm } from "./Frame";
import { Taken } from "../../parts/Taken";
import { put, useCreation } from "../../api/edit";
import { usePerChoice } from "../../parts/usePerChoice";

const presets = {
  openai: known.openai!, anthropic: known.anthropic!, custom: { ...known.other!, label: "OpenAI-compatible" }, demo: { ...known.demo!, label: "Demo" },
};

/** Made up, as in `bursar dev`. */
const demoPrice = { input_cost_per_token: 1e-6, output_cost_per_token: 4e-6 };

export function ProviderStep({ next }: { next: () => void }) {
  const me = useMe();
  const [preset, setPreset] = useState<keyof typeof presets>("openai");
  const [name, setName] = useState("custom");
  const [url, setURL] = useState("");
  const [key, setKey] = usePerChoice(preset, "");
  const [translate, setTranslate] = useState(false);
  const [refresh, setRefresh] = useState(false);
  const [selfHosted, setSelfHosted] = useState(false);
  const { kind, url: base_url, models } = presets[preset];
  const custom = preset === "custom", id = custom ? name.trim() : preset;
  const ownPrices = custom && selfHosted;
  const price = useProviderPrice(ownPrices ? id : undefined);
  const provider: Schemas["Provider"] = {
    preset: presets[preset].id,
    ...(ownPrices && { own_prices: true, price_prefix: id }),
    kind, base_url: (custom ? url.trim() : base_url) || undefined, credential: (kind !== "demo" && key.trim()) || undefined, models: [...models],
    ...(translate && kind !== "demo" && { translate, apis: custom ? ["chat"] : undefined }), // every compatible server has Chat Completions
  };
  const creation = useCreation(id);
  const taken = creation.taken && <Taken by="provider" page="providers" />;
  // An operator's provider serves all accounts, and may be in the networks of --provider-allow.
  const save = useChange(async (tested: boolean, account) => {
    const result = tested ? await testConnection({ account: me.operates ? undefined : account, id, provider }) : undefined;
    if (result?.ok === false) return result;
    const owner = me.operates ? [] : ["accounts", account];
    await creation.send({ ...put([...owner, "providers", id], provider), create_only: true });
    await price.save();
    if (refresh) await take(api.PUT("/v1/prices/refresh", { body: { url: publicPriceMap } }));
    if (kind === "demo" && me.operates) await take(api.PUT("/v1/prices/overrides/{model}", { params: { path: { model: "demo" } }, body: demoPrice }));
  }, (failed) => { if (!failed) next(); });
  return (
    <StepForm title="Connect a provider" about="Bursar uses this API key to send calls to the provider. Your people and applications get their own Bursar keys, and never see the provider’s key." submit={() => save.mutate(true)}
      actions={<>
        <Button type="submit" size="sm" loading={save.isPending} disabled={!price.valid}>Test and save</Button>
        {save.data && <Button size="sm" variant="default" disabled={!price.valid} onClick={() => save.mutate(false)}>Save anyway</Button>}
        <Button size="sm" variant="subtle" onClick={next}>Skip</Button>
      </>}>
      <Radio.Group aria-label="Provider" error={!custom && taken} value={preset} onChange={(v) => { setPreset(v); save.reset(); }}>
        <Group gap="md">{Object.entries(presets).map(([value, p]) => <Radio key={value} value={value} label={p.label} />)}</Group>
      </Radio.Group>
      {custom && <Field type="url" label="Base URL" description="Ollama, vLLM, OpenRouter and others" placeholder="http://localhost:11434/v1" autoFocus required withAsterisk={false} value={url} onChange={setURL} />}
      {kind === "demo" ? <Text size="sm">The demo provider is built in. It makes up its responses, and needs no API key.</Text> : (
        <PasswordInput label="API key" description={`${custom ? "Leave it empty if the server needs none. " : ""}It is stored encrypted.`} autoComplete="off" autoFocus={!custom} required={!custom} withAsterisk={false}
          value={key} onChange={(e) => setKey(e.currentTarget.value)} />
      )}
      {custom && <Field label="Name" required withAsterisk={false} value={name} onChange={setName} error={taken} />}
      {custom && (
        <Check
          label="I host this server"
          description="For example, with Ollama or vLLM. Its models are never charged at a vendor’s list price"
          checked={selfHosted}
          onChange={setSelfHosted}
        />
      )}
      {price.fields}
      {kind !== "demo" && (
        <Check label="Translate for clients of other APIs" checked={translate} onChange={setTranslate}
          description="OpenAI’s and Anthropic’s SDKs, Codex and Claude Code can then all call its models" />
      )}
      {me.operates && (
        <Check label="Refresh prices daily" checked={refresh} onChange={setRefresh}
          description="From LiteLLM’s public price map on GitHub. Otherwise, a new model is charged at the most similar model’s price until you upgrade Bursar or set a price" />
      )}
      {save.data && <TestResult result={save.data} />}
      <Failure error={save.error} />
      <Text size="xs" c="dimmed">Other providers and settings are on the <To page="providers">Providers</To> page. You can return to this setup from the Overview page.</Text>
    </StepForm>
  );
}
