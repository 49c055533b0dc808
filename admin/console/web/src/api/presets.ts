// The providers that most installs have, with the settings that each needs.
import type { Provider } from "./providers";

export type Kind = Provider["kind"];

/** `hangup` is set if it may go on and bill a whole response after the client has disconnected, and `chatOnly` if it may lack the Responses API. */
export type Preset = { label: string; group: string; kind: Kind; url?: string; models: string[]; prefix?: string; hangup?: "drain" | "finish"; chatOnly?: boolean };

const makers = "Model makers", clouds = "Clouds", compatible = "OpenAI-compatible";

/** By the name that a provider gets. It is also its prefix in the price book, unless `prefix` says otherwise. */
export const presets: Record<string, Preset> = {
  openai: { label: "OpenAI", group: makers, kind: "openai", url: "https://api.openai.com/v1", models: ["gpt-*", "o*", "text-embedding-*"] },
  anthropic: { label: "Anthropic", group: makers, kind: "anthropic", url: "https://api.anthropic.com", models: ["claude-*"] },
  gemini: { label: "Google Gemini API", group: makers, kind: "gemini", models: ["gemini-*", "gemma-*"], hangup: "drain" },
  azure: { label: "Azure OpenAI and Foundry", group: clouds, kind: "azure", models: [] },
  bedrock: { label: "Amazon Bedrock", group: clouds, kind: "bedrock", models: ["*.anthropic.*", "anthropic.*", "*amazon.*", "arn:*"], hangup: "drain" },
  vertex: { label: "Google Vertex AI", group: clouds, kind: "vertex", models: ["gemini-*", "claude-*"], hangup: "drain" },
  openrouter: { label: "OpenRouter", group: compatible, kind: "openai", url: "https://openrouter.ai/api/v1", models: ["*/*"] },
  groq: { label: "Groq", group: compatible, kind: "openai", url: "https://api.groq.com/openai/v1", models: [], hangup: "finish" },
  mistral: { label: "Mistral", group: compatible, kind: "openai", url: "https://api.mistral.ai/v1", models: ["*stral-*"], hangup: "finish", chatOnly: true },
  deepseek: { label: "DeepSeek", group: compatible, kind: "openai", url: "https://api.deepseek.com/v1", models: ["deepseek-*"], chatOnly: true },
  xai: { label: "xAI", group: compatible, kind: "openai", url: "https://api.x.ai/v1", models: ["grok-*"] },
  together: { label: "Together AI", group: compatible, kind: "openai", url: "https://api.together.xyz/v1", models: ["*/*"], prefix: "together_ai", chatOnly: true },
  fireworks: { label: "Fireworks AI", group: compatible, kind: "openai", url: "https://api.fireworks.ai/inference/v1", models: ["accounts/*"], prefix: "fireworks_ai" },
  cerebras: { label: "Cerebras", group: compatible, kind: "openai", url: "https://api.cerebras.ai/v1", models: [], chatOnly: true },
  ollama: { label: "Ollama", group: compatible, kind: "openai", url: "http://127.0.0.1:11434/v1", models: [] },
  vllm: { label: "vLLM", group: compatible, kind: "openai", url: "http://127.0.0.1:8000/v1", models: [] },
  other: { label: "Other OpenAI-compatible", group: compatible, kind: "openai", models: [] },
  demo: { label: "Demo (built in, made-up responses)", group: "Testing", kind: "demo", models: ["demo"] },
};

/** The presets as a Select takes them. */
export const presetGroups = [...new Set(Object.values(presets).map((p) => p.group))].map((group) => ({
  group, items: Object.entries(presets).filter(([, p]) => p.group === group).map(([value, p]) => ({ value, label: p.label })),
}));

export const isCloud = (kind: Kind) => !["openai", "anthropic", "demo"].includes(kind);

/** The prefix that keeps a preset's prices when the provider gets another name. */
export function prefixFor(preset: string, id: string): string | undefined {
  const p = presets[preset];
  if (p?.group !== compatible || preset === "other") return undefined;
  const prefix = p.prefix ?? preset;
  return prefix === id ? undefined : prefix;
}
