// A middleware for the AI SDK that reserves the most that a call can cost, and then settles what the call has used.
// It wraps each request to the provider, so every retry and every step of an agent is reserved by itself.
//
// The hazard: a provider reports usage at the end of a stream, and bills the call even if nobody reads that far.
// So the middleware reads every stream to its end, whatever its caller does.
import type { LanguageModelV4CallOptions, LanguageModelV4StreamPart, LanguageModelV4StreamResult, LanguageModelV4Usage } from "@ai-sdk/provider";
import type { Caller, Client, Reservation, Usage } from "@bursar-dev/client";
import { APICallError, type LanguageModelMiddleware } from "ai";

/** Tokens that a provider adds to a request, such as its instructions for tools. */
const framingTokens = 100;

/** Charges a model's calls to `caller`. A call that does not fit the caller's budgets throws DeniedError, and is not made. */
export function budgetMiddleware(bursar: Client, caller: Caller): LanguageModelMiddleware {
  async function govern<T>(
    model: string,
    params: LanguageModelV4CallOptions,
    call: (reservation: Reservation) => Promise<T>,
  ): Promise<T> {
    const request = { ...caller, model, usage: maxUsage(params) };
    const metered = async (reservation: Reservation): Promise<T> => {
      params.abortSignal?.throwIfAborted();
      try {
        return await call(reservation);
      } catch (error) {
        // Without a report, the reservation is released. An empty report charges the reserved amount as an estimate.
        if (mayBeBilled(error, params)) reservation.report(undefined);
        throw error;
      }
    };
    // If this process dies during the call, the reservation expires and is charged.
    return bursar.withReservation(request, metered, { chargeOnExpiry: true });
  }

  return {
    specificationVersion: "v4",

    wrapGenerate: ({ model, params, doGenerate }) =>
      govern(model.modelId, params, async (reservation) => {
        const result = await doGenerate();
        report(reservation, result.usage);
        return result;
      }),

    wrapStream({ model, params, doStream }) {
      const opened = Promise.withResolvers<LanguageModelV4StreamResult>();
      const copy = new StreamCopy<LanguageModelV4StreamPart>();
      const settled = govern(model.modelId, params, async (reservation) => {
        const result = await doStream();
        reservation.report(undefined); // a stream that ends without usage is charged the reserved amount
        opened.resolve({ ...result, stream: copy.stream });
        for await (const part of result.stream) {
          if (part.type === "finish") report(reservation, part.usage);
          copy.write(part);
        }
      });
      // The caller's stream ends after the settlement, so the caller's next call finds the unused amount free.
      settled.then(
        () => copy.close(),
        (error: unknown) => {
          opened.reject(error);
          copy.fail(error);
        },
      );
      return opened.promise;
    },
  };
}

/** Returns an upper bound of a call's usage: a token has at least one byte. It throws for a call that has no such bound. */
function maxUsage({ prompt, tools = [], responseFormat, maxOutputTokens }: LanguageModelV4CallOptions): Usage {
  if (maxOutputTokens === undefined) throw new TypeError("Set maxOutputTokens, so that the call's cost has a bound.");
  const hasFile = prompt.some(({ content }) => Array.isArray(content) && content.some((part) => part.type === "file"));
  const hasHostedTool = tools.some((tool) => tool.type === "provider");
  if (hasFile || hasHostedTool) throw new TypeError("Add the cost of files and of the provider's own tools to maxUsage.");
  const inputBytes = Buffer.byteLength(JSON.stringify([prompt, tools, responseFormat]));
  return { requests: 1, input_tokens: inputBytes + framingTokens, output_tokens: maxOutputTokens };
}

/** Reports a middleware's usage in the form that the AI SDK's results have, which Bursar reads. */
function report(reservation: Reservation, { inputTokens: input, outputTokens: output, raw }: LanguageModelV4Usage): void {
  const usage = {
    inputTokens: input.total,
    inputTokenDetails: { cacheReadTokens: input.cacheRead, cacheWriteTokens: input.cacheWrite },
    outputTokens: output.total,
    outputTokenDetails: { reasoningTokens: output.reasoning },
    raw,
  };
  const isComplete = input.total !== undefined && output.total !== undefined;
  reservation.report(isComplete ? usage : undefined);
}

/** Reports whether the provider has probably worked on a failed call: the call was aborted, or its response was unreadable. */
function mayBeBilled(error: unknown, { abortSignal }: LanguageModelV4CallOptions): boolean {
  const wasAccepted = APICallError.isInstance(error) && error.statusCode === 200;
  return wasAccepted || abortSignal?.aborted === true;
}

/** StreamCopy is a stream whose writer never waits for the reader, and goes on after the reader has cancelled. */
class StreamCopy<T> {
  #controller?: ReadableStreamDefaultController<T>;

  readonly stream = new ReadableStream<T>({
    start: (controller) => {
      this.#controller = controller;
    },
    cancel: () => {
      this.#controller = undefined;
    },
  });

  write(part: T): void {
    this.#controller?.enqueue(part);
  }

  close(): void {
    this.#controller?.close();
  }

  fail(error: unknown): void {
    this.#controller?.error(error);
  }
}
