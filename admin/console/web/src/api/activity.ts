// What one member has spent, and may.
import { api, take, type Schemas } from "./client";
import { useAsk } from "./queries";

export type Activity = Schemas["Activity"];

export const useActivity = (member: string | undefined) => useAsk(["activity", member], (account) => take(api.GET("/v1/accounts/{account}/members/{id}/activity", { params: { path: { account, id: member! } } })),
  { enabled: !!member, refetchInterval: 15_000, placeholderData: undefined });
