// The steps from an account to its first governed call. The address names the step.
import { Button, Text } from "@mantine/core";
import { useState } from "react";
import { costOfCall, parseAmount } from "../../api/amount";
import { To, useAddress } from "../../address";
import type { Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { Head } from "../../parts/Card";
import { ClientSetup } from "../../parts/ClientSetup";
import { Empty, Loading } from "../../parts/Say";
import { BudgetStep } from "./BudgetStep";
import { CallStep } from "./CallStep";
import { ForVendors } from "./Checklist";
import { StepForm, Steps } from "./Frame";
import { KeyStep } from "./KeyStep";
import { useProgress } from "./progress";
import { ProviderStep } from "./ProviderStep";
import { steps, type Step } from "./steps";

export function Setup() {
  const me = useMe();
  return (
    <div className="page">
      <div className="wizard">
        <Head title="Set up Bursar" />
        {me.holds("account:write") ? <Wizard /> : me.known && <Empty title="Only an owner of the account can run the setup" />}
      </div>
    </div>
  );
}

function Wizard() {
  const { query, set } = useAddress();
  const { done, next, error } = useProgress();
  const [secret, setSecret] = useState<string>(); // never in the address
  const [call, setCall] = useState<Schemas["GatewayTest"]>();
  if (!done) return <Loading error={error} rows={5} />;
  const wanted = steps.slice(1).find((s) => s.id === query.step)?.id ?? next;
  const at = call ? undefined : wanted === "call" && !secret ? "key" : wanted;
  const to = (step: Step) => () => set({ step });
  return (
    <>
      <Steps at={at} done={done} />
      {at === "provider" && <ProviderStep next={to("budget")} />}
      {at === "budget" && <BudgetStep next={to("key")} />}
      {at === "key" && <KeyStep again={done.key} next={(made) => { setSecret(made); set({ step: "call" }, { replace: true }); }} />}
      {at === "call" && secret && <CallStep secret={secret} next={(made) => { setCall(made); set({ step: undefined }, { replace: true }); }} />}
      {!at && <Done call={call} secret={secret} />}
    </>
  );
}

function Done({ call, secret }: { call?: Schemas["GatewayTest"]; secret?: string }) {
  const { go } = useAddress();
  const about = call ? <>The call was checked against your budgets and recorded in the <To page="ledger">ledger</To>{call.cost_usd && `. It cost ${costOfCall(parseAmount("usd", call.cost_usd) ?? 0)}`}.</> : "Point your tools at the gateway, and invite your team.";
  return (
    <StepForm title="Bursar is set up" about={about} submit={() => go("members", { new: "member" })}
      actions={<><Button type="submit" size="sm">Invite people</Button><Button size="sm" variant="default" onClick={() => go("overview")}>Go to Overview</Button></>}>
      {call?.text && <Text size="sm"><b>The model replied:</b> {call.text}</Text>}
      <ClientSetup secret={secret} />
      <ForVendors />
    </StepForm>
  );
}
