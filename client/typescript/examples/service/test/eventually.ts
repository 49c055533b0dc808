import { setTimeout as sleep } from "node:timers/promises";

/** Repeats assertions until they hold. After half a minute, it throws their failure. */
export async function eventually(assertions: () => Promise<void>): Promise<void> {
  const deadline = performance.now() + 30_000;
  for (;;) {
    try {
      return await assertions();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(25);
  }
}
