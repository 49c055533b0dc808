// The Vercel AI SDK with its default settings: a tool loop and structured output, streamed and not.
// The arguments are a client's name and the models. Prints one line for each run: the model, the run's name, and its answer.
import { createRequire } from "node:module";

const require = createRequire(`${process.cwd()}/`);
const { generateText, streamText, stepCountIs, tool, Output } = require("ai");
const { z } = require("zod");
const [client, ...models] = process.argv.slice(2);
const provider = {
  "vercel-openai": () => require("@ai-sdk/openai").openai,
  "vercel-chat": () => require("@ai-sdk/openai").openai.chat,
  "vercel-anthropic": () => require("@ai-sdk/anthropic").createAnthropic({ baseURL: `${process.env.ANTHROPIC_BASE_URL}/v1` }),
}[client]();

const look = tool({ description: "Look up the weather in a city.", inputSchema: z.object({ city: z.string() }), execute: ({ city }) => (city === "Oslo" ? "17 degrees" : "rain") });
const report = Output.object({ schema: z.object({ summary: z.string(), degrees: z.number().nullable() }) });

async function run(model, structured, stream) {
  const ask = { model: provider(model), prompt: "How is the weather?", tools: { look }, stopWhen: stepCountIs(5), ...(structured && { output: report }) };
  const result = stream ? streamText(ask) : await generateText(ask);
  for await (const part of result.fullStream ?? []) if (part.type === "error") throw part.error;
  return structured ? (await result.output).summary : await result.text;
}

for (const model of models) {
  for (const structured of [false, true]) {
    for (const stream of [false, true]) console.log(model, `structured=${structured},stream=${stream}`, await run(model, structured, stream).catch(String));
  }
}
