// One step to newer prices, wherever a missing one is reported.
import { Button, Stack, Text } from "@mantine/core";
import { api, get, take } from "../api/client";
import { useMe } from "../api/me";
import { publicPriceMap } from "../api/presets";
import { useAsk, useChange } from "../api/queries";
import { Failure } from "./Say";

export function RefreshPrices() {
  const me = useMe();
  const layers = useAsk(["prices", "layers"], () => get("/v1/prices/layers"), { refetchInterval: 30_000 });
  const daily = layers.data?.refresh_url;
  const refresh = useChange<void, unknown>(() =>
    take(api.PUT("/v1/prices/refresh", { body: { url: daily ?? publicPriceMap, now: true } })),
  );
  if (!me.operates) return <Text size="sm">Ask a cluster operator to refresh the prices.</Text>;
  const about = daily
    ? "Prices are also refreshed daily."
    : "This turns on the daily refresh from LiteLLM’s public price map on GitHub.";
  return (
    <Stack gap={4} align="start">
      <Button size="xs" disabled={!layers.data} loading={refresh.isPending} onClick={() => refresh.mutate()}>
        Refresh prices now
      </Button>
      <Text size="xs" c="dimmed" role="status">
        {refresh.isSuccess ? "The refresh has started. Check the audit trail for the result." : about}
      </Text>
      <Failure error={layers.error ?? refresh.error} />
    </Stack>
  );
}
