// The hazard: a report is rejected after the provider was paid, so a misspelt metric would make every call free.
// The client then sends the reserved amount as an estimate, under the same event id.
import { parseJSON, stringifyJSON } from "./json.js";
import type { Rejection, UsageEvent } from "./wire.js";

export const chargedAsEstimate = "The reserved amount was charged as an estimate.";

/** Reports whether an estimate takes the place of a rejected settlement. An id that was used before is not charged again. */
export const needsEstimate = (why: Rejection): boolean => why.code !== "id_conflict";

/**
 * Returns the estimate to send after a rejection. If the time was at fault, this machine's clock may be wrong, so the
 * node's clock counts.
 */
export function estimateAfter(why: Rejection, estimate: string): string {
  return why.code === "invalid_time" ? stringifyJSON({ ...(parseJSON(estimate) as UsageEvent), at: undefined }) : estimate;
}
