// Says that a sum lacks the cost of calls that had no price.
import { Alert } from "@mantine/core";
import type { ReactNode } from "react";
import { To } from "../address";
import { get, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import type { Span } from "../api/time";
import { count } from "../api/words";

function Notice({ children }: { children: ReactNode }) {
  const mayFix = useMe().sees("prices");
  return (
    <Alert role="note" color="yellow" variant="light" p="sm" my="xs" style={{ flexShrink: 0 }}>
      {children}{" "}
      {mayFix && (
        <To page="prices" c="inherit" underline="always">
          Open Prices
        </To>
      )}
    </Alert>
  );
}

export function UnpricedInStatement({ of: unpriced }: { of?: Schemas["UnpricedCalls"] }) {
  if (!unpriced) return null;
  // The statement names no models of the calls that a policy has allowed.
  const allowed = Number(unpriced.allowed ?? 0);
  const others = Number(unpriced.calls) - allowed;
  const models = unpriced.models?.length ? ` (${unpriced.models.join(", ")})` : "";
  const groups = [
    others > 0 && `${count(others, "call")} that had no price${models}`,
    allowed > 0 && `${count(allowed, "call")} that a policy allows without a price`,
  ];
  return <Notice>These amounts lack the cost of {groups.filter(Boolean).join(", and of ")}.</Notice>;
}

type Props = { span: Span; entity?: string; model?: string; enabled: boolean };

export function UnpricedInSpan({ span, entity, model, enabled }: Props) {
  const query = { entity, from: span.from.toISOString(), to: span.to?.toISOString() };
  const read = (account: string) => get("/v1/accounts/{account}/uncertain", { account }, query);
  const { data } = useAsk(["uncertain", "in span", query], read, { enabled, refetchInterval: 30_000 });
  const sums = data?.unpriced_models.filter((sum) => !model || sum.model === model) ?? [];
  if (!sums.length) return null;
  const calls = sums.map((sum) => `${count(sum.events, "call")} of ${sum.model || "no model"}`);
  return <Notice>These sums lack the cost of usage that had no price: {calls.join(", ")}.</Notice>;
}
