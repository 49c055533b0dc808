// The one way to a limit of a person, a key, a team or a customer. Whoever cannot change any may ask for more.
import { Button, Loader, Modal, SegmentedControl, Select } from "@mantine/core";
import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Activity, useState, type ReactNode } from "react";
import { mayChange, remainingOf, useLimits, type Holder, type Limit } from "../../api/limits";
import { useMe } from "../../api/me";
import { useNames } from "../../api/names";
import { budgetName, noun } from "../../api/words";
import { AskForMore } from "./AskForMore";
import { LimitForm } from "./LimitForm";

type Props = {
  of: Holder;
  /** The budget that has refused a call, and the limit that the call would have needed. */
  refused?: { budget: string; needs?: bigint };
  /** A team's form for what each of its members gets. */
  eachMember?: (close: () => void) => ReactNode;
  /** The page has another main button. */
  secondary?: boolean;
};

const whoseLimit = [
  { value: "shared", label: "The whole team" },
  { value: "each", label: "Each member" },
];

export function ChangeLimit({ of, refused, eachMember, secondary }: Props) {
  const me = useMe();
  const queries = useQueryClient();
  const [isOpen, setOpen] = useState(false);
  const [whose, setWhose] = useState("shared");
  const [hasSeenEach, setSeenEach] = useState(false);
  if (whose === "each" && !hasSeenEach) setSeenEach(true);
  const [chosen, choose] = useState(refused?.budget ?? null);
  // The dialog states what is used, and a change that was just saved may have replaced the budget.
  const refresh = useMutation({ mutationFn: () => queries.invalidateQueries(), onSettled: () => setOpen(true) });
  const limits = useLimits(of);
  const { name } = useNames(limits.own.flatMap((l) => [l.entity, ...(l.scope ?? [])]));
  const changeable = limits.own.filter(mayChange);
  const isAnothers = !!of.member && of.member !== me.member; // nobody asks for a colleague
  const mayAsk = me.can("request:write") && !isAnothers;
  const askable = limits.own.filter((l) => mayAsk && !l.soft && !l.prepaid && l.total !== undefined);
  const offered = changeable.length ? changeable : askable;
  const limit = offered.find((l) => l.id === chosen) ?? offered[0];
  if (!limit) return null;
  if (isOpen && chosen !== limit.id) choose(limit.id); // calls change the order of the budgets
  const needs = limit.id === refused?.budget ? refused.needs : undefined;

  function labelOf(l: Limit): string {
    if (!l.id) return `All ${noun(l.capability)} (no limit yet)`;
    const label = budgetName({ ...l, credit_remaining: l.prepaid ? 0 : undefined });
    const places = [...(l.subject && offered.some((o) => o.entity !== l.entity) ? [l.entity] : []), ...(l.scope ?? [])];
    return [label, ...places.map(name)].join(" in ") + (l.policy ? ", from a policy" : "");
  }
  function open() {
    choose(refused?.budget ?? null);
    setWhose("shared");
    setSeenEach(false);
    refresh.mutate();
  }
  const close = () => setOpen(false);
  const budgets = offered.map((l) => ({ value: l.id, label: labelOf(l) }));
  const choice = offered.length > 1 && <Select label="Budget" value={limit.id} onChange={choose} data={budgets} />;
  const asked = { ...limit, assignment: limit.id, limit: limit.total, resets_at: limit.resetsAt };
  const sets = changeable.length > 0;
  return (
    <>
      <Button
        variant={secondary ? "default" : undefined}
        rightSection={refresh.isPending && <Loader size={12} color="currentColor" />}
        onClick={open}
      >
        {sets ? "Change limit" : "Ask for more"}
      </Button>
      {isOpen && !sets && (
        <AskForMore budget={{ ...asked, remaining: remainingOf(limit) }} needs={needs} close={close}>
          {choice}
        </AskForMore>
      )}
      {isOpen && sets && (
        <Modal opened onClose={close} title={`Change the limit of ${of.name}`} size={520}>
          {eachMember && (
            <SegmentedControl
              fullWidth
              mb="sm"
              aria-label="Whose limit"
              value={whose}
              onChange={setWhose}
              data={whoseLimit}
            />
          )}
          <Activity mode={whose === "each" ? "hidden" : "visible"}>
            <LimitForm limit={limit} limits={limits} needs={needs} close={close}>
              {choice}
            </LimitForm>
          </Activity>
          {hasSeenEach && <Activity mode={whose === "each" ? "visible" : "hidden"}>{eachMember?.(close)}</Activity>}
        </Modal>
      )}
    </>
  );
}
