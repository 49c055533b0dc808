// One form for the limit of a person, a team or a key. It asks how much and for how long, and chooses between a raise, an
// exception to a default, a changed budget and a new one.
import { Box, Button, Modal, SegmentedControl, Select, SimpleGrid, Text } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { show, typed } from "../api/amount";
import { put, send, type Write } from "../api/edit";
import { raise, useLimits, type Holder, type Limit, type OtherLimit } from "../api/limits";
import { useMay, useMe } from "../api/me";
import { useNames } from "../api/names";
import { useAccount } from "../api/queries";
import { bucketAt, fromNow, periodOf } from "../api/time";
import { dollarLimit } from "../api/words";
import { cadenceIn, useDollars } from "../tasks/fields";
import { perPeriod } from "../tasks/steps";
import { useCheckedSave } from "./CheckedSave";
import { SaveButtons } from "./Form";
import { WritePreview } from "./Preview";
import { Failure, Waiting } from "./Say";
import { usualThresholds } from "../api/thresholds";

/** `eachMember` is a team's form for what each of its members gets. */
type Subject = { of: Holder; eachMember?: (close: () => void) => ReactNode };

export function ChangeLimitButton({ of, eachMember }: Subject) {
  const me = useMe();
  const [open, setOpen] = useState(false);
  const mayAtEntity = useMay("assignment:write", of.entity);
  if (!(of.entity ? mayAtEntity : me.can("assignment:write") && me.can("ledger:read"))) return null;
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>Change limit</Button>
      {open && <ChangeLimit of={of} eachMember={eachMember} close={() => setOpen(false)} />}
    </>
  );
}

const whoseLimit = [{ value: "shared", label: "The whole team" }, { value: "each", label: "Each member" }];

function ChangeLimit({ of, eachMember, close }: Subject & { close: () => void }) {
  const [whose, setWhose] = useState("shared");
  const { found, place, error } = useLimits(of);
  return (
    <Modal opened onClose={close} title={`Change the limit of ${of.name}`}>
      {eachMember && <SegmentedControl fullWidth mb="sm" aria-label="Whose limit" value={whose} onChange={setWhose} data={whoseLimit} />}
      {whose === "each" && eachMember?.(close)}
      <Failure error={error} />
      {!found && !error && <Waiting rows={3} />}
      {whose === "shared" && found && (found.own.length || place
        ? <Form {...found} place={place} usual={of.entity && !of.member ? "month" : "day"} close={close} />
        : <Text size="sm">Their limit is set above your part of the account. Ask an owner to change it, or use Give more or Lower limit if their page offers that.</Text>)}
    </Modal>
  );
}

type Duration = "today" | "period" | "always";

/** What a limit is after the change: for good, and in this period. */
const changed = (l: Limit, amount: bigint, duration: Duration) => (duration === "always" ? { base: amount, total: l.total - l.base + amount } : { base: l.base, total: amount });

const atLeast0 = (n: bigint) => (n > 0n ? n : 0n);

type Props = { own: Limit[]; others: OtherLimit[]; place?: { entity: string; subject?: string }; usual: "day" | "month"; close: () => void };

