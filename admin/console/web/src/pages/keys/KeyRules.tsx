// The models that a key may call, how fast and from where, from all the policies that its calls meet.
import { useState } from "react";
import { To } from "../../address";
import { get, type Schemas } from "../../api/client";
import { useMay } from "../../api/me";
import { useAsk } from "../../api/queries";
import { SmallButton } from "../../parts/controls";
import { Name } from "../../parts/Name";
import { Failure } from "../../parts/Say";
import { rules, type Policy, type Rate } from "../policies/rules";
import { KeyRulesForm } from "./KeyRulesForm";

export function KeyRules({ of: k }: { of: Schemas["Key"] }) {
  const reads = useMay("policy:read", k.id);
  const writes = useMay("policy:write", k.id);
  const [editing, setEditing] = useState(false);
  const query = { key: k.id };
  const { data, error } = useAsk(
    ["policies", "effective", k.id],
    (account) => get("/v1/accounts/{account}/policies/effective", { account }, query),
    { enabled: reads, placeholderData: undefined },
  );
  if (!data) return <Failure error={error} />;

  function lines(all: Schemas["Contribution"][], asPolicy: (value: unknown) => Policy, none?: string) {
    const deciding = all.filter((c) => c.decides);
    if (!deciding.length) return none && <li>{none}</li>;
    return deciding.map((c, i) => (
      <li key={i}>
        {rules(asPolicy(c.value)).join(" · ")}{" "}
        {c.bound_to !== k.id && (
          <To page="policies" q={{ policy: c.policy }} size="xs" underline="always">
            from <Name id={c.bound_to} />
          </To>
        )}
      </li>
    ));
  }
  return (
    <section aria-label="Models and rate limit">
      <div className="section">
        <h3>Models and rate limit</h3>
        {writes && <SmallButton onClick={() => setEditing(true)}>Set rules</SmallButton>}
      </div>
      <ul className="says">
        {lines(data.models, (value) => ({ models: value as Policy["models"] }), "All models")}
        {lines(data.rate_limits, (value) => ({ rate_limits: [value as Rate] }), "No rate limit")}
        {lines(data.ips, (value) => ({ ips: value as Policy["ips"] }))}
      </ul>
      {editing && <KeyRulesForm of={k} close={() => setEditing(false)} />}
    </section>
  );
}
