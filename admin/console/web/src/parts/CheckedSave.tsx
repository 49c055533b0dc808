// One rule for every form whose change can hurt: a check runs first, and what it objects to is shown before anything is
// saved. The user may then save anyway. A connection test and a look at who would be stopped are such checks.
import { Anchor, Text } from "@mantine/core";
import { type ReactNode } from "react";
import { toJSON } from "../api/amount";
import { useChange } from "../api/queries";
import { Warning } from "./Warning";

export type Objection = { title: string; says: ReactNode };

/** Whether the result of a change is an objection, so that nothing was saved. */
export const isObjection = (result: unknown) => !!(result as Objection | undefined)?.says;

type Options = {
  /** What the form would save. An objection goes away when this changes. */
  of: unknown;
  check?: (account: string) => Promise<Objection | undefined>;
  save: (account: string) => Promise<unknown>;
  then?: () => void;
};

export function useCheckedSave({ of, check, save, then }: Options) {
  const inputs = toJSON(of);
  const change = useChange(async ({ checked }: { checked: boolean; inputs: string }, account) => {
    const objection = checked ? await check?.(account) : undefined;
    if (!objection) await save(account);
    return objection;
  }, (objection) => { if (!objection) then?.(); }, (objection) => !objection);
  return {
    submit: () => change.mutate({ checked: true, inputs }),
    anyway: () => change.mutate({ checked: false, inputs }),
    cancel: change.reset,
    objection: change.variables?.inputs === inputs ? change.data : undefined,
    isPending: change.isPending, saved: change.isSuccess && !change.data, error: change.error,
  };
}

export type CheckedSave = ReturnType<typeof useCheckedSave>;

/** retry: for a cause outside the form, such as a server that was down. */
export function Objected({ to: { title, says }, retry }: { to: Objection; retry?: () => void }) {
  return (
    <Warning role="alert">
      <Text size="sm" fw={600}>{title}</Text>
      <Text size="sm" component="div">{says}</Text>
      {retry && <Anchor component="button" type="button" size="sm" c="inherit" underline="always" onClick={retry}>Check again</Anchor>}
    </Warning>
  );
}
