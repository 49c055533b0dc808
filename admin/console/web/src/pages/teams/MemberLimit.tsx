// The part of a team's "Change limit" that is about each of its members.
import { Button, Stack, Text } from "@mantine/core";
import { useChange, type Kin } from "../../api/queries";
import { dollarLimit } from "../../api/words";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Form, SaveButtons } from "../../parts/Form";
import { Failure } from "../../parts/Say";
import { EachMember, SharedLimits } from "../../tasks/limits";
import { run, type Step } from "../../tasks/steps";
import { SameSteps } from "../../tasks/TaskForm";
import { useTeamLimit } from "../../tasks/teamLimit";

export function MemberLimit({ chain, close }: { chain: Kin[]; close: () => void }) {
  const path = chain.map((k) => k.id);
  const limit = useTeamLimit(path.at(-1)!, path.slice(0, -1));
  const save = useCheckedSave({ of: limit.steps, then: close, save: () => run(limit.steps) });
  const reset = useChange((step: Step) => run([step]), close);
  const ready = limit.valid && limit.steps.length > 0;
  if (!limit.may) {
    return (
      <Stack gap="sm">
        <EachMember chain={chain} />
        <Text size="sm">This limit is set at a higher level than you manage. Ask an owner to change it.</Text>
      </Stack>
    );
  }
  const usual = limit.usual == null ? "no limit" : dollarLimit(limit.usual, limit.cadence);
  return (
    <Form submit={() => ready && save.submit()}>
      <div>
        <EachMember chain={chain} />
        <SharedLimits chain={chain} />
      </div>
      {limit.field(
        "Also applies to new members. Usage so far still counts, and members with an individual limit keep it.",
      )}
      {limit.reset && (
        <Button variant="light" loading={reset.isPending} onClick={() => reset.mutate(limit.reset!)}>
          Return to {usual}
        </Button>
      )}
      <Failure error={reset.error} />
      <SaveButtons save={save} label="Save" disabled={!ready} close={close} />
      {ready && <SameSteps steps={limit.steps} />}
    </Form>
  );
}
