// The hazard: a client that is busy with its own burst takes its own delay for the cluster's absence, and fails open.
// So a try's time passes only while the node could have answered, and has not.

const maxInFlight = 128; // each takes a connection
const slices = 5;

/** The time that the tries of one operation have used up. */
export interface Clock {
  spentMs: number;
}

/** Requests of one kind to one node: so many are under way, and the others wait in the order of their arrival. */
export class Lane {
  /** Counts the responses of a node that works. */
  answers = 0;
  readonly #waiting = new Set<() => void>();
  readonly #order = this.#waiting.values(); // a new iterator would pass over all that have left
  readonly #left: () => void;
  #inFlight = 0;

  /** `left` is called whenever a request that was under way has ended. */
  constructor(left: () => void) {
    this.#left = left;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  get isFull(): boolean {
    return this.#inFlight >= maxInFlight;
  }

  /** Calls `start` now, or when a request leaves. */
  enter(start: () => void): void {
    if (this.isFull) return void this.#waiting.add(start);
    this.#inFlight++;
    start();
  }

  /** Follows each `enter`, whether or not `start` was called. */
  leave(start: () => void): void {
    if (this.#waiting.delete(start)) return;
    this.#inFlight--;
    if (this.#waiting.size > 0) {
      const next = this.#order.next().value!;
      this.#waiting.delete(next);
      this.enter(next);
    }
    this.#left();
  }
}

/**
 * The time limit of a try. It passes in slices, so a blocked event loop uses up one slice however long it is blocked,
 * and reads its sockets before the next. While the try waits in its lane, each answer there starts the time again.
 */
export class Deadline {
  readonly #lane: Lane;
  readonly #sliceMs: number;
  readonly #expire: () => void;
  #answers?: number; // of the lane, while the try waits there
  #passed = 0;
  #sliceBegan = 0;
  #timer?: ReturnType<typeof setTimeout>;

  constructor(lane: Lane, ms: number, expire: () => void) {
    this.#lane = lane;
    this.#sliceMs = ms / slices;
    this.#expire = expire;
    this.#answers = lane.answers;
    this.#beginSlice();
  }

  /** Says that the try has left the backlog. Returns false if the node has been silent for too long to send it. */
  dequeued(): boolean {
    if (this.#laneHasMoved()) {
      clearTimeout(this.#timer);
      this.#passed = 0;
      this.#beginSlice();
    }
    this.#answers = undefined;
    return this.#passed < slices - 1;
  }

  /** Returns the time that was used up. */
  stop(): number {
    clearTimeout(this.#timer);
    if (this.#passed >= slices) return slices * this.#sliceMs;
    return this.#passed * this.#sliceMs + Math.min(this.#sliceMs, performance.now() - this.#sliceBegan);
  }

  #laneHasMoved(): boolean {
    return this.#answers !== undefined && this.#answers !== this.#lane.answers;
  }

  #beginSlice(): void {
    this.#sliceBegan = performance.now();
    // After the last slice comes one more turn of the event loop: the response may be waiting.
    this.#timer = setTimeout(() => this.#endSlice(), this.#passed < slices ? Math.ceil(this.#sliceMs) : 1);
  }

  #endSlice(): void {
    this.#passed++;
    if (this.#laneHasMoved()) {
      this.#answers = this.#lane.answers;
      this.#passed = 0;
    }
    if (this.#passed > slices) this.#expire();
    else this.#beginSlice();
  }
}
