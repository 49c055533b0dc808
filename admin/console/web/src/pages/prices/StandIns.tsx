// The models that are charged as a relative until their own price arrives.
import { Stack } from "@mantine/core";
import { To, useAddress } from "../../address";
import { useMe } from "../../api/me";
import { between } from "../../api/time";
import { count } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Card } from "../../parts/Card";
import { SmallButton } from "../../parts/controls";
import { RefreshPrices } from "../../parts/RefreshPrices";
import { useMissingPrices } from "./Unpriced";

export function StandIns() {
  const { data: summary } = useMissingPrices();
  const me = useMe();
  const { set } = useAddress();
  const rows = summary?.reasons.filter((r) => r.reason === "price.stand_in");
  if (!summary || !rows?.length) return null;
  const range = between(summary.from);
  return (
    <Card title="Charged at a similar model’s price" note="until these models have prices of their own">
      <Stack gap="xs">
        <div className="table-scroll unpriced" tabIndex={0} role="group" aria-label="Models with a fallback price">
          <table>
            <tbody>
              {rows.map((r) => (
                <tr key={r.model}>
                  <th scope="row">{r.model}</th>
                  <td>
                    <To page="ledger" account={r.account} q={{ flag: "uncertain", model: r.model, range }}>
                      {count(r.events, "call")}
                      {summary.truncated && " or more"}
                    </To>
                  </td>
                  <td>
                    <Amount capability="usd" value={r.usd} />
                  </td>
                  <td>
                    {me.operates && (
                      <SmallButton aria-label={`Set a price for ${r.model}`} onClick={() => set({ edit: r.model })}>
                        Set a price
                      </SmallButton>
                    )}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
        <RefreshPrices />
      </Stack>
    </Card>
  );
}
