import { Button } from "@mantine/core";
import { useDebouncedState } from "@mantine/hooks";
import { useState } from "react";
import { To } from "../../address";
import { costOfCall } from "../../api/amount";
import { mostDrawn, readPages } from "../../api/lists";
import { ledger, useAccount, useAsk, whoOf } from "../../api/queries";
import { moment } from "../../api/time";
import { quantity } from "../../api/words";
import { Card } from "../../parts/Card";
import { Field } from "../../parts/controls";
import { Name } from "../../parts/Name";
import { isRefund, Refund } from "../../parts/Refund";
import { Failure, Note } from "../../parts/Say";

const firstShown = 6;

/** A customer's latest calls, or the one that it asks about, each of which can be refunded. */
export function Calls({ entity, capability }: { entity: string; capability: string }) {
  const { zone } = useAccount();
  const [event, setEvent] = useDebouncedState("", 300);
  const [limit, setLimit] = useState(firstShown);
  const query = { entity, event_id: event || undefined, limit };
  const { data, error } = useAsk(
    ["calls", query],
    (account) => readPages((after) => ledger(account, { ...query, after }), 1),
    { refetchInterval: false },
  );
  const lines = data?.items ?? [];
  return (
    <Card
      title="Calls"
      tools={
        <Field
          size="xs"
          type="search"
          maxLength={128}
          aria-label="Find a call by its ID"
          placeholder="Find a call by its ID"
          onChange={(text) => setEvent(text.trim())}
        />
      }
    >
      <Failure error={error} />
      {data && !lines.length && <Note>{event ? "This customer has no call with that ID." : "No calls yet."}</Note>}
      <ul className="credit-grants">
        {lines.map((line) => (
          <li key={line.seq}>
            <b>
              {line.corrects ? `${isRefund(line) ? "Refund" : "Correction"} for ` : ""}
              {line.subjects?.end_user ? (
                (line.names?.[line.subjects.end_user] ?? line.subjects.end_user)
              ) : (
                <Name id={whoOf(line)} />
              )}
            </b>
            <span>
              {capability === "usd"
                ? costOfCall(line.usage.usd ?? 0)
                : quantity(capability, line.usage[capability] ?? 0)}
            </span>
            <small>
              {[
                moment(line.corrects ? line.settled_at : line.at, zone),
                line.reason || line.subjects?.feature || line.model,
              ]
                .filter(Boolean)
                .join(" · ")}{" "}
              ·{" "}
              <To plain page="ledger" q={{ event: line.event_id, line: String(line.seq) }}>
                {line.event_id}
              </To>
            </small>
            <Refund line={line} later={lines} capability={capability} />
          </li>
        ))}
      </ul>
      {data?.next && limit < mostDrawn && (
        <Button variant="subtle" size="compact-xs" onClick={() => setLimit(mostDrawn)}>
          Show older calls
        </Button>
      )}
      {data?.next && limit === mostDrawn && (
        <To size="sm" page="ledger" q={{ entity }}>
          All calls
        </To>
      )}
    </Card>
  );
}
