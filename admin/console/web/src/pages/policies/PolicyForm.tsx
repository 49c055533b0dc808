// Everything that `bursar policy set` takes.
import { Alert, Button, Checkbox, Group, Modal, MultiSelect, NumberInput, Select, SimpleGrid, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { To, useAddress } from "../../address";
import { parseAmount, typed } from "../../api/amount";
import type { Schemas } from "../../api/client";
import { useEdit } from "../../api/edit";
import { longPicker } from "../../api/lists";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { testGuardrail } from "../../api/services";
import { stoppedByPolicy } from "../../api/stops";
import { usePlacesOfType } from "../../api/teams";
import { slug } from "../../api/words";
import { budgetFlags, useBudgetList } from "../../parts/BudgetFields";
import { SaveButtons, useCheckedSave } from "../../parts/CheckedSave";
import { objectionOf } from "../../parts/ConnectionTest";
import { Replay } from "../../parts/Replay";
import { flags, quote, Same } from "../../parts/Same";
import { complete, Fallbacks } from "./Fallbacks";
import { GuardrailField, useGuardrails } from "./Guardrails";
import { RuleGroup } from "./RuleGroup";
import { ToolChoices } from "./ToolChoices";
import { STRICT } from "../../parts/Strict";
import { allowanceFlags, useAllowance } from "./useAllowance";
import type { Policy, Rate } from "./rules";

export function PolicyForm({ of: was, bindings, close }: { of?: Policy; bindings?: Schemas["Bindings"]; close: () => void }) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const me = useMe(), whole = me.holds("policy:write");
  // What the form has no field for stays as it was.
  const [p, setPolicy] = useState<Policy>({ ...was, id: undefined, read_only: undefined, unbound: undefined, warnings: undefined, created_at: undefined, updated_at: undefined });
  const change = (to: Policy) => setPolicy({ ...p, ...to });
  const places = [usePlacesOfType("team"), usePlacesOfType("project")].flatMap((q) => q.data ?? []);
  const teams = places.map((e) => ({ value: e.id, label: e.name || e.id }));
  const rates = useRates(was?.rate_limits);
  const list = useBudgetList(was?.budgets, { note: p.default ? undefined : "Each key or entity that the policy is bound to gets its own." });
  const plan = useAllowance(was?.allowance);
  const id = was?.id ?? slug(p.name ?? ""), valid = plan.valid && rates.valid && list.valid && complete(p.fallbacks);
  const body: Policy = { ...p, rate_limits: rates.limits, budgets: list.budgets, allowance: plan.allowance };
  const incomplete = rates.valid && list.valid ? "When a budget is exceeded" : "Limits";
  const guardrails = useGuardrails().data?.items, mayTest = me.holds("content:write");
  const check = async (a: string) => {
    const added = guardrails?.filter((g) => p.guardrails?.includes(g.id!) && !was?.guardrails?.includes(g.id!) && !g.fail_open && g.mode !== "observe") ?? [];
    for (const g of mayTest && p.mode !== "observe" ? added : []) {
      const failed = objectionOf(await testGuardrail(a, g.id!));
      if (failed) return { title: `The guardrail “${g.id}” does not work, so this policy would refuse every gateway call`, says: failed.says };
    }
    return me.holds("ledger:read") ? stoppedByPolicy(a, id, { policy: body, bindings }, was && { policy: was, bindings }) : undefined;
  };
  const form = useEdit(!!was, body);
  const save = useCheckedSave({
    of: [id, body], check, then: () => { set({ new: undefined, group: undefined, policy: id }, { replace: true }); close(); },
    save: (a) => form.save(["accounts", a, "policies", id]),
  });
  const tags = (label: string, example: string, value: string[] | undefined, to: (all: string[]) => Policy) => (
    <TagsInput label={label} placeholder={value?.length ? "" : example} value={value ?? []} onChange={(all) => change(to(all))} />
  );
  const box = (label: string, description: string, checked: boolean | undefined, to: (on: boolean) => Policy) => (
    <Checkbox label={label} description={description} checked={!!checked} onChange={(e) => change(to(e.currentTarget.checked))} />
  );
  return (
    <Modal opened onClose={close} title={was ? `Edit “${was.name || was.id}”` : "New policy"} size="xl" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); save.submit(); }}>
        <Stack gap="sm">
          <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">
            <TextInput label="Name" placeholder="Strict" value={p.name ?? ""} onChange={(e) => change({ name: e.currentTarget.value })} required={!was} data-autofocus />
            <Select label="Mode" value={p.mode ?? "enforce"} allowDeselect={false} onChange={(v) => change({ mode: v as Policy["mode"] })} data={[{ value: "enforce", label: "Enforce" }, { value: "observe", label: "Observe: only list what it would refuse" }]} />
          </SimpleGrid>
          {whole && box("Default policy", "Applies to every call in the account, after all other policies. Otherwise you choose its keys, teams and projects.", p.default, (on) => ({ default: on }))}
          <div className="rule-groups">
            <RuleGroup id="models" title="Models" hint="All models"
              of={{ models: p.models, models_except: p.models_except, providers: p.providers, forbid_premium_tiers: p.forbid_premium_tiers }}>
              <Pair>
                {tags("Allowed models", "All, or e.g. openai/*", p.models?.allow, (allow) => ({ models: { ...p.models, allow } }))}
                {tags("Blocked models", "e.g. gpt-4o", p.models?.block, (block) => ({ models: { ...p.models, block } }))}
                {tags("Allowed providers", "All, or e.g. azure-eu", p.providers?.allow, (allow) => ({ providers: { ...p.providers, allow } }))}
                {tags("Blocked providers", "e.g. openrouter", p.providers?.block, (block) => ({ providers: { ...p.providers, block } }))}
              </Pair>
              {teams.length > 0 && (
                <MultiSelect {...longPicker} label="Exempt teams" description="The lists of models do not apply to their members and shared keys."
                  data={teams} value={p.models_except ?? []} onChange={(ids) => change({ models_except: ids })} />
              )}
              {box(
                "Forbid premium service tiers",
                "Refuses priority, ultrafast and fast mode, which cost about twice as much or more.",
                p.forbid_premium_tiers,
                (on) => ({ forbid_premium_tiers: on || undefined }),
              )}
            </RuleGroup>
            <RuleGroup id="tools" title="MCP tools" hint="All tools" of={{ tools: p.tools }}>
              <ToolChoices value={p.tools} onChange={(tools) => change({ tools })} />
              <HostedMCP tools={p.tools} onChange={(tools) => change({ tools })} />
            </RuleGroup>
            <RuleGroup id="callers" title="Callers" hint="All members, addresses and child keys" of={{ ips: p.ips, members: p.members, forbid_child_keys: p.forbid_child_keys, named_entities: p.named_entities }}>
              <Pair>
                {tags("Allowed members", "All, or e.g. *@acme.test", p.members?.allow, (allow) => ({ members: { ...p.members, allow } }))}
                {tags("Blocked members", "e.g. intern@acme.test", p.members?.deny, (deny) => ({ members: { ...p.members, deny } }))}
                {tags("Allowed IPs", "All, or e.g. 10.0.0.0/8", p.ips?.allow, (allow) => ({ ips: { ...p.ips, allow } }))}
                {tags("Blocked IPs", "e.g. 203.0.113.7", p.ips?.block, (block) => ({ ips: { ...p.ips, block } }))}
              </Pair>
              {box("Forbid child keys", "Keys cannot create keys for sub-agents.", p.forbid_child_keys, (on) => ({ forbid_child_keys: on || undefined }))}
              {box("Keys spend only their own", "Refuse a call that names an entity outside its key’s part of the tree.", !!p.named_entities, (on) => ({ named_entities: on ? "own" : undefined }))}
            </RuleGroup>
            <RuleGroup id="keys" title="Key expiry" hint="Keys may last forever" of={{ max_key_days: p.max_key_days }}>
              <NumberInput
                label="Longest life of a secret, in days"
                description="For new keys and rotations. Older keys keep working: the filter “Outlives its policy” under Keys lists them."
                placeholder="Unlimited"
                min={1}
                max={3650}
                allowDecimal={false}
                value={p.max_key_days ?? ""}
                onChange={(days) => change({ max_key_days: Number(days) || undefined })}
              />
            </RuleGroup>
            <RuleGroup id="limits" title="Limits" hint="No budget, rate limit or concurrency limit"
              of={{ default: p.default, budgets: body.budgets, rate_limits: body.rate_limits, concurrent: p.concurrent, strict: p.strict, holds: p.holds }}>
              {list.fields}
              {rates.fields}
              <Pair><NumberInput label="Concurrency" placeholder="Unlimited" min={1} allowDecimal={false} value={p.concurrent ?? ""} onChange={(v) => change({ concurrent: Number(v) || null })} /></Pair>
              <Pair>
                {box("Strict limits", STRICT, p.strict, (on) => ({ strict: on || undefined }))}
                {box("Reserve the maximum cost", "Calls reserve their whole output limit, not their usual cost.", !!p.holds, (on) => ({ holds: on ? "full" : undefined }))}
              </Pair>
            </RuleGroup>
            <RuleGroup id="exceeded" title="When a budget is exceeded" hint="The call is refused at once" of={{ wait_for_approval_ms: p.wait_for_approval_ms, fallbacks: p.fallbacks }}>
              <Pair>
                <NumberInput label="Wait for approval" placeholder="No: a budget refuses at once" suffix=" minutes" min={0} max={30} decimalScale={1} value={p.wait_for_approval_ms ? p.wait_for_approval_ms / 60_000 : ""}
                  onChange={(v) => change({ wait_for_approval_ms: Math.round(Number(v) * 60_000) || undefined })} />
                {!!p.wait_for_approval_ms && box("Only members wait", "Shared keys, such as an application’s, are refused at once.", p.wait_own_keys_only, (on) => ({ wait_own_keys_only: on || undefined }))}
              </Pair>
              <Fallbacks value={p.fallbacks} onChange={(fallbacks) => change({ fallbacks })} />
            </RuleGroup>
            <RuleGroup id="content" title="Content" hint="No guardrails, and stored objects are shared" of={{ guardrails: p.guardrails, confine_objects: p.confine_objects }}>
              <GuardrailField value={p.guardrails ?? []} onChange={(ids) => change({ guardrails: ids })} />
              {box("Keep stored objects private", "Only the project that made a file, batch or stored response can use it.", p.confine_objects, (on) => ({ confine_objects: on || undefined }))}
            </RuleGroup>
            <RuleGroup id="unpriced" title="Calls without a price" hint="The gateway refuses them under a hard dollar limit"
              of={{ refuse_unpriced: p.refuse_unpriced, refuse_unpriced_tools: p.refuse_unpriced_tools, allow_unpriced: p.allow_unpriced }}>
              {box("Refuse models without a price", "Under a hard dollar limit, for every caller. Otherwise only the gateway does.", p.refuse_unpriced, (on) => ({ refuse_unpriced: on || undefined }))}
              {box("Refuse hosted tools without a price", "Otherwise they pass, and the cost is marked uncertain.", p.refuse_unpriced_tools, (on) => ({ refuse_unpriced_tools: on || undefined }))}
              {whole && box("Allow calls without a price", "They pass even under a hard dollar limit, marked uncertain.", p.allow_unpriced, (on) => ({ allow_unpriced: on || undefined }))}
            </RuleGroup>
            <RuleGroup id="plan" title="Plan" hint="No allowance of credits for customers" of={{ allowance: plan.allowance }}>
              {plan.fields}
            </RuleGroup>
          </div>
          {p.default && list.budgets.length > 0 && <OnePot />}
          {!valid && <Text size="sm" c="dimmed" role="status">Complete or remove what you have added under “{plan.valid ? incomplete : "Plan"}”.</Text>}
          {valid && <Replay id={id || "new"} policy={body} bindings={bindings} />}
          <SaveButtons save={save} label={was ? "Save" : "Create"} disabled={!id || !valid} close={close} />
          {valid && <Same cli={command(account, id || "ID", body)} call={{ method: "PUT", path: `/v1/accounts/${account}/policies/${id || "ID"}`, from: form.from, body }} />}
        </Stack>
      </form>
    </Modal>
  );
}

