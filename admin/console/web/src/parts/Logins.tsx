// The terminals and agents that are logged in as this person.
import { Button, Code } from "@mantine/core";
import { del, get, node } from "../api/client";
import { useMe } from "../api/me";
import { useAsk, useChange } from "../api/queries";
import { fromNow } from "../api/time";
import { Card } from "./Card";
import { Failure, Note } from "./Say";
import { quote } from "./Same";

export function Logins() {
  const me = useMe();
  const { data, error } = useAsk(["my logins"], () => get("/v1/me/logins"));
  const end = useChange((id: string) => del("/v1/me/logins/{id}", { id }));
  return (
    <Card title="Logins" note="terminals and agents that act as you">
      <Failure error={error ?? end.error} />
      {data?.items.length === 0 && <Note>None. Run <Code>bursar login {quote(me.gateway || node)}</Code> to use the CLI and coding agents without a key.</Note>}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="Logins">
          <thead><tr><th scope="col">Program</th><th scope="col" className="text">Address</th><th scope="col" className="text">Access</th><th scope="col" className="text">Refreshed</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{data.items.map((l) => (
            <tr key={l.id}>
              <th scope="row" title={l.agent}>{l.client}</th><td className="text">{l.ip}</td>
              <td className="text">{[l.entity && `AI calls at ${l.entity_name || l.entity}`, l.control && `your roles in ${l.account_name || l.account}`].filter(Boolean).join(", ")}</td><td className="text">{fromNow(l.refreshed_at)}</td>
              <td><Button size="compact-xs" variant="subtle" color="red" aria-label={`End ${l.client} at ${l.ip}`} onClick={() => end.mutate(l.id)}>End</Button></td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
    </Card>
  );
}
