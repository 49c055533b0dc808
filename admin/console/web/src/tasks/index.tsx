// Everyday tasks. Each is one form that writes several resources, and opens over any page that names it as `task`.
import { Button } from "@mantine/core";
import { IconChecks, IconTerminal2, IconUsersPlus } from "@tabler/icons-react";
import { useAddress } from "../address";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { place } from "../place";
import { AddTeam } from "./AddTeam";
import { hasRolledOut, hasTeam, leadsApprove } from "./done";
import { LetLeadsApprove } from "./LetLeadsApprove";
import { RollOutAgent } from "./RollOutAgent";

/** A task needs its permissions in the whole account, or with `anywhere` in some part of it. */
const tasks = [
  {
    id: "team",
    name: "Add a team",
    words: "new lead members",
    icon: IconUsersPlus,
    Form: AddTeam,
    isDone: hasTeam,
    needs: ["entity:write", "assignment:write", "member:write"],
    anywhere: true,
  },
  {
    id: "approvals",
    name: "Let leads approve",
    words: "requests wait slack",
    icon: IconChecks,
    Form: LetLeadsApprove,
    isDone: leadsApprove,
    needs: ["assignment:write", "policy:write", "member:write", "alert:write"],
  },
  {
    id: "agent",
    name: "Give everybody a coding agent",
    words: "claude code codex opencode gemini",
    icon: IconTerminal2,
    Form: RollOutAgent,
    isDone: hasRolledOut,
    needs: ["assignment:write", "provider:write", "member:write", "entity:write"],
  },
];

/** The tasks that the caller may do. */
export function useTasks() {
  const me = useMe();
  return place.root ? [] : tasks.filter((t) => t.needs.every(t.anywhere ? me.can : me.holds));
}

/** A button for each task that is still to do, or for one task in any case, and the form that is open. */
export function Tasks({ only }: { only?: string }) {
  const { query, set } = useAddress();
  const offered = useTasks().filter((t) => !only || t.id === only);
  const open = offered.find((t) => t.id === query.task);
  const done = useAsk(
    ["tasks done", offered.map((t) => t.id)],
    (account) => Promise.all(offered.map((t) => t.isDone(account))),
    { enabled: !only, refetchInterval: false, placeholderData: undefined },
  ).data;
  const variant = only ? "filled" : "default"; // a single task is its page's main button
  const shown = only ? offered : offered.filter((_, i) => done?.[i] === false);
  return (
    <>
      {shown.length > 0 && (
        <div className="tasks" role="group" aria-label="Tasks">
          {shown.map((t) => (
            <Button key={t.id} variant={variant} leftSection={<t.icon size={15} />} onClick={() => set({ task: t.id })}>
              {t.name}
            </Button>
          ))}
        </div>
      )}
      {open && <open.Form close={() => set({ task: undefined }, { replace: true })} />}
    </>
  );
}
