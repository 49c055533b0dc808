// The switch under which limits only record what they would refuse. A forgotten one gives usage away, so it is shown with its age.
import { Button, Radio, Stack } from "@mantine/core";
import { useState } from "react";
import { To } from "../address";
import { get } from "../api/client";
import { put, send } from "../api/edit";
import { useChain, useMay, useMe } from "../api/me";
import { useAccount, useAsk, useChange, type Kin } from "../api/queries";
import { fromNow } from "../api/time";
import { place } from "../place";
import { FormDialog, SaveButtons } from "./Form";
import { WritePreview } from "./Preview";
import { quote, Same } from "./Same";
import { Note } from "./Say";

type Switched = Pick<Kin, "id" | "name" | "observe" | "observe_since">;

const positions = {
  observe: { value: true, cli: "--observe" },
  enforce: { value: false, cli: "--enforce" },
  follow: { value: null, cli: "--remove observe" },
};
type Position = keyof typeof positions;

const shownOnOverview = 3;

function positionOf({ observe }: Switched): Position {
  if (observe == null) return "follow";
  return observe ? "observe" : "enforce";
}

export function useMaySwitch(entity: string): boolean {
  const writesEntity = useMay("entity:write", entity);
  const writesBudgets = useMay("assignment:write", entity);
  return writesEntity && writesBudgets && !place.root;
}

export function SwitchForm({ of, first, close }: { of: Switched; first?: Position; close: () => void }) {
  const { id: account } = useAccount();
  const [position, setPosition] = useState(first ?? positionOf(of));
  const { value, cli } = positions[position];
  const write = {
    ...put(["accounts", account, "entities"], { entities: [{ id: of.id, observe: value }] }),
    only: ["observe"],
  };
  const call = { method: "POST", path: "/v1/edit", body: write };
  const save = useChange(() => send(write), close);
  const isChanged = position !== positionOf(of);
  return (
    <FormDialog title={`Enforcement for ${of.name || of.id}`} close={close} submit={() => save.mutate(undefined)}>
      <Radio.Group
        label="Budgets, credits and rate limits here and below"
        value={position}
        onChange={(chosen) => setPosition(chosen)}
      >
        <Stack gap="xs" mt="xs">
          <Radio
            value="observe"
            label="Only record"
            description="Calls over a limit are allowed, and raise no alert. The excess is not owed or carried over to the next period."
          />
          <Radio value="enforce" label="Refuse calls" />
          {of.id !== account && <Radio value="follow" label="Same as the level above" />}
        </Stack>
      </Radio.Group>
      <WritePreview write={isChanged && write} only={["stops_callers", "lifts_limit"]} />
      <SaveButtons save={save} label="Save" disabled={!isChanged} close={close} />
      <Same cli={`entity set ${quote(account)} ${quote(of.id)} ${cli}`} call={call} previewed />
    </FormDialog>
  );
}

/** `enforces` is what the button switches: the same entity, or one below it. */
function Banner({ of, enforces = of }: { of: Switched; enforces?: Switched }) {
  const [isOpen, setOpen] = useState(false);
  const may = useMaySwitch(enforces.id);
  const readsUsage = useMay("ledger:read", enforces.id);
  return (
    <div className="stopped observing" role="status" aria-label="Only recording">
      <span>
        <b>Limits at and below {of.name || of.id} only record,</b> so they refuse no call. This began{" "}
        {fromNow(of.observe_since!)}.{" "}
        {readsUsage && (
          <To page="refusals" q={{ entity: enforces.id }}>
            See what they would refuse
          </To>
        )}
      </span>
      {may && (
        <Button variant="default" onClick={() => setOpen(true)}>
          Enforce
        </Button>
      )}
      {isOpen && <SwitchForm of={enforces} first="enforce" close={() => setOpen(false)} />}
    </div>
  );
}

/** Says so if the nearest switch at or above an entity only records. A customer's view does not learn that. */
export function Observing({ entity }: { entity: string }) {
  const chain = useChain(entity).data?.items ?? [];
  const nearest = chain.findLast((k) => k.observe != null);
  if (!nearest?.observe || place.root) return null;
  return <Banner of={nearest} enforces={chain.at(-1)} />;
}

export function AllObserving() {
  const enabled = useMe().can("entity:read") && !place.root;
  const { data } = useAsk(
    ["observing"],
    (account) => get("/v1/accounts/{account}/entities", { account }, { observing: true }),
    { enabled, refetchInterval: false },
  );
  const all = data?.items.filter((e) => e.observe && !e.archived) ?? [];
  const others = all.length - shownOnOverview;
  return (
    <>
      {all.slice(0, shownOnOverview).map((e) => (
        <Banner key={e.id} of={{ ...e, name: e.name ?? "" }} />
      ))}
      {others > 0 && (
        <Note>{`${data?.next ? "At least " : ""}${others} more teams or customers are set to “Only record”.`}</Note>
      )}
    </>
  );
}
