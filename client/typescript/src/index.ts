// Check AI calls against Bursar's budgets, and record what they cost.
//
//   client.ts            Client and its options
//   core.ts, exit.ts     checks, and what closing or exiting has to finish
//   reservation.ts       a reservation, from its check to its event
//   usage.ts             the usage objects of the providers' SDKs
//   recorder.ts          ingests, and the queue that retries them
//   nodes.ts             the choice of a node, and retries
//   wire.ts, errors.ts   the data plane's JSON; errors
//   json.ts              JSON with exact 64-bit integers
//   control.ts           the control plane's JSON, generated from its OpenAPI document
//   operations.ts        its methods, generated likewise, as is problems.ts: an error class for each code
//   admin.ts             Admin, which has those methods; control-plane.ts sends their requests

export { Admin } from "./admin.js";
export { Client, type Options } from "./client.js";
export type { AdminOptions, PutOptions } from "./control-plane.js";
export * from "./errors.js";
export { parseJSON, stringifyJSON } from "./json.js";
export * from "./problems.js";
export { newEventID } from "./recorder.js";
export type { GrowOptions, Reservation, ReportDetails, ReserveOptions } from "./reservation.js";
export type * from "./wire.js";
