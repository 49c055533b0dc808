// What cache misses cost: in Explore, and on a member's page.
import { Code, Text } from "@mantine/core";
import { To } from "../address";
import { show } from "../api/amount";
import { cheaperLifetime, percent, useCacheUsage, type CacheGroup } from "../api/insight";
import { useScope } from "../api/me";
import { Card } from "./Card";
import { useSpan } from "./RangePicker";

export function CacheSummary({ of: total }: { of: CacheGroup }) {
  const cheaper = cheaperLifetime(total);
  return (
    <>
      <Text size="sm">
        Cache misses cost about <b>{show("usd", total.excess_usd)}</b>: {percent(total.excess_usd, total.judged_usd)} of
        the {show("usd", total.judged_usd)} that was analyzed, out of {show("usd", total.usd)} spent.
      </Text>
      {cheaper && (
        <Text size="sm" mt={4}>
          These calls would cost about {cheaper.text}. In Claude Code, set <Code>{cheaper.setting}</Code>.
        </Text>
      )}
    </>
  );
}

export function MemberCache({ email, own }: { email: string; own?: boolean }) {
  const span = useSpan("month");
  const scope = useScope("ledger:read");
  const total = useCacheUsage(span, { member: email, entity: own ? undefined : scope }).data?.total;
  if (!total?.judged_usd) return null;
  const details = (
    <To size="sm" page="explore" q={{ view: "cache", by: "subject:session", member: email, range: span.name }}>
      By session
    </To>
  );
  return (
    <Card title="Cache misses" note={span.label.toLowerCase()} tools={details}>
      <CacheSummary of={total} />
    </Card>
  );
}
