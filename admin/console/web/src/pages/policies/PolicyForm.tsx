// Everything that `bursar policy set` takes.
import { NumberInput, Select, SimpleGrid, TagsInput, Text } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { To, useAddress } from "../../address";
import type { Schemas } from "../../api/client";
import { put, send, useNamedEdit } from "../../api/edit";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { testGuardrail } from "../../api/services";
import { stoppedByPolicy } from "../../api/stops";
import { slug } from "../../api/words";
import { budgetOptions, useBudgetList } from "../../parts/BudgetFields";
import { useCheckedSave } from "../../parts/CheckedSave";
import { objectionOf } from "../../parts/ConnectionTest";
import { Check, Field } from "../../parts/controls";
import { EntitiesField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { Replay } from "../../parts/Replay";
import { flags, quote } from "../../parts/Same";
import { Warning } from "../../parts/Warning";
import { complete, Fallbacks } from "./Fallbacks";
import { GuardrailField, useGuardrails } from "./Guardrails";
import { RuleGroup } from "./RuleGroup";
import { ToolChoices } from "./ToolChoices";
import { STRICT } from "../../parts/Strict";
import { allowanceFlags, useAllowance } from "./useAllowance";
import { rules, type Policy } from "./rules";
import { useAppliesTo } from "./useAppliesTo";
import { rateFlags, useRates } from "./useRates";
import { useOfferedPlans } from "../../api/plans";
import { previewOf } from "../../parts/Preview";
import { writeOf } from "../../tasks/steps";
import { SameSteps } from "../../tasks/TaskForm";
import { Taken } from "../../parts/Taken";

/** plan: the new policy is a plan. */
type Props = { of?: Policy; plan?: boolean; bindings?: Schemas["Bindings"]; close: () => void };

export function PolicyForm({ of: was, plan: isNewPlan, bindings, close }: Props) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const me = useMe(), whole = me.holds("policy:write");
  // What the form has no field for stays as it was.
  const [p, setPolicy] = useState<Policy>({ ...was, id: undefined, read_only: undefined, unbound: undefined, warnings: undefined, created_at: undefined, updated_at: undefined });
  const change = (to: Policy) => setPolicy({ ...p, ...to });
  const [typedID, setID] = useState<string>();
  const id = was?.id ?? typedID ?? slug(p.name ?? "");
  const plan = useAllowance(was?.allowance);
  const isPlan = !!isNewPlan || !!was?.allowance;
  const mayBecomePlan = useOfferedPlans(true).length > 0 && !!was && !isPlan;
  const applies = useAppliesTo(id || "ID", { ...p, allowance: plan.allowance }, bindings);
  const isAccountWide = p.default || applies.everybody;
  const rates = useRates(was?.rate_limits, applies.sharing);
  const note = isAccountWide ? undefined : `Each ${isPlan ? "customer" : "chosen team or key"} gets its own budget, shared by all its calls.`;
  const list = useBudgetList(was?.budgets, { note });
  const valid = plan.valid && rates.valid && list.valid && complete(p.fallbacks);
  const body: Policy = { ...p, rate_limits: rates.limits, budgets: list.budgets, allowance: plan.allowance };
  const incomplete = rates.valid && list.valid ? "When a budget is exceeded" : "Limits";
  const guardrails = useGuardrails().data?.items, mayTest = me.holds("content:write");
  const check = async (a: string) => {
    const added = guardrails?.filter((g) => p.guardrails?.includes(g.id!) && !was?.guardrails?.includes(g.id!) && !g.fail_open && g.mode !== "observe") ?? [];
    for (const g of mayTest && p.mode !== "observe" ? added : []) {
      const failed = objectionOf(await testGuardrail(a, g.id!));
      if (failed) return { title: `The guardrail “${g.id}” does not work, so this policy would refuse every gateway call`, says: failed.says };
    }
    if (!me.holds("ledger:read")) return undefined;
    return stoppedByPolicy(a, id, { policy: body, bindings: applies.bindings }, was && { policy: was, bindings });
  };
  const form = useNamedEdit(!!was, body, id);
  const path = ["accounts", account, "policies", id || "ID"];
  async function write() {
    const binding = applies.step && writeOf(applies.step);
    if (binding && !was) await previewOf({ ...binding, with: [put(path, body)] }); // a mistyped team leaves no policy
    await form.save(path);
    if (binding) await send(binding);
  }
  const steps = [
    { cli: command(account, id || "ID", body, !!was), call: { ...put(path, body), ...form.how } },
    ...(applies.step ? [applies.step] : []),
  ];
  const save = useCheckedSave({
    of: [id, body, applies.step],
    check,
    then: () => { set({ new: undefined, group: undefined, policy: id }, { replace: true }); close(); },
    save: write,
  });
  const tags = (label: string, example: string, value: string[] | undefined, to: (all: string[]) => Policy) => (
    <TagsInput label={label} placeholder={value?.length ? "" : example} value={value ?? []} onChange={(all) => change(to(all))} />
  );
  const box = (label: string, description: string, checked: boolean | undefined, to: (on: boolean) => Policy) => (
    <Check label={label} description={description} checked={!!checked} onChange={(on) => change(to(on))} />
  );
  const taken = form.taken && <Taken says={isNewPlan ? "This ID is taken. Choose another." : undefined} by="policy" page="policies" q={{ policy: id }} />;
  return (
    <FormDialog title={was ? `Edit “${was.name || was.id}”` : `New ${isPlan ? "plan" : "policy"}`} size="xl" close={close} submit={save.submit}>
      <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">
        <Field label="Name" placeholder={isPlan ? "Pro" : "Strict"} value={p.name ?? ""} onChange={(text) => change({ name: text })} error={!isNewPlan && taken} required={!was} data-autofocus />
        <Select label="Mode" value={p.mode ?? "enforce"} onChange={(v) => change({ mode: v as Policy["mode"] })} data={[{ value: "enforce", label: "Refuse calls" }, { value: "observe", label: "Only record what it would refuse" }]} />
      </SimpleGrid>
      {isNewPlan && <Field label="ID" description="Applications use it in API calls. It cannot be changed." value={id} onChange={setID} error={taken} required />}
      {was?.default && box(
        "Default policy",
        "Applies to every call in the account, after all other policies.",
        p.default,
        (on) => ({ default: on }),
      )}
      {isPlan ? plan.fields : applies.fields}
      <div className="rule-groups">
        <RuleGroup id="models" title="Models" hint="All models"
          of={{ models: p.models, models_except: p.models_except, providers: p.providers, forbid_premium_tiers: p.forbid_premium_tiers }}>
          <Pair>
            {tags("Allowed models", "All, or e.g. openai/*", p.models?.allow, (allow) => ({ models: { ...p.models, allow } }))}
            {tags("Blocked models", "e.g. gpt-4o", p.models?.block, (block) => ({ models: { ...p.models, block } }))}
            {tags("Allowed providers", "All, or e.g. azure-eu", p.providers?.allow, (allow) => ({ providers: { ...p.providers, allow } }))}
            {tags("Blocked providers", "e.g. openrouter", p.providers?.block, (block) => ({ providers: { ...p.providers, block } }))}
          </Pair>
          <EntitiesField label="Except for these teams" description="This policy’s model lists do not apply to the members and shared keys of these teams."
            type={["team", "project"]} value={p.models_except ?? []} onChange={(ids) => change({ models_except: ids })} />
          {box(
            "Forbid premium service tiers",
            "Refuses calls that ask for a provider’s “priority”, “fast” or “ultrafast” tier. These tiers cost about twice the standard price, or more.",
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
          {box(
            "Refuse calls that name other teams",
            "Refuses a call that asks to be charged to a team that its key does not belong to. When this is off, the call goes through and is charged to the key’s own team.",
            p.named_entities === "own",
            (on) => ({ named_entities: on ? "own" : undefined }),
          )}
          {whole && box(
            "Let keys charge any team that they name",
            "Lets a backend service make calls for other teams. Each call is charged to the team that it names, as well as to the key’s own team. A key still cannot charge a team that belongs to another customer.",
            p.named_entities === "any",
            (on) => ({ named_entities: on ? "any" : undefined }),
          )}
        </RuleGroup>
        <RuleGroup id="keys" title="Key expiry" hint="Keys may last forever" of={{ max_key_days: p.max_key_days }}>
          <NumberInput
            label="Longest life of a secret, in days"
            description="Applies when a key is created or rotated. Existing keys keep working. To find those that exceed this limit, go to Keys and filter by “Outlives its policy”."
            placeholder="Unlimited"
            min={1}
            max={3650}
            allowDecimal={false}
            value={p.max_key_days ?? ""}
            onChange={(days) => change({ max_key_days: Number(days) || undefined })}
          />
        </RuleGroup>
        <RuleGroup id="limits" title="Limits" hint="No budget, rate limit or concurrency limit"
          of={{ default: isAccountWide, budgets: body.budgets, rate_limits: body.rate_limits, concurrent: p.concurrent, strict: p.strict, holds: p.holds }}>
          {isAccountWide && list.budgets.length > 0 && <OnePot />}
          {list.fields}
          {rates.fields}
          <Pair>
            <NumberInput
              label="Concurrency"
              description={applies.everybody && "Counts the calls in progress across the whole account."}
              placeholder="Unlimited"
              min={1}
              allowDecimal={false}
              value={p.concurrent ?? ""}
              onChange={(v) => change({ concurrent: Number(v) || null })}
            />
          </Pair>
          <Pair>
            {box("Strict limits", STRICT, p.strict, (on) => ({ strict: on || undefined }))}
            {box("Reserve the maximum cost", "Each call reserves the cost of its longest possible response, instead of a typical one.", !!p.holds, (on) => ({ holds: on ? "full" : undefined }))}
          </Pair>
        </RuleGroup>
        <RuleGroup id="exceeded" title="When a budget is exceeded" hint="The call is refused at once" of={{ wait_for_approval_ms: p.wait_for_approval_ms, fallbacks: p.fallbacks }}>
          <Pair>
            <NumberInput label="Wait for approval" placeholder="No wait: calls are refused at once" suffix=" minutes" min={0} max={30} decimalScale={1} value={p.wait_for_approval_ms ? p.wait_for_approval_ms / 60_000 : ""}
              onChange={(v) => change({ wait_for_approval_ms: Math.round(Number(v) * 60_000) || undefined })} />
            {!!p.wait_for_approval_ms && box("Only members wait", "Calls with shared keys, such as an application’s key, do not wait for approval. If they exceed a budget, they are refused at once.", p.wait_own_keys_only, (on) => ({ wait_own_keys_only: on || undefined }))}
          </Pair>
          <Fallbacks value={p.fallbacks} onChange={(fallbacks) => change({ fallbacks })} />
        </RuleGroup>
        <RuleGroup id="content" title="Content" hint="No guardrails, and stored objects are private"
          of={{ guardrails: p.guardrails, confine_objects: p.confine_objects, share_objects: p.share_objects }}>
          <GuardrailField value={p.guardrails ?? []} onChange={(ids) => change({ guardrails: ids })} />
          {whole && box(
            "Let keys use all of the account’s stored objects",
            "When this is off, a key can use only the files, batches and stored responses that were created in its own part of the account.",
            p.share_objects,
            (on) => ({ share_objects: on || undefined, confine_objects: undefined }),
          )}
          {box(
            "Keep stored objects private",
            "Keys from other parts of the account cannot use the files, batches or stored responses, even if another policy allows it.",
            p.confine_objects,
            (on) => ({ confine_objects: on || undefined, share_objects: undefined }),
          )}
        </RuleGroup>
        <RuleGroup id="unpriced" title="Calls without a price" hint="Refused wherever a dollar budget is set to “Refuse calls”"
          of={{ refuse_unpriced_tools: p.refuse_unpriced_tools, allow_unpriced: p.allow_unpriced }}>
          {box("Refuse hosted tools without a price", "When this is off, calls that use such tools are allowed, and their cost is marked as uncertain.", p.refuse_unpriced_tools, (on) => ({ refuse_unpriced_tools: on || undefined }))}
          {whole && box("Allow calls without a price", "Allows calls to models that have no price, even if a dollar budget is set to “Refuse calls”. The cost of these calls is marked as uncertain. They are still refused if strict limits apply, or if the cluster’s operator has set a limit on the provider.", p.allow_unpriced, (on) => ({ allow_unpriced: on || undefined, refuse_unpriced: undefined }))}
        </RuleGroup>
        {mayBecomePlan && (
          <RuleGroup id="plan" title="Plan" hint="No allowance of credits" of={{ allowance: plan.allowance }}>
            {plan.fields}
          </RuleGroup>
        )}
      </div>
      {!valid && (plan.valid || !isPlan) && <Text size="sm" c="dimmed" role="status">Complete or remove what you have added under “{plan.valid ? incomplete : "Plan"}”.</Text>}
      {valid && rules(body).length > 0 && <Replay id={id || "new"} policy={body} bindings={applies.bindings} />}
      <SaveButtons save={save} label={was ? "Save" : "Create"} disabled={!id || !valid || (isNewPlan && !plan.allowance)} close={close} />
      {valid && <SameSteps steps={steps} />}
    </FormDialog>
  );
}

const Pair = ({ children }: { children: ReactNode }) => <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">{children}</SimpleGrid>;

const hostedMCP = "hosted:mcp";

/** The servers that providers call by themselves are one item of the lists of tools. */
function HostedMCP({ tools = {}, onChange }: { tools: Policy["tools"]; onChange: (tools: Policy["tools"]) => void }) {
  const { allow = [], block = [] } = tools, everything = (list: string[]) => list.includes("*");
  const implied = everything(block) || (allow.length > 0 && !everything(allow) && !allow.includes(hostedMCP));
  return (
    <Check label="Refuse hosted MCP tools" description={implied ? "The tool lists above already refuse hosted MCP tools." : "Providers call these MCP servers directly, bypassing the gateway."} disabled={implied} checked={implied || block.includes(hostedMCP)}
      onChange={(on) => onChange({ allow, block: on ? [...block, hostedMCP] : block.filter((item) => item !== hostedMCP) })} />
  );
}

/** The budget of a policy for everybody is easily taken for one each. */
export function OnePot() {
  return (
    <Warning>
      <b>The whole account shares this policy’s budget.</b> To give each member or key its own, use a{" "}
      <To page="budgets" q={{ view: "defaults" }} c="inherit" underline="always">default budget</To>.
    </Warning>
  );
}

/** The command that sets a policy. It is left out where flags might not say all of it. */
function command(account: string, id: string, p: Policy, replace: boolean): string | undefined {
  const budget = budgetOptions(p.budgets ?? []);
  const rate = rateFlags(p.rate_limits);
  if (!budget || !rate) return undefined;
  return `policy set ${quote(account)} ${quote(id)}${flags({
    replace,
    name: p.name, "allow-model": p.models?.allow, "block-model": p.models?.block, "allow-provider": p.providers?.allow, "block-provider": p.providers?.block, "allow-tool": p.tools?.allow, "block-tool": p.tools?.block, "allow-ip": p.ips?.allow, "block-ip": p.ips?.block, "allow-member": p.members?.allow, "deny-member": p.members?.deny,
    rate, ...budget,
    ...(p.allowance && allowanceFlags(p.allowance)),
    concurrent: p.concurrent, observe: p.mode === "observe", strict: p.strict, "full-holds": !!p.holds, default: p.default, "forbid-child-keys": p.forbid_child_keys, "confine-objects": p.confine_objects, "named-entities": p.named_entities,
    "no-confine-objects": p.share_objects,
    "forbid-premium-tiers": p.forbid_premium_tiers,
    "max-key-days": p.max_key_days,
    "models-except": p.models_except, guardrail: p.guardrails, "wait-for-approval": p.wait_for_approval_ms && `${p.wait_for_approval_ms / 1000}s`, "wait-own-keys-only": p.wait_own_keys_only,
    fallback: p.fallbacks?.map((f) => `${f.from}=${f.to}`), "allow-unpriced": p.allow_unpriced, "refuse-unpriced": p.refuse_unpriced, "refuse-unpriced-tools": p.refuse_unpriced_tools,
  })}`;
}
