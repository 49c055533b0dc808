// The fields of "Change limit": how much, in which period, for how long, and whether it refuses calls.
import { Group, Radio, Select, SimpleGrid, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type { Limit } from "../../api/limits";
import { useNames } from "../../api/names";
import { useChange } from "../../api/queries";
import { limitText, perPeriod, quantity } from "../../api/words";
import { Field, SmallButton } from "../controls";
import { Form, SaveButtons } from "../Form";
import { Available, SetAside } from "../Pool";
import { Same } from "../Same";
import { Failure } from "../Say";
import { Outcome } from "./Outcome";
import { useLimitChange, type Limits } from "./useLimitChange";

type Props = { limit: Limit; limits: Limits; needs?: bigint; close: () => void; children: ReactNode };

const lastsAlways =
  "This change cannot be temporary, because you changed the limit’s period. If you want calls to stop on a certain date, set an end date for the member or an expiry date for the key.";

/** Between lines, and between buttons: wide enough that a button stands nearest to its own label. */
const radioGap = "6px 24px";

export function LimitForm({ limit, limits, needs, close, children }: Props) {
  const change = useLimitChange(limit, limits, needs);
  const { set, steps, duration, period } = change;
  const save = useChange<void, unknown>(change.save, close);
  const exempt = useChange<void, unknown>(() => change.exempt!(), close);
  const lasts = duration === "always";
  const durationNames = {
    today: "Today only",
    period: /^[a-z]+$/.test(period) ? `This ${period} only` : "Until it resets",
    date: "Until a date",
    always: "From now on",
  };
  const [call, ...further] = steps.map(({ write }) =>
    write.only ? { method: "POST", path: "/v1/edit", body: write } : write,
  );
  return (
    <Form submit={() => call && save.mutate()}>
      {children}
      <Now limit={limit} />
      <SimpleGrid cols={2}>
        <Field
          data-autofocus
          label={limit.prepaid ? "Permitted overdraft" : "New limit"}
          unit={limit.capability}
          value={change.text}
          onChange={(text) => set({ text })}
          onFocus={(e) => e.currentTarget.select()}
          error={change.fault}
        />
        <Select
          label="Period"
          readOnly={!lasts || change.periods.length < 2}
          value={period}
          onChange={(v) => set({ period: v! })}
          data={change.periods.map((value) => ({ value, label: perPeriod(value) }))}
        />
      </SimpleGrid>
      <Radio.Group
        label="For how long"
        description={change.isNew && limit.id && lastsAlways}
        value={duration}
        onChange={(v) => set({ duration: v })}
      >
        <Group style={{ gap: radioGap }} mt={4}>
          {change.durations.map((d) => (
            <Radio key={d} size="xs" value={d} label={durationNames[d]} />
          ))}
        </Group>
      </Radio.Group>
      {duration === "date" && (
        <Field type="date" label="Until" value={change.day} onChange={(text) => set({ day: text })} />
      )}
      {!lasts && (
        <Field label="Reason" maxLength={1000} value={change.reason} onChange={(text) => set({ reason: text })} />
      )}
      {limit.may.sets && !limit.prepaid && (
        <Radio.Group
          label="At the limit"
          disabled={!lasts}
          description={!lasts && "A temporary change does not affect this setting."}
          value={change.soft ? "soft" : "hard"}
          onChange={(v) => set({ soft: v === "soft" })}
        >
          <Group style={{ gap: radioGap }} mt={4}>
            <Radio size="xs" value="hard" label="Refuse calls" />
            <Radio size="xs" value="soft" label="Only warn" />
          </Group>
        </Radio.Group>
      )}
      {change.exempt && limit.total !== undefined && (
        <Group gap="xs">
          <SmallButton onClick={() => exempt.mutate()}>Exempt from the default</SmallButton>
          <Text size="xs" c="dimmed">
            Removes this limit. Higher-level limits still apply.
          </Text>
        </Group>
      )}
      <Failure error={exempt.error} />
      {change.above && (
        <SetAside from={change.above} checked={change.setAside} onChange={(setAside) => set({ setAside })} />
      )}
      {change.pool && <Available pool={change.pool} most={change.most!} asked={change.amount} />}
      {call && <Outcome limit={limit} limits={limits} change={change} />}
      <SaveButtons save={save} label="Save" disabled={!call} close={close} />
      {call && <Same previewed cli={steps.map((s) => s.cli).join(" &&\nbursar ")} call={call} further={further} />}
    </Form>
  );
}

function Now({ limit: l }: { limit: Limit }) {
  const { name } = useNames([l.team ?? l.entity]);
  if (l.prepaid) return <Text size="sm">This much more can be spent after the credits run out.</Text>;
  if (l.total === undefined) return <Text size="sm">There is no limit yet.</Text>;
  const source = l.subject ? `, like everybody in ${name(l.team ?? l.entity)}` : ", from a default";
  return (
    <Text size="sm">
      Now <b>{limitText({ ...l, limit: l.base })}</b>
      {l.default && source}
      {l.total !== l.base && `, and temporarily ${quantity(l.capability, l.total)}`}. Usage so far is{" "}
      {quantity(l.capability, l.used)}.
      {l.may.upTo !== undefined && ` You may add up to ${quantity(l.capability, l.may.upTo)} in this period.`}
    </Text>
  );
}
