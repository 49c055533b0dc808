// What every step of the setup has: where it stands among the steps, a title, and one form.
import { Group, Stack, Title } from "@mantine/core";
import { IconCheck } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Note } from "../../parts/Say";
import { steps, type Step } from "./steps";
import "./setup.css";

export function Steps({ at, done }: { at?: Step; done?: Partial<Record<Step, boolean>> }) {
  return (
    <ol className="wizard-steps" aria-label="Steps">
      {steps.map((s, i) => (
        <li key={s.id} aria-current={s.id === at ? "step" : undefined}><Tick n={i + 1} done={done?.[s.id]} /><span>{s.name}</span></li>
      ))}
    </ol>
  );
}

export const Tick = ({ n, done }: { n: number; done?: boolean }) => (
  <b className={done ? "wizard-tick done" : "wizard-tick"}>{done ? <IconCheck size={13} stroke={3} role="img" aria-label="Done" /> : n}</b>
);

export function StepForm({ title, about, submit, actions, children }: { title: string; about: ReactNode; submit: () => void; actions: ReactNode; children?: ReactNode }) {
  return (
    <form className="card" aria-label={title} onSubmit={(e) => { e.preventDefault(); submit(); }}>
      <Stack gap="sm">
        <div><Title order={2} size="h4">{title}</Title><Note mt={4}>{about}</Note></div>
        {children}
        <Group gap="xs" mt={4}>{actions}</Group>
      </Stack>
    </form>
  );
}
