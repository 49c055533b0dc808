import { Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../address";
import { parseAmount, typed, toJSON } from "../api/amount";
import { hasCredits } from "../api/credits";
import { useMay } from "../api/me";
import { useAccount, useChange, useMainCapability } from "../api/queries";
import { periodOf } from "../api/time";
import { place } from "../place";
import { AlreadyUsed } from "./AlreadyUsed";
import { blank, BudgetAmount, budgetOf, BudgetOptions, hasOptions, thresholdsOf, type Draft } from "./BudgetFields";
import { Check } from "./controls";
import { EntityField } from "./EntityField";
import { FormDialog, SaveButtons } from "./Form";
import { allocatable, Available, measures, SetAside, useBudgetAbove, usePools } from "./Pool";
import { flags, quote, Same } from "./Same";
import { makeStrict, StrictBox, strictCommands } from "./Strict";
import { WhatIf } from "./WhatIf";
import { FollowsPeriod } from "./FollowsPeriod";
import { More } from "./More";
import { Taken } from "./Taken";
import { put, useCreation } from "../api/edit";

export function NewBudget({ entity: given, close }: { entity?: string; close: () => void }) {
  const { id: account, zone } = useAccount();
  const { set } = useAddress();
  const [chosen, setEntity] = useState<string>();
  const mayGiven = useMay("assignment:write", given); // a project's own budget is for the level above to set
  const entity = chosen ?? (given && mayGiven ? given : "");
  const main = useMainCapability();
  const first = usePools(place.root).own.find((b) => b.unallocated != null && !hasCredits(b));
  const [typedIn, setDraft] = useState<Draft>();
  const draft = typedIn ?? { ...blank(first && periodOf(first.cadence)), capability: first?.capability ?? main };
  const [ticked, setBackfill] = useState(true);
  const mayBackfill = draft.every !== "never";
  const wanted = ticked && mayBackfill;
  const limit = parseAmount(draft.capability, draft.text);
  const { pools, own } = usePools(entity);
  const had = own.find((b) => measures(b, draft.capability, draft.every, draft.models));
  const above = useBudgetAbove(entity, draft.capability, draft.every, draft.models);
  const [allocating, setAllocating] = useState(false);
  const pool = allocating ? pools.find((b) => b.assignment === above?.assignment) : undefined;
  // A new allocation that counts its usage so far takes that usage off the rest.
  const most = pool && (wanted && !had ? BigInt(pool.unallocated!) : allocatable(pool)) + BigInt(had?.limit ?? 0);
  const top = !!place.root && entity === place.root;
  const refused = top || (most !== undefined && limit !== undefined && limit > most);
  const ofPool = allocating && above && !hasCredits(above) ? { cadence: above.cadence } : undefined;
  const allocation = allocating && above ? { mode: "allocated" as const, ...ofPool } : undefined;
  const budget = { ...budgetOf(draft, zone), entity, backfill: mayBackfill && !wanted ? false : undefined, ...allocation };
  const { timezone, anchor } = (typeof budget.cadence === "string" ? {} : budget.cadence) as { timezone?: string; anchor?: string };
  const body = { assignments: [budget] };
  const [strict, setStrict] = useState(false);
  const offersStrict = useMay("policy:write", entity || undefined) && !draft.soft && !place.root;
  const call = { ...put(["accounts", account, "assignments"], body), create_only: true };
  const creation = useCreation(toJSON([entity, budget.capability, budget.cadence, budget.models]));
  const taken = creation.taken && (
    <Taken says="A budget with this metric and period already exists here." by="budget" page="budgets" q={{ entity }} />
  );
  const create = useChange(async (_: void, account) => {
    await creation.send(call);
    if (strict && offersStrict) await makeStrict(account, entity);
  }, () => set({ new: undefined, entity }, { replace: true }));
  const more = strict && offersStrict ? strictCommands(account, entity || "ENTITY") : undefined;
  const cli = `budget set ${quote(account)} ${quote(entity || "ENTITY")} ${quote(draft.capability)} ${limit === undefined ? "LIMIT" : typed(draft.capability, limit)}${flags({
    every: draft.every, timezone: (timezone !== "UTC" || zone !== "UTC") && timezone, anchor, mode: allocation?.mode, models: draft.models.join(), soft: draft.soft, "no-backfill": mayBackfill && !wanted, "alert-thresholds": budget.alert_thresholds?.join(),
  })}`;
  return (
    <FormDialog title="New budget" size="lg" close={close} submit={() => create.mutate()}>
      <EntityField label="For" placeholder="A team, a key, a customer…" value={entity} onChange={setEntity} error={top ? "You cannot add a budget at this level. Choose a team or user below it." : taken} required data-autofocus={!given || undefined} />
      <BudgetAmount value={draft} onChange={setDraft} autoFocus={!!given} />
      {!had && !ofPool && <FollowsPeriod entity={entity} budgets={[budget]} />}
      {above && <SetAside from={above} checked={allocating} onChange={setAllocating} />}
      {pool && <Available pool={pool} most={most!} asked={limit} />}
      <More isSet={hasOptions(draft) || !ticked || strict} hasError={!thresholdsOf(draft)}>
        <BudgetOptions value={draft} onChange={setDraft} />
        <Check
          label="Count usage so far this period"
          description={!mayBackfill && "A budget that never resets counts calls from now on."}
          checked={wanted}
          disabled={!mayBackfill}
          onChange={setBackfill}
        />
        {offersStrict && <StrictBox checked={strict} onChange={setStrict} />}
      </More>
      {entity && limit !== undefined && !draft.soft && draft.every !== "never" && <WhatIf of={{ entity, capability: draft.capability, cadence: budget.cadence, models: budget.models, limit }} />}
      {limit !== undefined && <AlreadyUsed entity={entity} budgets={[budget]} backfill={wanted} />}
      <SaveButtons save={create} label="Create" disabled={!entity || limit === undefined || refused || !thresholdsOf(draft)} close={close} />
      <Text size="xs" c="dimmed">
        This is one shared budget for everything under your selection. Higher-level budgets apply too.
        To give each {place.root ? "user" : "member, key"} or team its own, use a <To page="budgets" q={{ view: "defaults" }}>default budget</To>.
      </Text>
      <Same cli={cli + (more?.cli ?? "")} further={more?.calls} call={call} />
    </FormDialog>
  );
}
