// Asks before something that ends the work of others, and says with numbers what will happen.
import { Button, Group, Modal, Stack, Text } from "@mantine/core";
import type { UseMutationResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { show } from "../api/amount";
import type { Problem } from "../api/client";
import { send, type Write } from "../api/edit";
import { useChain, useMay } from "../api/me";
import { useAsk, useChange, type Balance } from "../api/queries";
import { span } from "../api/time";
import { top } from "../api/top";
import { count } from "../api/words";
import { Failure } from "./Say";
import { Same } from "./Same";

type Props = {
  title: string; action: string; calm?: boolean; disabled?: boolean; close: () => void; children: ReactNode;
  /** It sends the call that it shows, unless it is given a change of its own. */
  same: Parameters<typeof Same>[0]; change?: UseMutationResult<unknown, Problem, void>; then?: () => void;
};

export function Confirm({ title, action, calm, disabled, close, change: own, then, same, children }: Props) {
  const shown = useChange<void, unknown>(() => send(same.call as Write), then);
  const change = own ?? shown;
  return (
    <Modal opened onClose={close} title={title}>
      <Stack gap="sm">
        <Text size="sm" component="div">{children}</Text>
        <Failure error={change.error} />
        <Group justify="end">
          <Button variant="default" onClick={close} data-autofocus>Cancel</Button>
          <Button color={calm ? undefined : "red"} disabled={disabled} loading={change.isPending} onClick={() => change.mutate(undefined, { onSuccess: close })}>{action}</Button>
        </Group>
        <Same {...same} />
      </Stack>
    </Modal>
  );
}

const days = 30;

/** What stops when nobody below an entity may call any more: the keys in use, their calls, and what calls under way hold. */
export function WhatStops({ entity }: { entity: string }) {
  const lately = { ...span("day", "UTC"), from: new Date(Math.floor(Date.now() / 86_400_000 - days) * 86_400_000) };
  const used = useAsk(["stops", entity], (a) => top(a, lately, { by: "key", entity, limit: 50 }), { refetchInterval: false, enabled: useMay("ledger:read", entity) });
  const own = useChain(entity);
  if (!used.data) return null;
  const keys = Number(used.data.groups), calls = Number(used.data.total.events);
  const withKeys = keys ? <>, with <b>{count(keys, "key")}</b></> : null;
  const verb = calls === 1 ? "was" : "were";
  const charged = <><b>{count(calls, "call")}</b> {verb} charged to it in the last {days} days{withKeys}. Further calls are refused.</>;
  return (
    <ul className="says">
      <li>{calls ? charged : `No call was charged to it in the last ${days} days.`}</li>
      <li><Held budgets={own.data?.items.at(-1)?.budgets ?? []} /></li>
    </ul>
  );
}

/** What becomes of calls that have begun. */
export function Held({ budgets }: { budgets: Balance[] }) {
  const held = budgets.filter((b) => Number(b.reserved) > 0).map((b) => show(b.capability, b.reserved) + (b.capability === "usd" ? "" : ` ${b.capability.replaceAll("_", " ")}`));
  return held.length ? <>Calls in progress, for which {[...new Set(held)].join(" and ")} {held.length === 1 ? "is" : "are"} reserved, are still charged.</> : <>Calls in progress are still charged.</>;
}
