// Calls whose cost may be wrong, and why.
import { get } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

/** The reasons of an uncertain line in plain words. The first pattern that matches counts. */
const reasons: [RegExp, string][] = [
  [/^price\.model$/, "The model has no price"],
  [/^price\.stand_in$/, "The model had no price, so a similar model’s price was charged. The cost is corrected once the model has a price"],
  [/^price\.approximate$/, "This exact model name has no price, so a close match was used, such as another region’s"],
  [/^price\.tool$/, "The MCP tool has no price, so nothing was charged"],
  [/^mcp\.no_result$/, "The gateway got no result from the MCP tool. The tool may have run, so the call was charged"],
  [/^price\.service_tier\.(.+)/, "The service tier “$1” has no price, so the standard price was charged"],
  [/^price\.speed\.(.+)/, "The speed “$1” has no price, so the standard price was charged"],
  [/^price\.region\.(.+)/, "The region “$1” has no price, so the standard price was charged"],
  [/^price\.image_size$/, "The image size has no price"],
  [/^price\.(.*(?:cost|pricing|multiplier).*)/, "The price “$1” applies, but Bursar cannot charge it yet"],
  [/^price\.(.+)/, "There is no price for “$1”"],
  [/^usage\.(?:missing|estimated)$/, "The provider reported no usage, so the cost is an estimate"],
  [/^usage\.total_tokens$/, "The provider’s token counts do not add up to its total"],
  [/^usage\.total$/, "Some tokens were reported as neither input nor output, so they were charged as input"],
  [/^usage\.no_model$/, "The call reported tokens without a model or a cost, so nothing was charged for them"],
  [/^usage\.cached_tokens$/, "The provider’s count of cached tokens is inconsistent with its count of input tokens"],
  [/^usage\.cost$/, "The provider reported a cost that could not be read as dollars"],
  [/^usage\.(.+)/, "The provider reported usage that Bursar cannot price: “$1”"],
  [/^service_tier\.(.+)/, "The provider used an unknown service tier, “$1”"],
  [/^speed\.(.+)/, "The provider used an unknown speed, “$1”"],
  [/^tool\.(.+)/, "The cost of the hosted tool “$1” is not known for certain"],
  [/^refusal\b.*/, "The provider refused the request, and may not bill it"],
  [/^response$/, "The provider’s response was incomplete or malformed"],
  [/^parts$/, "The call had more parts than a ledger line can list, or the gateway crashed before it knew which parts ran"],
];

export function explain(reason: string): string {
  const known = reasons.find(([pattern]) => pattern.test(reason));
  return known ? reason.replace(...known) : `The call was marked “${reason}”`;
}

/** How many calls since a time are uncertain, and which models were called without a price. */
export function useUncertain(from: Date, entity?: string) {
  return useAsk(["uncertain", entity, from], async (account) => {
    const all = await get("/v1/accounts/{account}/uncertain", { account }, { from: from.toISOString(), entity });
    return { calls: all.events, more: all.truncated, reason: all.reasons[0]?.reason, models: all.unpriced_models.map((m) => m.model) };
  }, { enabled: useMe().can("ledger:read"), refetchInterval: 10_000 });
}
