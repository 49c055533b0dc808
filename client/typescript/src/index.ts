// Check AI calls against Bursar's budgets, and record what they cost.
//
//   client.ts            Client and its options
//   environment.ts       the endpoints and the token that a client is not given
//   core.ts, exit.ts     checks, and what closing or exiting has to finish
//   reservation.ts       a reservation, from its check to its event
//   renewal.ts           its renewal while its block runs
//   usage.ts             what is sent of a library's usage object, which a node reads
//   estimate.ts          the charge for a report that is rejected
//   ingest.ts            batches of events, of which a bad one fails alone
//   recorder.ts          the queue that retries events
//   offers.ts            a second copy of the events that only one node has
//   nodes.ts             the choice of a node, and retries
//   lane.ts              the client's own backlog, and the time limit of a try
//   sharing.ts           the lists in which concurrent callers share a request
//   connections.ts       the pool of node:http connections
//   http.ts, token.ts    node:http or fetch; a token that can be renewed
//   wire.ts, errors.ts   the data plane's JSON; errors
//   json.ts              JSON with exact 64-bit integers
//   control.ts           the control plane's JSON, generated from its OpenAPI document
//   operations.ts        its methods, generated likewise, as is problems.ts: an error class for each code
//   admin.ts             Admin, which has those methods; control-plane.ts sends their requests
//   testing.ts           a real node for a test; an entry point of its own

export { Admin } from "./admin.js";
export { Client, type Options, type Stats } from "./client.js";
export type { AdminOptions, PutOptions } from "./control-plane.js";
export * from "./errors.js";
export { parseJSON, stringifyJSON } from "./json.js";
export * from "./problems.js";
export { newEventID } from "./recorder.js";
export type { GrowOptions, Reservation, ReportDetails, ReserveOptions } from "./reservation.js";
export type { TokenSource } from "./token.js";
export type * from "./wire.js";
