// Streams with OpenAI's and Anthropic's SDKs for Node, or with Vercel's. See the script install.
const [maker, url, ...calls] = process.argv.slice(2);
const atOpenAI = { baseURL: `${url}/v1`, apiKey: "acme", maxRetries: 0 };

/** @type {(api: string, model: string, prompt: string) => Promise<string>} */
async function official(api, model, prompt) {
  const messages = [{ role: "user", content: prompt }];
  if (api === "messages") {
    const { default: Anthropic } = await import("@anthropic-ai/sdk");
    return new Anthropic({ ...atOpenAI, baseURL: url }).messages.stream({ model, max_tokens: 99, messages }).finalText();
  }
  const { default: OpenAI } = await import("openai");
  if (api === "chat") {
    return new OpenAI(atOpenAI).chat.completions.stream({ model, messages }).finalContent();
  }
  const response = await new OpenAI(atOpenAI).responses.stream({ model, input: prompt }).finalResponse();
  return response.output.flatMap((item) => item.content ?? []).map((part) => part.text).join("");
}

/** @type {typeof official} */
async function vercel(api, model, prompt) {
  const { streamText } = await import("ai");
  const { createAnthropic } = await import("@ai-sdk/anthropic");
  const { createOpenAI } = await import("@ai-sdk/openai");
  const chosen = api === "messages" ? createAnthropic(atOpenAI)(model) : createOpenAI(atOpenAI)[api](model);
  let text = "";
  for await (const part of streamText({ model: chosen, prompt, maxOutputTokens: 99, maxRetries: 0, onError() {} }).fullStream) {
    if (part.type === "error") throw part.error;
    if (part.type === "text-delta") text += part.text;
  }
  return text;
}

for (const call of calls) {
  try {
    console.log(await { official, vercel }[maker](...call.split("/")));
  } catch (error) {
    console.log("ERROR", (error.message ?? JSON.stringify(error)).replaceAll("\n", " "));
  }
}
