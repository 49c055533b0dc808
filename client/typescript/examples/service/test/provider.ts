// A server on loopback that streams chat completions as OpenAI does, so that the tests run the real provider package.
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

import { createOpenAI } from "@ai-sdk/openai";
import type { LanguageModelV4 } from "@ai-sdk/provider";

const usage = { prompt_tokens: 100, prompt_tokens_details: { cached_tokens: 40 }, completion_tokens: 400, total_tokens: 500 };

/** What each call costs at gpt-4o's prices, in nano-dollars: 60 input tokens, 40 cached tokens and 400 output tokens. */
export const callCost = 60 * 2500 + 40 * 1250 + 400 * 10_000;

export class Provider {
  calls = 0;
  /** How the provider responds. With "cut", the connection is lost after the first word. */
  behaviour: "complete" | "refuse" | "cut" | "omit usage" = "complete";
  /** A stream waits for this after its first word. */
  pause: Promise<void> = Promise.resolve();
  readonly #server = createServer((request, response) => void this.#respond(request, response));

  async start(): Promise<LanguageModelV4> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#server.address() as AddressInfo;
    return createOpenAI({ baseURL: `http://127.0.0.1:${port}`, apiKey: "test" }).chat("gpt-4o");
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { stream } = (await json(request)) as { stream?: boolean };
    this.calls++;
    if (this.behaviour === "refuse") return void response.writeHead(400).end('{"error":{"message":"No."}}');
    const reported = this.behaviour === "omit usage" ? undefined : usage;
    if (!stream) {
      const choice = { index: 0, message: { role: "assistant", content: "Hello there." }, finish_reason: "stop" };
      return void response.end(JSON.stringify({ choices: [choice], usage: reported }));
    }
    const send = (chunk: object) => new Promise((sent) => response.write(`data: ${JSON.stringify(chunk)}\n\n`, sent));
    await send({ choices: [{ index: 0, delta: { content: "Hello " } }] });
    await this.pause;
    if (this.behaviour === "cut") return void response.destroy();
    await send({ choices: [{ index: 0, delta: { content: "there." }, finish_reason: "stop" }] });
    await send({ choices: [], usage: reported });
    response.end("data: [DONE]\n\n");
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
