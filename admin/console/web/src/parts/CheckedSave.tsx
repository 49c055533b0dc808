// One rule for every form whose change can hurt: a check runs first, and what it objects to is shown before anything is
// saved. The user may then save anyway. A connection test and a look at who would be stopped are such checks.
import { Alert, Button, Group, Text } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import { useEffect, useRef, type ReactNode } from "react";
import { toJSON } from "../api/amount";
import { useChange } from "../api/queries";
import { Failure } from "./Say";

export type Objection = { title: string; says: ReactNode };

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
  }, (objection) => { if (!objection) then?.(); });
  return {
    submit: () => change.mutate({ checked: true, inputs }),
    anyway: () => change.mutate({ checked: false, inputs }),
    cancel: change.reset,
    objection: change.variables?.inputs === inputs ? change.data : undefined,
    pending: change.isPending, saved: change.isSuccess && !change.data, error: change.error,
  };
}

export type CheckedSave = ReturnType<typeof useCheckedSave>;

export function Objected({ to: { title, says } }: { to: Objection }) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => { box.current?.scrollIntoView({ block: "center" }); }, [title]); // the buttons of a long form stay in view without it
  return (
    <Alert ref={box} role="alert" className="objection" color="orange" variant="light" p="sm" icon={<IconAlertTriangle size={18} />}>
      <Text size="sm" fw={600}>{title}</Text>
      <Text size="sm" component="div">{says}</Text>
    </Alert>
  );
}

/** The end of such a form: the objection or the error, and the buttons. */
export function SaveButtons({ save, label, disabled, close }: { save: CheckedSave; label: string; disabled?: boolean; close: () => void }) {
  return (
    <>
      {save.objection && <Objected to={save.objection} />}
      {save.error && <div ref={bringIntoSight}><Failure error={save.error} /></div>}
      <Group justify="end" gap="xs" className="form-buttons">
        <Button variant="default" onClick={close}>Cancel</Button>
        {save.objection && <Button variant="default" onClick={save.anyway}>Save anyway</Button>}
        <Button type="submit" loading={save.pending} disabled={disabled}>{label}</Button>
      </Group>
    </>
  );
}

/** In a long form the buttons stay in view, and the place of the error does not. */
function bringIntoSight(element: HTMLElement | null) {
  element?.scrollIntoView({ block: "center" });
}
