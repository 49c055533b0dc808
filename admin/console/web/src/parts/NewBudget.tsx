import { Button, Checkbox, Group, Modal, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../address";
import { parseAmount, typed } from "../api/amount";
import { api, take } from "../api/client";
import { useMay } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { place } from "../place";
import { blank, BudgetFields, budgetOf } from "./BudgetFields";
import { EntityField } from "./EntityField";
import { flags, quote, Same } from "./Same";
import { Failure } from "./Say";
import { WhatIf } from "./WhatIf";

export function NewBudget({ entity: given, close }: { entity?: string; close: () => void }) {
  const { id: account, zone } = useAccount();
  const { set } = useAddress();
  const [chosen, setEntity] = useState<string>();
  const mayGiven = useMay("assignment:write", given); // a project's own budget is for the level above to set
  const entity = chosen ?? (given && mayGiven ? given : "");
  const [draft, setDraft] = useState(blank);
  const [wanted, setBackfill] = useState(true);
  const limit = parseAmount(draft.capability, draft.text);
  const budget = { ...budgetOf(draft, zone), entity, backfill: wanted, alert_thresholds: [50, 80, 100] };
  const body = { assignments: [budget] };
  const create = useChange((_: void, account) => take(api.PUT("/v1/accounts/{account}/assignments", { params: { path: { account } }, body })), () => set({ new: undefined, entity }, { replace: true }));
  const cli = `budget set ${quote(account)} ${quote(entity || "ENTITY")} ${draft.capability} ${limit === undefined ? "LIMIT" : typed(draft.capability, limit)}${flags({
    every: draft.every, timezone: typeof budget.cadence !== "string" && zone, models: draft.models.join(), soft: draft.soft, backfill: budget.backfill, "alert-thresholds": "50,80,100",
  })}`;
  return (
    <Modal opened onClose={close} title="New budget" size="lg" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); create.mutate(); }}>
        <Stack gap="sm">
          <EntityField label="For" placeholder="A team, a project, a user, a key…" value={entity} onChange={setEntity} required data-autofocus={!given || undefined} />
          <BudgetFields value={draft} onChange={setDraft} autoFocus={!!given} />
          <Checkbox label="Count usage so far this period" checked={wanted} onChange={(e) => setBackfill(e.currentTarget.checked)} />
          {entity && limit !== undefined && !draft.soft && draft.every !== "never" && <WhatIf of={{ entity, capability: draft.capability, cadence: budget.cadence, models: budget.models, limit }} />}
          <Failure error={create.error} />
          <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={create.isPending} disabled={!entity || limit === undefined}>Create</Button></Group>
          <Text size="xs" c="dimmed">
            Everything below the entity shares this budget, and budgets above it apply too.
            {!place.root && <> To give each member, key or team its own, use a <To page="budgets" q={{ view: "defaults" }}>default budget</To>.</>}
          </Text>
          <Same cli={cli} call={{ method: "PUT", path: `/v1/accounts/${account}/assignments`, body }} />
        </Stack>
      </form>
    </Modal>
  );
}
