// Concurrent callers share a request. A shared request is a first try that never waits for a budget. A caller who gets
// no result from it goes on alone.
import { byteLength } from "./json.js";
import { Lane } from "./lane.js";

const maxUncrowded = 4; // with fewer requests under way, a caller sends its own request at once
const maxListItems = 100;
const maxListBytes = 64 * 1024;
const minListBytes = 4 * 1024; // a proxy that refuses long bodies lowers the limit no further
const maxGatherMs = 2;

/** ListFormat says how the requests of one kind are sent as a list. */
export interface ListFormat<T> {
  path: string;
  body(items: readonly Item<T>[]): string;
  /** Returns each item's result, or null for an item that has none. Returns nothing if the response is not the expected one. */
  results(response: object, items: readonly Item<T>[]): (T | null)[] | undefined;
}

/** Item is one caller's part of a list. */
export interface Item<T> {
  format: ListFormat<T>;
  /** The check or the event, as JSON. */
  text: string;
  /** The id of the check or the event, if it has one. */
  id?: string;
  /** The node that made the item's reservation. Only items of one origin share a list. */
  origin?: string;
}

/** List is a request that callers are joining. `Outcome` is what its one try comes to. */
interface List<Outcome> {
  items: Item<unknown>[];
  bytes: number;
  outcome: Promise<Outcome>;
  send(): void;
}

/** Gatherer forms the lists of the callers who find one lane crowded. */
export class Gatherer<Outcome> {
  /** Lists have a lane of their own, so that they do not queue behind single requests that wait for a budget. */
  readonly listLane = new Lane(() => this.#sendAll());
  readonly singleLane = new Lane(() => this.#sendAll());
  readonly #lists = new Map<string, List<Outcome>>();
  #maxBytes = maxListBytes;
  #timer?: ReturnType<typeof setTimeout>;

  get isCrowded(): boolean {
    return this.singleLane.inFlight + this.listLane.inFlight >= maxUncrowded;
  }

  /**
   * Adds an item to the list with this key, and returns the list's outcome and the item's index. It returns nothing if
   * the item is too long for a list. The first caller's `send` is called with all items when the list leaves.
   */
  join(
    key: string,
    item: Item<unknown>,
    send: (items: Item<unknown>[]) => Promise<Outcome>,
  ): [Promise<Outcome>, number] | undefined {
    const bytes = byteLength(item.text) + (item.id?.length ?? 0) + '"",,'.length;
    if (bytes > this.#maxBytes) return undefined;
    if ((this.#lists.get(key)?.bytes ?? 0) + bytes > this.#maxBytes) this.#send(key);
    const list = this.#lists.get(key) ?? this.#begin(key, send);
    const index = list.items.push(item) - 1;
    list.bytes += bytes;
    if (list.items.length === maxListItems) this.#send(key);
    return [list.outcome, index];
  }

  /** Makes later lists shorter than a body that a proxy has refused. */
  shortenBelow(bytes: number): void {
    this.#maxBytes = Math.max(minListBytes, Math.min(this.#maxBytes, bytes / 2));
  }

  #begin(key: string, send: (items: Item<unknown>[]) => Promise<Outcome>): List<Outcome> {
    const { promise: outcome, resolve } = Promise.withResolvers<Outcome>();
    const items: Item<unknown>[] = [];
    const list = { items, bytes: 0, outcome, send: () => resolve(send(items)) };
    this.#lists.set(key, list);
    this.#timer ??= setTimeout(() => this.#sendAll(), maxGatherMs);
    return list;
  }

  #send(key: string): void {
    const list = this.#lists.get(key)!;
    this.#lists.delete(key);
    if (this.#lists.size === 0) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
    list.send();
  }

  #sendAll(): void {
    for (const key of this.#lists.keys()) this.#send(key);
  }
}
