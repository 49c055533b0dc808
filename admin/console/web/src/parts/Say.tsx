// What a page says when it has nothing to show: an error with what to do next, or what to do first.
import { Alert, Button, Skeleton, Stack, Text, Title, type TextProps } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import type { Problem } from "../api/client";
import { explain } from "../api/problems";
import { Warning } from "./Warning";
import type { TakenProblem } from "../api/edit";

/** A remark in grey. */
export const Note = (props: TextProps & { children: ReactNode }) => <Text size="sm" c="dimmed" {...props} />;

/** What a choice or a change leads to. A screen reader says it when it appears. */
export const Result = (props: TextProps & { children: ReactNode }) => <Text size="sm" role="status" {...props} />;

/** An error, with what to do next. */
export function Failure({ error, retry }: { error: TakenProblem | null | undefined; retry?: () => void }) {
  if (!error || error.shownAtName) return null;
  const { lines, advice } = explain(error);
  return (
    <Alert role="alert" color={error.code === "unreachable" || error.code === "unavailable" ? "orange" : "red"} variant="light" icon={<IconAlertTriangle size={18} />} title={error.code === "unreachable" ? "No response" : undefined} p="sm">
      {lines.map((line, i) => <Text key={i} size="sm">{line}</Text>)}
      {advice && <Text size="sm" c="dimmed" mt={4}>{advice}</Text>}
      {retry && <Button mt="xs" variant="light" onClick={retry}>Retry</Button>}
    </Alert>
  );
}

/** What the response to a write has warned of. */
export function Warnings({ of: warnings }: { of?: string[] | null }) {
  return !!warnings?.length && <Warning>{warnings.map((w) => <p key={w}>{w}</p>)}</Warning>;
}

/** Stands in for a form whose write has succeeded with warnings. */
export function SavedWith({ warnings, close }: { warnings: string[]; close?: () => void }) {
  return (
    <Stack gap="xs" align="start" mt="xs">
      <Text size="sm">Saved, with a warning.</Text>
      <Warnings of={warnings} />
      {close && <Button onClick={close}>Done</Button>}
    </Stack>
  );
}

export function Empty({ title, icon, children }: { title: string; icon?: ReactNode; children?: ReactNode }) {
  return (
    <div className="empty">
      {icon}
      <Title order={2} size="h5">{title}</Title>
      {children}
    </div>
  );
}

/** The place of rows that are on their way. */
export function Waiting({ rows = 8 }: { rows?: number }) {
  return (
    <div className="waiting" role="status" aria-label="Loading">
      {Array.from({ length: rows }, (_, i) => <Skeleton key={i} height={12} radius="sm" width={`${92 - ((i * 17) % 40)}%`} />)}
    </div>
  );
}

/** A request's error, or the place of its rows until they come. */
export function Loading({ of, error, rows, card }: { of?: unknown; error?: Problem | null; rows?: number; card?: boolean }) {
  if (error || of) return <Failure error={error} />;
  return card ? <section className="card"><Waiting rows={rows} /></section> : <Waiting rows={rows} />;
}
