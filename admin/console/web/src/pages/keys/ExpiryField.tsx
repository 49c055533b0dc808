import { useState } from "react";
import { useAccount } from "../../api/queries";
import { isoDay } from "../../api/time";
import { count } from "../../api/words";
import { Field } from "../../parts/controls";

const dayMS = 86_400_000;

/** maxDays: the longest life that a policy allows a new key. */
type Props = { day: string; onChange: (day: string) => void; maxDays?: number };

export function ExpiryField({ day, onChange, maxDays }: Props) {
  const { zone } = useAccount();
  const [opened] = useState(Date.now);
  const ifEmpty = maxDays
    ? `expires in ${count(maxDays, "day")}, unless it is rotated`
    : "never expires, unless a policy sets an expiry";
  return (
    <Field
      type="date"
      label="Expires"
      description={`The key expires at the start of that day (${zone}). If you leave this empty, the key ${ifEmpty}.`}
      inputWrapperOrder={["label", "input", "description"]}
      max={maxDays && isoDay(new Date(opened + maxDays * dayMS), zone)}
      value={day}
      onChange={onChange}
    />
  );
}
