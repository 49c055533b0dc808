// What a page says when it has nothing to show: an error with what to do next, or what to do first.
import { Alert, Button, Skeleton, Text, Title } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import type { Problem } from "../api/client";

const next: Record<string, string> = {
  unreachable: "The page resumes automatically once the node is back.",
  forbidden: "Ask an admin for a role that allows this.",
  overloaded: "The node is busy. Retrying automatically.",
};

/** "unavailable" also stands for a missing master key and the like. Their own words say what to do. */
const advice = (error: Problem) => (error.code === "unavailable" && /no leader|cannot be reached|did not respond/.test(error.detail ?? "")
  ? "This resolves once a majority of the nodes can reach each other. The Cluster page shows the nodes." : next[error.code]);

/** An error, in the node's own words, with the fields that are wrong. */
export function Failure({ error, retry }: { error: Problem | null | undefined; retry?: () => void }) {
  if (!error) return null;
  const fields = error.errors?.filter((e) => e.field) ?? [];
  return (
    <Alert role="alert" color={error.code === "unreachable" || error.code === "unavailable" ? "orange" : "red"} variant="light" icon={<IconAlertTriangle size={18} />} title={error.code === "unreachable" ? "No response" : undefined} p="sm">
      <Text size="sm">{fields.length ? fields.map((f) => `${f.field} ${f.message}`).join("; ") : error.detail || error.title || String(error)}</Text>
      {advice(error) && <Text size="sm" c="dimmed" mt={4}>{advice(error)}</Text>}
      {retry && <Button mt="xs" variant="light" onClick={retry}>Retry</Button>}
    </Alert>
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
