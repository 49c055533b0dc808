import { NumberInput, Select, SimpleGrid, Text } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../../api/amount";
import { useNamedEdit } from "../../api/edit";
import { each, useDefaults, type Default } from "../../api/defaults";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { stoppedByDefault } from "../../api/stops";
import { periodOf } from "../../api/time";
import { limitText, slug } from "../../api/words";
import { budgetOptions, useBudgetList } from "../../parts/BudgetFields";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Check, Field } from "../../parts/controls";
import { DefaultReplay } from "../../parts/DefaultReplay";
import { EntityField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { flags, quote, replacing, Same } from "../../parts/Same";
import { useOfferedTypes, useTypesInView } from "../../parts/useTypes";
import { FollowsPeriod } from "../../parts/FollowsPeriod";
import { More } from "../../parts/More";
import { place } from "../../place";
import { Taken } from "../../parts/Taken";

const subjects = { member: "Each member", end_user: "Each end user", session: "Each agent session" };
const hints: Record<string, string> = {
  "subject:member": "Counts all of a member’s personal keys together.",
  "subject:end_user": "Bursar identifies the end user by the request’s user or safety_identifier field, or by its Bursar-Subjects header.",
  "subject:session": "Bursar identifies the session by the coding agent’s session header, or by the Bursar-Subjects header.",
  "tag:": "From the Bursar-Subjects header, such as task=42.",
};

function kindOf({ type, subject = "" }: Default): string {
  if (type) return `type:${type}`;
  return subject in subjects ? `subject:${subject}` : "tag:";
}

/** close gets the id of the default that was saved. */
export function DefaultForm({ of: was, close }: { of?: Default; close: (id?: string) => void }) {
  const { id: account } = useAccount();
  const me = useMe();
  const whole = me.holds("assignment:write");
  // Under their own project, its admin may only write a default for a type.
  const project = was || whole || place.root ? undefined : me.roles.find((h) => h.role === "project_admin")?.entity;
  const allTypes = useOfferedTypes(was?.type);
  const inView = useTypesInView();
  const types = place.root ? [...inView, ...allTypes.filter((t) => !inView.some((used) => used.id === t.id))] : allTypes;
  const taken = useDefaults().data?.items.map((d) => d.id) ?? [];
  const [chosenKind, setKind] = useState(was && kindOf(was));
  const usualInView = inView[0] ? `type:${inView[0].id}` : "subject:end_user";
  const usual = project ? "type:key" : "subject:member";
  const kind = chosenKind ?? (place.root ? usualInView : usual);
  // Ids are those of the whole account, so a customer's must not be another's.
  const [idInView] = useState(() => (place.root ? `view-${crypto.getRandomValues(new BigUint64Array(1))[0]!.toString(36)}` : undefined));
  const [tag, setTag] = useState(was?.subject ?? "");
  const [under, setUnder] = useState(was?.under === account ? "" : (was?.under ?? project ?? place.root));
  const [max, setMax] = useState<number | string>(was?.max ?? "");
  const [idle, setIdle] = useState<number | string>(was?.idle_days ?? "");
  const [lead, setLead] = useState(was?.approval_limits?.usd ? typed("usd", was.approval_limits.usd) : "");
  const [typedID, setID] = useState<string>();
  const list = useBudgetList(was?.budgets, { required: true, every: place.root ? "month" : "day" });
  const name = kind.slice(kind.indexOf(":") + 1) || tag;
  const who = kind.startsWith("type:") ? { type: name } : { subject: name, max: Number(max) || undefined, idle_days: Number(idle) || undefined };
  const id = was?.id ?? idInView ?? typedID ?? slug(`${under} each ${name}`);
  const budgets = list.budgets.map((b) => ({ ...b, alert_thresholds: b.alert_thresholds?.length ? b.alert_thresholds : undefined }));
  const hasLeads = kind === "subject:member" || kind.startsWith("type:");
  const delegates = !place.root && hasLeads && budgets.some((b) => b.capability === "usd");
  const leadLimit = delegates ? parseAmount("usd", lead) : undefined, wrongLead = delegates && lead !== "" && !leadLimit;
  const limits = Object.entries({ ...was?.approval_limits, usd: leadLimit as unknown as number }).filter(([capability, n]) => n && budgets.some((b) => b.capability === capability));
  const [countsSoFar, setCountsSoFar] = useState(true);
  const backfill = was ? undefined : countsSoFar;
  const body: Default = {
    under: under || undefined,
    ...who,
    budgets,
    backfill: backfill ? undefined : backfill, // it is the default
    approval_limits: limits.length ? Object.fromEntries(limits) : undefined,
  };
  const form = useNamedEdit(!!was, body, id);
  const save = useCheckedSave({
    of: [id, body], then: () => close(id), check: was && ((a) => stoppedByDefault(a, was, body)),
    save: (a) => form.save(["accounts", a, "defaults", id]),
  });
  const wrongTag = kind === "tag:" && !/^[a-z0-9_]{1,32}$/.test(tag), duplicate = !was && !form.wasSent && taken.includes(id);
  const tooHigh = !!project && !kind.startsWith("type:") && under === project && me.places("assignment:write").length === 1;
  // The command has one --timezone for all budgets.
  const zones = [...new Set(budgets.filter((b) => periodOf(b.cadence) !== "never").map((b) => (typeof b.cadence === "string" ? "UTC" : (b.cadence.timezone ?? "UTC"))))];
  const budget =
    zones.length > 1
      ? undefined
      : budgetOptions(
          budgets.map((b) =>
            typeof b.cadence === "string" ? b : { ...b, cadence: { ...b.cadence, timezone: undefined } },
          ),
        );
  const showsDuplicate = duplicate && list.valid; // the ID is suggested, so the error waits for a limit
  const isTaken = showsDuplicate || form.taken;
  const hasOptions = list.isSet || !countsSoFar || lead !== "" || max !== "" || idle !== "";
  const nameError = isTaken && (
    <Taken says="A default budget has this ID already. Edit that budget, or choose another ID." by="default" page="budgets" q={{ view: "defaults", default: id }} />
  );
  return (
    <FormDialog title={was ? `Edit “Each ${each(was)}”` : "New default budget"} size="lg" close={() => close()} submit={save.submit}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <Select label="For" data-autofocus={was ? undefined : true} value={kind} disabled={!!was} onChange={(v) => v && setKind(v)} data={[
          ...Object.entries(subjects).map(([value, label]) => ({ value: `subject:${value}`, label })), { value: "tag:", label: "Each value of a tag" }, { value: "type:key", label: "Each key" },
          ...types.map((t) => ({ value: `type:${t.id}`, label: `Each ${(t.name || t.id).toLowerCase()}` })),
        ]} />
        <EntityField label="Under" placeholder={whole ? "The whole account" : kind.startsWith("type:") ? "Your team, or a part of it" : "A part of your team"} required={!whole} disabled={!!was} value={under} onChange={setUnder} />
      </SimpleGrid>
      {hints[kind] && !place.root && <Text size="xs" c="dimmed" mt={-6}>{hints[kind]}</Text>}
      {tooHigh && <Text size="sm" role="alert">Only a higher-level admin can set this default budget for your whole team. Choose a part of the team, or set a default budget for each key instead.</Text>}
      {kind === "tag:" && <Field label="Tag" placeholder="task" required disabled={!!was} value={tag} onChange={setTag} error={tag && wrongTag && "Use up to 32 lowercase letters, digits and underscores."} />}
      {list.first}
      {!was && <FollowsPeriod entity={under} budgets={budgets} />}
      {!wrongTag && <DefaultReplay of={body} />}
      <More isSet={hasOptions} hasError={list.hasError || wrongLead || isTaken}>
        {list.fields}
        {!was && (
          <Check
            label="Count usage so far this period"
            description="This option does not affect budgets that never reset. They count only new calls."
            checked={countsSoFar}
            onChange={setCountsSoFar}
          />
        )}
        {delegates && <Field label="Leads may approve up to" description={`The most that a team’s lead or team admins can add to one ${name}’s budget in each period.`} placeholder="Only owners approve" unit="usd"
          value={lead} onChange={setLead} error={wrongLead && "Enter an amount above 0, such as 50."} />}
        {"subject" in who && !place.root && (
          <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
            <NumberInput label="Maximum count" description="At most this many values of the tag get budgets. After that, calls with a new value are refused" placeholder="100,000" min={1} max={10_000_000} thousandSeparator="," allowDecimal={false} hideControls value={max} onChange={setMax} />
            <NumberInput label="Idle days" description="A budget is removed after this many days without spend, unless it has spend in its current period, a changed limit or credits" placeholder="35" min={1} max={3650} allowDecimal={false} hideControls value={idle} onChange={setIdle} />
          </SimpleGrid>
        )}
        {!was && !place.root && <Field label="ID" required value={id} onChange={setID} error={nameError} />}
      </More>
      {list.valid && name && <Text size="sm" role="status">Each {each(who)} gets <b>{budgets.map(limitText).join(" and ")}</b>, new ones included.{was && " The change applies at once. Usage so far is kept."}</Text>}
      <SaveButtons save={save} label={was ? "Save" : "Create"} disabled={!id || !list.valid || wrongTag || wrongLead || duplicate || tooHigh || (!whole && !under)} close={() => close()} />
      {list.valid && <Same cli={was?.team_limits?.length ? undefined : budget && `default set ${quote(account)} ${quote(id || "ID")}${flags({ type: body.type, subject: body.subject, under, ...budget, timezone: (zones[0] !== "UTC" || !!was) && zones[0], "customer-managed": was?.customer_managed, "no-backfill": backfill === false, max: body.max, "idle-days": body.idle_days, "approval-limit": limits.map(([capability, n]) => `${capability}=${typed(capability, n)}`) })}${replacing(form.how)}`}
        call={{ method: "PUT", path: `/v1/accounts/${account}/defaults/${id || "ID"}`, ...form.how, body }} />}
    </FormDialog>
  );
}
