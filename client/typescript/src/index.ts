// Check AI calls against Bursar's budgets, and record what they cost.
//
//   client.ts            Client and its options
//   reservation.ts       a reservation, from its check to its event
//   recorder.ts          ingests, and the queue that retries them
//   nodes.ts             the choice of a node, and retries
//   wire.ts, errors.ts   the data plane's JSON; errors
//   json.ts              JSON with exact 64-bit integers
//   control.ts           the control plane's JSON, generated from its OpenAPI document

export { Client, type Options } from "./client.js";
export * from "./errors.js";
export { parseJSON, stringifyJSON } from "./json.js";
export { newEventID } from "./recorder.js";
export type { GrowOptions, Reservation, ReserveOptions } from "./reservation.js";
export type * from "./wire.js";