const Pair = ({ children }: { children: ReactNode }) => <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">{children}</SimpleGrid>;

const hostedMCP = "hosted:mcp";

/** The servers that providers call by themselves are one item of the lists of tools. */
function HostedMCP({ tools = {}, onChange }: { tools: Policy["tools"]; onChange: (tools: Policy["tools"]) => void }) {
  const { allow = [], block = [] } = tools, everything = (list: string[]) => list.includes("*");
  const implied = everything(block) || (allow.length > 0 && !everything(allow) && !allow.includes(hostedMCP));
  return (
    <Checkbox label="Refuse hosted MCP tools" description={implied ? "The lists of tools above refuse them." : "Providers call those servers themselves, past the gateway."} disabled={implied} checked={implied || block.includes(hostedMCP)}
      onChange={(e) => onChange({ allow, block: e.currentTarget.checked ? [...block, hostedMCP] : block.filter((item) => item !== hostedMCP) })} />
  );
}

/** A default policy's budget is easily taken for one each. */
export function OnePot() {
  return (
    <Alert role="status" color="orange" variant="light" p="xs" flex="none">
      <Text size="sm"><b>The whole account shares a default policy’s budget.</b> To give each member or key its own, use a <To page="budgets" q={{ view: "defaults" }}>default budget</To>.</Text>
    </Alert>
  );
}

