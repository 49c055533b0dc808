// A write whose response is lost may have taken effect. Its repeat carries the same Idempotency-Key, so the node makes
// no second object, and sends the first response with its secret.

/** The idempotency keys of the requests whose outcome is unknown, by method, address and body. */
const unanswered = new Map<string, string>();

const newKey = () => crypto.getRandomValues(new BigUint64Array(2)).join("-");

/** Repeating any other request is harmless. */
const mayCreate = (request: Request) => request.method === "POST" || request.headers.has("If-None-Match");

/** Returns a fetch that gives each creation an idempotency key. */
export function withIdempotencyKeys(send: (request: Request) => Promise<Response>) {
  return async (request: Request): Promise<Response> => {
    if (!mayCreate(request)) return send(request);
    const identity = `${request.method} ${request.url} ${await request.clone().text()}`;
    const key = unanswered.get(identity) ?? newKey();
    request.headers.set("Idempotency-Key", key);
    try {
      const response = await send(request);
      if (response.status >= 500) unanswered.set(identity, key);
      if (response.ok || response.status === 409) unanswered.delete(identity);
      return response;
    } catch (failure) {
      unanswered.set(identity, key);
      throw failure;
    }
  };
}

/** After another change has succeeded, the same request is a new one. Pause, resume, pause must pause twice. */
export const forgetUnanswered = () => unanswered.clear();