function Form({ own, others, place, usual, close }: Props) {
  const { id, zone } = useAccount();
  const periods = [...new Set(own.map((l) => periodOf(l.cadence)))];
  const [period, setPeriod] = useState(periods[0] ?? usual);
  const alike = own.filter((l) => periodOf(l.cadence) === period), main = alike[0];
  const [chosen, setDuration] = useState<Duration>("always");
  const durations = [
    ...(main ? [{ value: "today", label: "Today only" }] : []),
    ...(main && ["week", "month", "quarter", "year"].includes(period) ? [{ value: "period", label: `This ${period} only` }] : []), { value: "always", label: "From now on" },
  ];
  const duration = durations.some((d) => d.value === chosen) ? chosen : "always";
  const present = (l: Limit) => (duration === "always" ? l.base : l.total);
  const dollars = useDollars(main ? typed("usd", present(main)) : "", { first: true, blank: !main });
  const amount = BigInt(dollars.amount ?? 0);
  // A person may have such a limit in their team and in the account. Any that is lower would undo the change.
  const targets = amount ? alike.filter((l) => (l === main ? present(l) !== amount : present(l) < amount)) : [];
  const cadence = main?.cadence ?? cadenceIn(zone, period as "day" | "month");

  const fresh = {
    ...place!,
    capability: "usd",
    limit: dollars.amount!,
    cadence,
    alert_thresholds: usualThresholds,
    backfill: !place?.subject,
  };
  const path = ["accounts", id, "assignments"];
  const write: Write = main
    ? { ...put(path, { assignments: targets.map((l) => ({ entity: l.entity, subject: l.subject, capability: "usd", cadence: l.cadence, limit: amount, alert_thresholds: l.thresholds })) }), only: ["limit"] }
    : put(path, { assignments: [fresh] });
  const save = useCheckedSave({
    of: [amount, duration, period], then: close,
    save: async (account) => {
      if (duration === "always") return send(write);
      const until = duration === "today" && period !== "day" ? bucketAt(new Date(), "day", zone)[1].toISOString() : undefined;
      for (const l of targets) await raise(account, l, { amount: (amount - l.total) as unknown as number, until });
      return undefined;
    },
  });
  const { name } = useNames(own.flatMap((l) => [l.entity, l.team ?? l.entity]));
  const rest = [...own.filter((l) => l !== main && !targets.includes(l)).map((l): OtherLimit => ({ name: name(l.entity), remaining: atLeast0(l.total - l.used), limit: l.total, every: l.cadence })), ...others];
  const ready = !!amount && (!main || targets.length > 0);
  const periodChoices = (periods.length ? periods : ["day", "month"]).map((p) => ({ value: p, label: perPeriod(p) }));
  return (
    <Form submit={() => ready && save.submit()}>
      <Text size="sm">
        {main ? <>Now <b>{dollarLimit(main.total, cadence)}</b>, {main.default ? `like everybody in ${name(main.team ?? main.entity)}` : "a limit of their own"}. {show("usd", main.used)} is used.</> : `There is no dollar limit of their own yet.${fresh.backfill ? "" : " A first one counts calls from now on."}`}
      </Text>
      <SimpleGrid cols={periodChoices.length > 1 ? 2 : 1}>
        {dollars.field("New limit", perPeriod(cadence))}
        {periodChoices.length > 1 && <Select label="Period" allowDeselect={false} value={period} onChange={(v) => v && setPeriod(v)} data={periodChoices} />}
      </SimpleGrid>
      {main && <SegmentedControl aria-label="For how long" value={duration} onChange={(v) => setDuration(v as Duration)} data={durations} />}
      {!!amount && <Outcome limits={targets.length ? targets : alike.slice(0, 1)} amount={amount} duration={duration} cadence={cadence} rest={rest} changes={ready} write={ready && duration === "always" && write} />}
      <SaveButtons save={save} label="Save" disabled={!ready} close={close} />
    </Form>
  );
}

type OutcomeProps = { limits: Limit[]; amount: bigint; duration: Duration; cadence: Limit["cadence"]; rest: OtherLimit[]; changes: boolean; write: Write | false };

/** What can be spent after the change, and which limit decides that. The node's preview has no raises, and does not know a member's team. */
function Outcome({ limits, amount, duration, cadence, rest, changes, write }: OutcomeProps) {
  const main = limits[0];
  const remaining = limits.map((l) => atLeast0(changed(l, amount, duration).total - l.used)).reduce((a, b) => (a < b ? a : b), main ? amount + atLeast0(main.total - main.base) : amount);
  const [tighter] = rest.filter((o) => o.remaining < remaining).sort((a, b) => Number(a.remaining - b.remaining));
  const after = main && changed(main, amount, duration);
  return (
    <div role="status">
      {changes && (
        <Text size="sm">
          {duration === "always"
            ? <>The limit becomes <b>{dollarLimit(amount, cadence)}</b>.{main?.default && " Later changes for everybody no longer affect it."}{after && after.total !== amount && ` For now it is ${show("usd", atLeast0(after.total))}, because of a temporary change.`}</>
            : <>The limit is <b>{show("usd", amount)}</b> {duration === "today" ? "today" : `until it resets ${fromNow(main!.resetsAt!)}`}, and then {dollarLimit(main!.base, cadence)} again.</>}
          {main && !tighter && (remaining ? ` ${show("usd", remaining)} can still be spent.` : <b> That much is already used, so calls are refused.</b>)}
        </Text>
      )}
      {tighter && (
        <Text size="sm" className="warm" mt={4}>
          Only <b>{show("usd", tighter.remaining)}</b> can be spent, because the limit of {tighter.name} also applies
          {tighter.limit !== undefined && tighter.every ? `: ${dollarLimit(tighter.limit, tighter.every)}` : ""}.
        </Text>
      )}
      <Box mt="xs"><WritePreview write={write} without={["frees_callers", ...(main ? ["stops_callers"] : []), ...(tighter ? ["other_limit_applies"] : [])]} /></Box>
    </div>
  );
}