function useRates(initial: Rate[] = []) {
  // The usual burst is the limit, and follows it.
  const [rates, setRates] = useState(initial.map((r) => ({ ...r, text: typed(r.capability, r.limit), peak: r.burst && r.burst !== r.limit ? typed(r.capability, r.burst) : "" })));
  const change = (i: number, to: Partial<(typeof rates)[number]>) => setRates(rates.map((r, at) => (at === i ? { ...r, ...to } : r)));
  const wrong = (r: Rate, text: string) => parseAmount(r.capability, text) === undefined;
  const fields = (
    <div>
      <Group justify="space-between"><Text size="sm" fw={500}>Rate limits</Text><Button variant="light" size="compact-xs" onClick={() => setRates([...rates, { capability: "requests", limit: 60, every: "minute", text: "60", peak: "" }])}>Add rate limit</Button></Group>
      {rates.map((r, i) => (
        <Group key={i} gap={8} mt={6}>
          <TextInput size="xs" aria-label="Rate" value={r.text} onChange={(e) => change(i, { text: e.currentTarget.value })} error={wrong(r, r.text)} flex={1} miw={70} />
          <Select size="xs" aria-label="Rate metric" w={110} value={r.capability} allowDeselect={false} onChange={(v) => change(i, { capability: v as Rate["capability"], peak: "" })} data={[{ value: "requests", label: "requests" }, { value: "tokens", label: "tokens" }, { value: "usd", label: "dollars" }]} />
          <Select size="xs" aria-label="Rate period" w={120} value={r.every} allowDeselect={false} onChange={(v) => change(i, { every: v as Rate["every"] })} data={["second", "minute", "hour", "day"].map((value) => ({ value, label: `per ${value}` }))} />
          <TextInput size="xs" aria-label="Burst" placeholder="Burst (optional)" w={130} value={r.peak} onChange={(e) => change(i, { peak: e.currentTarget.value })} error={!!r.peak && wrong(r, r.peak)} />
          <Button variant="subtle" color="gray" size="compact-xs" aria-label="Remove this rate limit" onClick={() => setRates(rates.toSpliced(i, 1))}>×</Button>
        </Group>
      ))}
    </div>
  );
  const limits = rates.map(({ text, peak, ...r }): Rate => ({ ...r, limit: (parseAmount(r.capability, text) ?? 0n) as unknown as number, burst: parseAmount(r.capability, peak) as number | undefined }));
  return { fields, limits, valid: rates.every((r) => !wrong(r, r.text) && !(r.peak && wrong(r, r.peak))) };
}

