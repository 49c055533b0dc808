// What the Overview shows in a month without calls: for the owner of an account that has never had one, what is left to do.
import { Button } from "@mantine/core";
import { To, useAddress } from "../../address";
import { useMe } from "../../api/me";
import { Card } from "../../parts/Card";
import { Empty, Loading, Note } from "../../parts/Say";
import { Tick } from "./Frame";
import { useProgress } from "./progress";
import { steps } from "./steps";

export function Checklist() {
  return useMe().holds("account:write") ? <Progress /> : <NoCalls />;
}

const NoCalls = () => <Empty title="No calls this month"><Note>Calls appear here within seconds.</Note></Empty>;

export const ForVendors = () => <Note mt="sm">To sell AI by plan or in credits, begin under <To page="customers" underline="always">Customers</To>.</Note>;

function Progress() {
  const { go } = useAddress();
  const { done, error } = useProgress();
  if (!done) return <Loading error={error} rows={5} />;
  if (done.call) return <NoCalls />;
  return (
    <div className="wizard">
      <Card title="Finish setting up" note={`${steps.filter((s) => done[s.id]).length} of ${steps.length} done`}>
        <ol className="wizard-list">
          {steps.map((s, i) => <li key={s.id}><Tick n={i + 1} done={done[s.id]} />{done[s.id] ? s.task : <To page="setup" q={{ step: s.id }}>{s.task}</To>}</li>)}
        </ol>
        <Button size="sm" mt="sm" onClick={() => go("setup")}>Continue setup</Button>
        <ForVendors />
      </Card>
    </div>
  );
}
