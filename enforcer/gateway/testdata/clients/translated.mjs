// OpenAI's and Anthropic's SDKs in a two-turn tool loop, streamed and not. The argument names the models for each API, in JSON.
// Prints each loop's last answer.
import { createRequire } from "node:module";

const require = createRequire(`${process.cwd()}/`);
const o = new (require("openai").OpenAI)({ maxRetries: 0 });
const a = new (require("@anthropic-ai/sdk").Anthropic)({ maxRetries: 0 });
const parameters = { type: "object", properties: { city: { type: "string" } } };
const weather = { Oslo: "17 degrees", 東京: "rain" };

const turns = {
  async chat(model, stream, history) {
    const ask = { model, messages: history, tools: [{ type: "function", function: { name: "look", parameters } }] };
    const { message } = (await (stream ? o.chat.completions.stream(ask).finalChatCompletion() : o.chat.completions.create(ask))).choices[0];
    history.push(message, ...(message.tool_calls ?? []).map((c) => ({ role: "tool", tool_call_id: c.id, content: weather[JSON.parse(c.function.arguments).city] })));
    return message.content;
  },
  async responses(model, stream, history) {
    const ask = { model, input: history, tools: [{ type: "function", name: "look", parameters }] };
    const { output } = await (stream ? o.responses.stream(ask).finalResponse() : o.responses.create(ask));
    const calls = output.filter((item) => item.type === "function_call");
    history.push(...output, ...calls.map((c) => ({ type: "function_call_output", call_id: c.call_id, output: weather[JSON.parse(c.arguments).city] })));
    return output.find((item) => item.type === "message").content[0].text;
  },
  async messages(model, stream, history) {
    const ask = { model, messages: history, max_tokens: 4000, tools: [{ name: "look", input_schema: parameters }] };
    const { content } = await (stream ? a.messages.stream(ask).finalMessage() : a.messages.create({ ...ask, thinking: { type: "adaptive" } }));
    const results = content.filter((b) => b.type === "tool_use").map((b) => ({ type: "tool_result", tool_use_id: b.id, content: weather[b.input.city] }));
    history.push({ role: "assistant", content }, { role: "user", content: results });
    return content.find((b) => b.type === "text").text;
  },
};

for (const [api, turn] of Object.entries(turns)) {
  for (const model of JSON.parse(process.argv[2])[api]) {
    for (const stream of [false, true]) {
      const history = [{ role: "user", content: "How is the weather?" }];
      await turn(model, stream, history);
      console.log(api, model, stream, await turn(model, stream, history));
    }
  }
}
