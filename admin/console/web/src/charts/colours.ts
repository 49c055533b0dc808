// A model has one colour on every page. A hash of its name would give two models of one chart the same colour too
// often, so the browser hands out colours in the order in which it meets models, and remembers that.
import { palette } from "../theme";

const storageKey = "bursar-model-colours";
const maxRemembered = 200;

/** Successive hues that are this many degrees apart stay far from all earlier ones. */
const goldenAngle = 137.5;

/** Hashes, so that no account's model names stay in the browser. */
let met: string[] = [];
let isProvisional = false;

const hashOf = (text: string) => [...text].reduce((hash, c) => (Math.imul(hash, 31) + c.codePointAt(0)!) >>> 0, 0);

function numberOf(model: string): number {
  const hash = String(hashOf(model));
  const meet = () => {
    if (!met.includes(hash) && met.length < maxRemembered) met.push(hash);
  };
  try {
    met = localStorage.getItem(storageKey)?.split(",") ?? met; // another tab may have met more
    meet();
    if (!isProvisional) localStorage.setItem(storageKey, met.join());
  } catch {
    meet(); // without storage, the colours last until a reload
  }
  return met.includes(hash) ? met.indexOf(hash) : Number(hash);
}

/** Forgets all colours. Provisional ones are not stored, because the page may be closed before they are forgotten. */
export function resetColours(provisional: boolean) {
  isProvisional = provisional;
  met = [];
  try {
    localStorage.removeItem(storageKey);
  } catch {
    // Without storage, nothing else has them.
  }
}

export function colourOfModel(model: string): string {
  const n = numberOf(model);
  return palette[n] ?? `hsl(${Math.round(n * goldenAngle) % 360}, 50%, ${n % 2 ? 42 : 66}%)`;
}