/** The command that sets a policy. It is left out where flags might not say all of it. */
function command(account: string, id: string, p: Policy): string | undefined {
  const budget = budgetFlags(p.budgets ?? []);
  if (!budget || p.rate_limits?.some((r) => r.per)) return undefined;
  return `policy set ${quote(account)} ${quote(id)}${flags({
    name: p.name, "allow-model": p.models?.allow, "block-model": p.models?.block, "allow-provider": p.providers?.allow, "block-provider": p.providers?.block, "allow-tool": p.tools?.allow, "block-tool": p.tools?.block, "allow-ip": p.ips?.allow, "block-ip": p.ips?.block, "allow-member": p.members?.allow, "deny-member": p.members?.deny,
    rate: p.rate_limits?.map((r) => `${r.capability}=${typed(r.capability, r.limit)}/${r.every}${r.burst ? `,${typed(r.capability, r.burst)}` : ""}`), budget,
    ...(p.allowance && allowanceFlags(p.allowance)),
    concurrent: p.concurrent, observe: p.mode === "observe", strict: p.strict, "full-holds": !!p.holds, default: p.default, "forbid-child-keys": p.forbid_child_keys, "confine-objects": p.confine_objects, "named-entities": p.named_entities,
    "forbid-premium-tiers": p.forbid_premium_tiers,
    "max-key-days": p.max_key_days,
    "models-except": p.models_except, guardrail: p.guardrails, "wait-for-approval": p.wait_for_approval_ms && `${p.wait_for_approval_ms / 1000}s`, "wait-own-keys-only": p.wait_own_keys_only,
    fallback: p.fallbacks?.map((f) => `${f.from}=${f.to}`), "allow-unpriced": p.allow_unpriced, "refuse-unpriced": p.refuse_unpriced, "refuse-unpriced-tools": p.refuse_unpriced_tools,
  })}`;
}
