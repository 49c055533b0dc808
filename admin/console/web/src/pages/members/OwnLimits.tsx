// The limits that were set for one person alone, each with its way back.
import { Group } from "@mantine/core";
import { useState } from "react";
import { useHasDefault } from "../../api/defaults";
import { useLimits, type Limit } from "../../api/limits";
import { useAccount } from "../../api/queries";
import { limitText } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { SmallButton } from "../../parts/controls";
import { endStep } from "../../parts/limit/steps";
import { Note } from "../../parts/Say";

const isSetByHand = (l: Limit) => l.id.startsWith("asg_") && !l.default && !l.policy;

const callsOf = (l: Limit) => String([l.capability, l.models ?? [], "in", l.scope ?? []]);
const countSameCalls = (a: Limit, b: Limit) => callsOf(a) === callsOf(b);

export function OwnLimits({ member, name }: { member: string; name: string }) {
  const { id: account } = useAccount();
  const { own, chain } = useLimits({ member, name });
  const { hasDefault, isLoading } = useHasDefault(chain);
  const [ending, setEnding] = useState<Limit>();
  const limits = own.filter(isSetByHand);
  if (isLoading || !limits.length) return null;
  /** An exemption from a default ends with the last limit that stands in for it. */
  function returnsToDefault(l: Limit): boolean {
    const others = limits.filter((other) => other.id !== l.id && countSameCalls(other, l));
    const areExemptions = others.every((other) => other.base === undefined) && others.some(hasDefault);
    const endsExemptions = l.base !== undefined && areExemptions;
    return hasDefault(l) || endsExemptions;
  }
  const actionOf = (l: Limit) => (returnsToDefault(l) ? "Return to the default" : "Remove limit");
  const step = ending && endStep(account, ending, false);
  return (
    <>
      {limits.map((l) => (
        <Group key={l.id} justify="space-between" gap={6} my={8}>
          <Note>
            {hasDefault(l) ? "An exception to the default" : "Set for them alone"}: {limitText({ ...l, limit: l.base })}
          </Note>
          {l.may.sets && <SmallButton onClick={() => setEnding(l)}>{actionOf(l)}</SmallButton>}
        </Group>
      ))}
      {step && (
        <Confirm
          calm={returnsToDefault(ending)}
          title={`${actionOf(ending)}?`}
          action={actionOf(ending)}
          close={() => setEnding(undefined)}
          then={() => setEnding(undefined)}
          same={{ cli: step.cli, call: step.write }}
        >
          {returnsToDefault(ending)
            ? `${name} returns to the default limit, including later changes to it. Their usage so far still counts.`
            : `This budget no longer limits the calls of ${name}. Their other budgets still apply.`}
        </Confirm>
      )}
    </>
  );
}
