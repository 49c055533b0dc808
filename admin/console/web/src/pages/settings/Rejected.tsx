// What was turned away.
import { Text } from "@mantine/core";
import { get } from "../../api/client";
import { useAccount, useAsk } from "../../api/queries";
import { fromNow, moment } from "../../api/time";
import { Box } from "../../parts/Card";
import { Loading, Note } from "../../parts/Say";
import { quote, Same } from "../../parts/Same";

export function Rejected() {
  const { id: account, zone } = useAccount();
  const { data, error } = useAsk(["rejected"], (a) => get("/v1/accounts/{account}/rejected", { account: a }));
  return (
    <Box>
      <Note mb="sm">These usage events were invalid, so Bursar did not record them. Fix the application that sent them, then resend them.</Note>
      <Loading of={data} error={error} rows={4} />
      {data?.items.length === 0 && <Text size="sm">None since the nodes started.</Text>}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}><table>
          <thead><tr><th scope="col">Time</th><th scope="col" className="text">Event</th><th scope="col" className="text">Why</th></tr></thead>
          <tbody>{data.items.map((e, i) => <tr key={i}><th scope="row" title={fromNow(e.at)}>{moment(e.at, zone)}</th><td className="text">{e.event_id}</td><td className="text">{e.detail}</td></tr>)}</tbody>
        </table></div>
      )}
      <Same cli={`ledger rejected ${quote(account)}`} call={{ method: "GET", path: `/v1/accounts/${account}/rejected` }} />
    </Box>
  );
}
