// The date on which a member is suspended, as for a contractor.
import { Group, Text } from "@mantine/core";
import { useState } from "react";
import { type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { nameOfMember } from "../../api/teams";
import { date, hourMinute, isoDay, startOfTyped } from "../../api/time";
import { Confirm } from "../../parts/Confirm";
import { Field, RowButton } from "../../parts/controls";
import { quote } from "../../parts/Same";

type Member = Schemas["Member"];

export function EndDate({ of: m }: { of: Member }) {
  const { zone } = useAccount();
  const me = useMe();
  const [open, setOpen] = useState(false);
  const writes = me.can("member:write") && !m.read_only && !(m.part_only && !m.ends_at) && m.id !== me.member;
  if (!writes && !m.ends_at) return null;
  return (
    <Group justify="space-between" my={8}>
      <Text size="sm" c={m.ends_at ? undefined : "dimmed"}>
        {m.ends_at ? `Access ends on ${date(m.ends_at, zone)} at ${hourMinute(m.ends_at, zone)}` : "No end date"}
      </Text>
      {writes && <RowButton onClick={() => setOpen(true)}>{m.ends_at ? "Change end date" : "Set end date"}</RowButton>}
      {open && <EndDateForm of={m} close={() => setOpen(false)} />}
    </Group>
  );
}

function EndDateForm({ of: m, close }: { of: Member; close: () => void }) {
  const { id: account, zone } = useAccount();
  const stored = m.ends_at ? isoDay(m.ends_at, zone) : "";
  const [day, setDay] = useState(stored);
  const end = startOfTyped(day, zone);
  const isUnfinished = end === undefined;
  const body = { ends_at: end ?? null };
  const same = {
    cli: `member end-date ${quote(account)} ${quote(m.id!)} ${day ? `--at ${quote(day)}` : "--never"}`,
    call: { method: "POST", path: `/v1/accounts/${account}/members/${m.id}/end-date`, body },
  };
  return (
    <Confirm
      calm
      title={`End date for ${nameOfMember(m)}`}
      action={stored && !day ? "Remove end date" : "Save"}
      disabled={day === stored || isUnfinished}
      close={close}
      same={same}
    >
      <Field
        type="date"
        label="First day without access"
        description="Leave it empty for no end date."
        mb="sm"
        value={day}
        onChange={setDay}
      />
      The member is suspended at the start of that day ({zone}): they cannot sign in, and their personal keys stop
      working. You can reinstate them later.
    </Confirm>
  );
}
