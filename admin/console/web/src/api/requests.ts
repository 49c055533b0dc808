// Requests for more of a budget, and the words in which every page tells of one.
import { get, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";
import { dayAndTime } from "./time";
import { quantity } from "./words";

type Request = Schemas["Request"];

/** The latest requests that the caller has made or may read, newest first. */
export function useRequests(state?: "pending", enabled = true) {
  const me = useMe();
  const ask = async (account: string) =>
    (await get("/v1/accounts/{account}/requests", { account }, { state, order: "desc", limit: 1000 })).items;
  return useAsk(["requests", state], ask, { enabled: enabled && me.sees("requests") });
}

const approversNamed = 3;

/** "Ada, Bob, or Cy"; empty if the caller may not know them. */
export const anyOf = (names: string[] = []) =>
  new Intl.ListFormat("en", { type: "disjunction" }).format(names.slice(0, approversNamed));

export const approverNames = (r: Request) => anyOf(r.review?.approvers.map((p) => p.name || p.email));

export const approversOf = (r: Request) => approverNames(r) || "an administrator";

/** What a request asks for, or else what it got, which may be less or for less long. */
export function outcomeText(r: Request, zone: string) {
  const capability = r.capability ?? "usd";
  if (!r.granted) return `${quantity(capability, r.amount ?? 0)} requested`;
  const granted = `${quantity(capability, r.granted.amount)} granted`;
  return r.raise_ended ? `${granted}, now ended` : `${granted} until ${dayAndTime(r.granted.until, zone)}`;
}
