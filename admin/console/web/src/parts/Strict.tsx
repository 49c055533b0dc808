// The offer of a strict policy beside a budget.
import type { Schemas } from "../api/client";
import { edit, put, send } from "../api/edit";
import type { Call } from "../api/edit";
import { Check } from "./controls";
import { quote } from "./Same";

export const STRICT = "The gateway lowers each call's maximum output tokens to what the remaining budget can pay for. The provider then ends the response at that maximum.";

export const StrictBox = ({ checked, onChange }: { checked: boolean; onChange: (on: boolean) => void }) =>
  <Check label="Strict limits" description={STRICT} checked={checked} onChange={onChange} />;

/** Each entity gets a policy of its own, because the same people must be able to change both. */
const strictPolicyOf = (entity: string) => `strict-${entity}`.slice(0, 128);

/** What makeStrict does for an entity that has no such policy yet, for a shell. cli continues a command. */
export function strictCommands(account: string, entity: string): { cli: string; calls: Call[] } {
  const id = strictPolicyOf(entity);
  const policy = `${quote(account)} ${quote(id)}`;
  const [path, isKey] = [`/v1/accounts/${account}/policies/${id}`, entity.startsWith("key_")];
  return {
    cli: ` && bursar policy set ${policy} --name 'Strict limits' --strict && bursar policy bind ${policy} ${isKey ? "--key " : ""}${quote(entity)}`,
    calls: [
      { method: "PUT", path, body: { name: "Strict limits", strict: true } },
      { method: "PUT", path: `${path}/bindings`, body: { keys: isKey ? [entity] : [], entities: isKey ? [] : [entity] } },
    ],
  };
}

/** Binds a strict policy to an entity or a key. One that exists keeps its other rules and bindings. */
export async function makeStrict(account: string, entity: string) {
  const policy = ["accounts", account, "policies", strictPolicyOf(entity)];
  await send({ ...put(policy, { name: "Strict limits", strict: true }), only: ["strict"] });
  await edit<Schemas["Bindings"]>([...policy, "bindings"], {}, entity.startsWith("key_") ? { keys: [entity] } : { entities: [entity] });
}
