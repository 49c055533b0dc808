import type { LanguageModelV4, LanguageModelV4StreamPart } from "@ai-sdk/provider";
import { simulateReadableStream } from "ai";

const chunks: LanguageModelV4StreamPart[] = [
  { type: "text-start", id: "1" },
  ...["Hello ", "from ", "the ", "model.\n"].map((delta) => ({ type: "text-delta" as const, id: "1", delta })),
  { type: "text-end", id: "1" },
  {
    type: "finish",
    finishReason: { unified: "stop", raw: "stop" },
    usage: {
      inputTokens: { total: 20, noCache: 20, cacheRead: 0, cacheWrite: 0 },
      outputTokens: { total: 400, text: 400, reasoning: 0 },
    },
  },
];

/** stubModel needs no account with a provider. Bursar prices its made-up usage as that of gpt-4o. */
export const stubModel: LanguageModelV4 = {
  specificationVersion: "v4",
  provider: "stub",
  modelId: "gpt-4o",
  supportedUrls: {},
  doGenerate: () => Promise.reject(new Error("the stub only streams")),
  doStream: () => Promise.resolve({ stream: simulateReadableStream({ chunks, chunkDelayInMs: 50 }) }),
};
