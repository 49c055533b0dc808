// Virtual time, for each test of a file that imports this one.
import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { afterEach, beforeEach, mock } from "node:test";
import { setImmediate } from "node:timers/promises";

export let now;
let timers;

beforeEach(() => {
  now = 0;
  timers = new Set();
  mock.method(performance, "now", () => now);
});
const real = { setTimeout: globalThis.setTimeout, clearTimeout: globalThis.clearTimeout };
afterEach(() => {
  mock.restoreAll();
  Object.assign(globalThis, real);
});

function setTimer(run, ms) {
  const timer = { run, due: now + Math.max(1, ms) };
  timers.add(timer);
  return timer;
}

export const sleep = (ms) => new Promise((resolve) => setTimer(resolve, ms));

/** Runs `work`, and moves the time on whenever only timers are left. Returns how long that took. */
export async function timed(work) {
  Object.assign(globalThis, { setTimeout: setTimer, clearTimeout: (timer) => timers.delete(timer) });
  const began = now;
  let done = false;
  const result = work().finally(() => (done = true));
  result.catch(() => {});
  for (await setImmediate(); !done; await setImmediate()) {
    assert.ok(timers.size > 0, "it waits for good");
    now = Math.max(now, Math.min(...Array.from(timers, (timer) => timer.due)));
    for (const timer of [...timers]) if (timer.due <= now && timers.delete(timer)) timer.run();
  }
  await result;
  return now - began;
}

/** Lets time pass as a blocked event loop does, without running a timer. */
export const block = (ms) => void (now += ms);

export const timerCount = () => timers.size;
