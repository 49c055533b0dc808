import { Button, Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { get } from "../../api/client";
import { subjectName } from "../../api/defaults";
import { mostDrawn } from "../../api/lists";
import { periodText } from "../../api/plans";
import { useAccount, useAsk, useCapabilities, type Kin } from "../../api/queries";
import { bucketAt } from "../../api/time";
import { featureGroupings, nameOfItem, remaindersOf, withoutGroup, totalOf } from "../../api/top";
import { quantity } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Card } from "../../parts/Card";
import { Failure } from "../../parts/Say";
import { useTypes } from "../../parts/useTypes";

const firstShown = 6;
const periods = [
  { value: "current", label: "This period" },
  { value: "previous", label: "Previous period" },
];

/** The ways to group a customer's usage: its kinds of entities from the bottom up, and then its subjects. */
function useGroupings({ id, type, children }: Kin) {
  const types = useTypes()
    .filter((t) => t.id !== type && children > 0)
    .reverse();
  const byFeature = featureGroupings(useCapabilities());
  async function read(account: string) {
    const path = { account };
    const [subjects, ...firstOfType] = await Promise.all([
      get("/v1/accounts/{account}/usage/subjects", path, { entity: id }),
      ...types.map((t) =>
        get("/v1/accounts/{account}/entity-summaries", path, { subtree: id, entity_type: t.id, limit: 1 }),
      ),
    ]);
    return [
      ...types
        .filter((_, i) => firstOfType[i]!.items.length)
        .map((t) => ({ value: `entity:${t.id}`, label: subjectName(t.name || t.id) })),
      ...(subjects.names ?? []).map((name) => ({ value: `subject:${name}`, label: subjectName(name) })),
      ...byFeature,
      { value: "model", label: "Model" },
      { value: "key", label: "Key" },
    ];
  }
  return useAsk(["groupings", id, types.length, byFeature.length], read, { refetchInterval: false });
}

/** A customer's usage in its billing period, by user, department, feature or model. */
export function WhoUsed({ customer, capability }: { customer: Kin; capability: string }) {
  const { zone } = useAccount();
  const groupings = useGroupings(customer);
  const [chosen, choose] = useState<string | null>(null);
  const [period, setPeriod] = useState<"current" | "previous">("current");
  const [limit, setLimit] = useState(firstShown);
  const by = chosen ?? groupings.data?.[0]?.value ?? "";
  const type = /^entity:(.+)/.exec(by)?.[1];
  const none = withoutGroup(groupings.data?.find((g) => g.value === by)?.label ?? "group");
  const [thisMonth] = bucketAt(new Date(), "month", zone);
  const [start, end] = bucketAt(period === "current" ? thisMonth : new Date(thisMonth.getTime() - 1), "month", zone);
  const month = { start: start.toISOString(), end: end.toISOString() }; // for a customer without a billing period
  const range = customer.period?.customer ? { period } : { from: month.start, to: month.end };
  const query = { entity: customer.id, capability, ...range, group_by: type ? "entity" : by, entity_type: type, limit };
  const { data, error } = useAsk(
    ["who used", query],
    (account) => get("/v1/accounts/{account}/usage/top", { account }, query),
    { enabled: !!by, refetchInterval: 30_000 },
  );
  return (
    <Card
      title="Who used what"
      tools={
        <Group gap={8}>
          <Select
            size="xs"
            w={140}
            aria-label="Period"
            data={periods}
            value={period}
            onChange={(v) => setPeriod(v as typeof period)}
          />
          <Select size="xs" w={130} aria-label="Group by" data={groupings.data} value={by} onChange={choose} />
        </Group>
      }
    >
      <Failure error={error ?? groupings.error} />
      {data && (
        <>
          <Text size="sm">
            <b>{quantity(capability, totalOf(data).usage[capability] ?? 0)}</b> used
            {`, ${periodText(data.period ?? month, zone)}`}
          </Text>
          <ul className="credit-grants">
            {[...data.items, ...remaindersOf(data, none)].map((item) => (
              <li key={`${item.id} ${item.name}`}>
                <b>{nameOfItem(item, none)}</b>
                <span>
                  <Amount capability={capability} value={item.usage[capability] ?? 0} />
                </span>
              </li>
            ))}
          </ul>
          {data.groups > limit && limit < mostDrawn && (
            <Button variant="subtle" size="compact-xs" onClick={() => setLimit(mostDrawn)}>
              Show more
            </Button>
          )}
        </>
      )}
    </Card>
  );
}
