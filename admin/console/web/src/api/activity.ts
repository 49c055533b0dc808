// What one member has spent, and may.
import { get, type Schemas } from "./client";
import { useAsk } from "./queries";

export type Activity = Schemas["Activity"];

export const useActivity = (member: string | undefined) => useAsk(["activity", member], (account) => get("/v1/accounts/{account}/members/{id}/activity", { account, id: member! }),
  { enabled: !!member, refetchInterval: 15_000, placeholderData: undefined });
