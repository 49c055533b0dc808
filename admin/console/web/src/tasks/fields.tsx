// The fields that several tasks have.
import { Textarea, TextInput } from "@mantine/core";
import { useState } from "react";
import { readAddresses } from "../api/addresses";
import { parseAmount, typed } from "../api/amount";
import { useInheritedDefaults, type Default } from "../api/defaults";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { stoppedByDefault } from "../api/stops";
import { perPeriod } from "../api/words";
import { Field } from "../parts/controls";
import { DefaultReplay } from "../parts/DefaultReplay";
import { useFirstOfType } from "../parts/EntityField";
import { useTypes } from "../parts/useTypes";
import { maxInvited } from "../pages/members/InviteMany";
import { defaultStep } from "./steps";
import { usualThresholds } from "../api/thresholds";

/** An amount of dollars above 0, which follows `initial` until somebody types. blank: it begins empty, which is no error yet. */
export function useDollars(initial: string, { optional = false, first = false, blank = false } = {}) {
  const [changed, setText] = useState<string>();
  const text = changed ?? initial, amount = parseAmount("usd", text) || undefined;
  const valid = !!amount || (optional && !text.trim());
  const field = (label: string, unit: string, description?: string) => (
    <Field label={label} description={description} inputWrapperOrder={["label", "input", "description", "error"]} unit="usd" rightSection={<small>{unit}</small>} rightSectionWidth={72} rightSectionPointerEvents="none"
      data-autofocus={first || undefined} placeholder={optional ? "No limit" : undefined} value={text} onChange={setText} onFocus={(e) => e.currentTarget.select()} error={!valid && !(blank && !text) && "Enter an amount above 0, such as 20."} />
  );
  return { field, valid, amount: amount as unknown as number | undefined }; // it is sent with every digit
}

/** Email addresses, as a mail program or a spreadsheet gives them. */
export function useEmails() {
  const [text, setText] = useState("");
  const { emails, fault: unread } = readAddresses(text);
  const fault = emails.length > maxInvited ? `Invite at most ${maxInvited} at once` : unread;
  const common = { value: text, error: fault, onChange: (e: { currentTarget: { value: string } }) => setText(e.currentTarget.value) };
  return {
    emails, valid: !fault,
    one: (label: string, description?: string) => <TextInput label={label} description={description} inputWrapperOrder={["label", "input", "description", "error"]} inputMode="email" placeholder="ada@acme.test" {...common} />,
    many: (label: string, description?: string) => <Textarea label={label} description={description} inputWrapperOrder={["label", "input", "description", "error"]} rows={2} placeholder="bob@acme.test, cleo@acme.test" {...common} />,
  };
}

/** The budget of a default that limits all of a member's dollars, if only in some teams. */
function mainOf(d: Default) {
  const dollars = d.budgets.filter((b) => b.capability === "usd" && !b.models?.length);
  return dollars.find((b) => b.limit != null) ?? dollars[0];
}

/** The defaults that give each member dollars, and the one of them that is for the whole account. */
export function useMemberDefaults() {
  const { id: account } = useAccount();
  const { data } = useInheritedDefaults(useMe().can("assignment:read"));
  const all = data?.items.filter((d) => d.subject === "member" && mainOf(d)) ?? [];
  const everybody = all.find((d) => (d.under ?? account) === account);
  const freeID = (id: string): string => (data?.items.some((d) => d.id === id) ? freeID(`${id}-2`) : id);
  /** Those that apply at the end of a path from the account, the nearest first. */
  const along = (path: string[]) => path.toReversed().flatMap((id) => all.filter((d) => (d.under ?? account) === id)).map((of) => ({ of, budget: mainOf(of)! }));
  return { known: !!data, all, along, everybody, budget: everybody && mainOf(everybody), freeID };
}

export const cadenceIn = (zone: string, every: "day" | "month") => (zone === "UTC" ? every : { every, timezone: zone });

/** What each member of the account may spend. It changes the default that says so, or makes one. */
export function useEverybody(more: Partial<Default> = {}) {
  const { id: account, zone } = useAccount();
  const { known, everybody, budget, freeID } = useMemberDefaults();
  const dollars = useDollars(budget?.limit != null ? typed("usd", budget.limit) : "20");
  const cadence = budget?.cadence ?? cadenceIn(zone, "day");
  const id = everybody?.id ?? freeID("everybody");
  const fresh = { capability: "usd", limit: dollars.amount ?? 0, cadence, alert_thresholds: usualThresholds };
  const body: Default = {
    subject: "member", ...everybody, ...more,
    budgets: everybody?.budgets.map((b) => (b === budget ? { ...b, limit: dollars.amount ?? 0 } : b)) ?? [fresh],
  };
  const lowered = !!budget && !!dollars.amount && dollars.amount < (budget.limit ?? Infinity);
  return {
    valid: known && dollars.valid, unit: perPeriod(cadence), step: defaultStep(account, id, body, everybody),
    field: (
      <>
        {dollars.field("Each member gets", perPeriod(cadence), "Across all of their keys.")}
        {known && <DefaultReplay of={{ subject: "member", budgets: [{ capability: "usd", limit: dollars.amount ?? 0, cadence }] }} />}
      </>
    ),
    check: async () => (lowered ? stoppedByDefault(account, everybody!, body) : undefined),
  };
}

/** Where the caller can add an entity of a type: the account, if the type allows that, and the entities that it allows. */
export function useParents(type: string) {
  const { id: account, name } = useAccount();
  const me = useMe();
  const types = useTypes();
  const found = types.find((t) => t.id === type);
  const allowed = found?.parents?.length ? found.parents : ["account", "org", "project"].filter((t) => t !== type);
  const entities = useFirstOfType(allowed.filter((t) => t !== "account")).items.map((e) => ({ value: e.id, label: e.name || e.id }));
  const own = me.holds("entity:write") ? entities : entities.filter((e) => me.places("entity:write").includes(e.value));
  return { exists: !!found, choices: [...(allowed.includes("account") && me.holds("entity:write") ? [{ value: account, label: name }] : []), ...own] };
}
