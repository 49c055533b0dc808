import type { CheckResponse, DecisionCode, ErrorCode, Integer, RejectionCode, WarningCode } from "./control.js";

export type { DecisionCode, ErrorCode, Integer, RejectionCode, WarningCode };

/** An amount per capability, in its smallest unit: $1.50 is 1_500_000_000. */
export type Usage = Record<string, Integer>;

/** Count is an amount that a library may leave out. */
type Count = number | null | undefined;

/** The usage of a response, as a provider's SDK, LangChain or the AI SDK returns it. A node reads it. */
export type ProviderUsage =
  | { prompt_tokens?: Count; completion_tokens?: Count; total_tokens?: Count }
  | { input_tokens?: Count; output_tokens?: Count }
  | { inputTokens?: Count; outputTokens?: Count; totalTokens?: Count }
  | { promptTokens?: Count; completionTokens?: Count }
  | { promptTokenCount?: Count; totalTokenCount?: Count }
  | { seconds: number };

/** RawUsage is a library's usage object in its own names, with only numbers and labels. */
export type RawUsage = Record<string, unknown>;

/** What selects a price. */
export interface Pricing {
  model?: string;
  service_tier?: string;
  price_as?: string[];
  speed?: string;
  region?: string;
  size?: string;
  quality?: string;
  price_factor?: string;
}

/** Usage that is priced separately, such as that of a hosted tool. */
export interface Part extends Pricing {
  usage?: Usage;
}

/** Whose call it is: an account with entities, or an API key. With a token of one account, `account` may be left out. */
export interface Caller {
  account?: string;
  entities?: string[];
  key?: string;
  member?: string;
  subjects?: Record<string, string>;
}

/** A call that is about to be made. Without usage, it counts as one request. */
export interface CheckRequest extends Caller, Pricing {
  usage?: Usage;
  alias?: string;
  provider?: string;
  tool?: string;
  repeated?: boolean;
  output_limit?: Integer;
  standing?: string;
  ip?: string;
  wait_ms?: number;
  explain?: boolean;
  /** Your id of the request, by which `bursar refusals --request-id` finds its refusal. */
  request_id?: string;
  /** The check only asks: it raises no alert, is not listed as a refusal, and counts against no rate limit. */
  quiet?: boolean;
  parts?: Part[];
  alternatives?: Part[];
}

/** The result of a check. It is degraded if no node responded and failOpen allowed the call. */
export type Decision = CheckResponse & { degraded?: true };

/** What onDecision gets for a check or a reserve: its decision, which may be a refusal or degraded, or else its error. */
export interface DecisionReport {
  operation: "check" | "reserve";
  request: CheckRequest;
  decision?: Decision;
  /** Beside a degraded decision, this is why the client has failed open. */
  error?: unknown;
  /** As the caller has waited, with all tries. */
  durationMs: number;
}

/** The fields of an event besides its id and usage. */
export interface EventDetails extends Caller, Pricing {
  at?: string;
  basis?: "told" | "counted" | "held";
  metadata?: Record<string, string>;
  served_model?: string;
  parts?: Part[];
  cost_stated?: boolean;
  uncertain?: string[];
  provider_usage?: Record<string, number>;
}

/** What a call used. An account counts each id once. */
export interface UsageEvent extends EventDetails {
  id?: string;
  usage: Usage;
  reservation?: string;
  /** The node charges what it reads in this object. An amount in `usage` is added, and wins over one of the same name. */
  raw_usage?: RawUsage;
  /** An earlier report of the same call, which the node subtracts. */
  already_charged?: { usage?: Usage; raw_usage?: RawUsage; parts?: Part[] };
}

/** Why an event was not recorded. Sending it again has the same result. */
export interface Rejection {
  index: number;
  id: string;
  code: RejectionCode | ErrorCode;
  detail: string;
}

export interface IngestResponse {
  accepted: number;
  duplicates: number;
  rejected: Rejection[];
  durability: "quorum" | "node";
  /** Names of recorded events that are outside the customer who pays, and are not charged. */
  warnings?: { id: string; code: "entity_foreign"; entity: string }[];
}
