import { To } from "../address";
import { isKeyRules, usePolicyName } from "../api/policies";

/** "the policy Careful", or "the key’s own rules". */
export function PolicyLink({ id }: { id: string }) {
  const name = usePolicyName();
  if (isKeyRules(id)) return "the key’s own rules";
  return (
    <To page="policies" q={{ policy: id }} underline="always">
      the policy {name(id)}
    </To>
  );
}
