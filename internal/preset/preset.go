package preset

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Preset is a provider's usual settings.
type Preset struct {
	ID          string `json:"id"`
	Label       string `json:"label"`
	Group       string `json:"group"`
	Kind        string `json:"kind"`
	BaseURL     string `json:"url,omitempty"`
	PricePrefix string `json:"prefix,omitempty"`   // of its models in the price book, whatever id the provider gets
	OnHangup    string `json:"hangup,omitempty"`   // set if it may go on and bill a response after a disconnect
	ChatOnly    bool   `json:"chatOnly,omitempty"` // it may lack the Responses API
	SelfHosted  bool   `json:"selfHosted,omitempty"`
	Source      string `json:"-"` // of its address and its API

	Sells     Range  `json:"-"`
	InBook    string `json:"-"` // its litellm_provider in the price book, if that is not PricePrefix
	AtRouters string `json:"-"` // what precedes its closed models at OpenRouter
}

const (
	makers     = "Model makers"
	clouds     = "Clouds"
	compatible = "OpenAI-compatible"
)

// Range says what a seller may have beyond the models that the price book lists for it.
type Range uint8

// The ranges.
const (
	ClosedModels Range = iota + 1 // further models of its families, whose weights nobody else can host
	OpenModels                    // further models of its families, which anybody can host
	OthersModels                  // any maker's models
	AllModels                     // nearly every model, as maker/model
	Deployments                   // whatever the operator has deployed, under any name
)

// All returns the presets, in the order in which the console lists them. The caller must not change them.
func All() []Preset { return all }

// OpenRouter lists the providers that do not stop at a disconnect: https://openrouter.ai/docs/api-reference/streaming
var all = []Preset{
	{
		ID: "openai", Label: "OpenAI", Group: makers, Kind: "openai", BaseURL: "https://api.openai.com/v1",
		Sells: ClosedModels, InBook: "openai", AtRouters: "openai",
		Source: "https://platform.openai.com/docs/api-reference",
	},
	{
		ID: "anthropic", Label: "Anthropic", Group: makers, Kind: "anthropic", BaseURL: "https://api.anthropic.com",
		Sells: ClosedModels, InBook: "anthropic", AtRouters: "anthropic",
		Source: "https://platform.claude.com/docs/en/api/overview",
	},
	{
		ID: "gemini", Label: "Google Gemini API", Group: makers, Kind: "gemini",
		OnHangup: "drain",
		Sells:    ClosedModels, InBook: "gemini", AtRouters: "google",
		Source: "https://ai.google.dev/api",
	},
	{
		ID: "azure", Label: "Azure OpenAI and Foundry", Group: clouds, Kind: "azure",
		Sells: Deployments, InBook: "azure",
		Source: "https://learn.microsoft.com/azure/ai-foundry/openai/reference",
	},
	{
		ID: "bedrock", Label: "Amazon Bedrock", Group: clouds, Kind: "bedrock",
		OnHangup: "drain",
		Sells:    OthersModels, InBook: "bedrock",
		Source: "https://docs.aws.amazon.com/bedrock/latest/userguide/models-supported.html",
	},
	{
		ID: "bedrock_mantle", Label: "Amazon Bedrock Mantle", Group: clouds, Kind: "bedrock_mantle",
		OnHangup: "drain",
		Sells:    OthersModels, InBook: "bedrock_mantle",
		Source: "https://docs.aws.amazon.com/bedrock/latest/userguide/endpoints.html",
	},
	{
		ID: "vertex", Label: "Google Vertex AI", Group: clouds, Kind: "vertex",
		OnHangup: "drain",
		Sells:    ClosedModels, InBook: "vertex_ai",
		Source: "https://cloud.google.com/vertex-ai/generative-ai/docs/reference/rest",
	},
	{
		ID: "openrouter", Label: "OpenRouter", Group: compatible, Kind: "openai", BaseURL: "https://openrouter.ai/api/v1",
		PricePrefix: "openrouter",
		OnHangup:    "drain", // those providers go on billing behind it
		Sells:       AllModels,
		Source:      "https://openrouter.ai/docs/quickstart",
	},
	{
		ID: "groq", Label: "Groq", Group: compatible, Kind: "openai", BaseURL: "https://api.groq.com/openai/v1",
		PricePrefix: "groq", OnHangup: "finish",
		Sells:  OthersModels,
		Source: "https://console.groq.com/docs/openai",
	},
	{
		ID: "mistral", Label: "Mistral", Group: compatible, Kind: "openai", BaseURL: "https://api.mistral.ai/v1",
		PricePrefix: "mistral", OnHangup: "finish", ChatOnly: true,
		Sells:  OpenModels,
		Source: "https://docs.mistral.ai/api",
	},
	{
		ID: "deepseek", Label: "DeepSeek", Group: compatible, Kind: "openai", BaseURL: "https://api.deepseek.com/v1",
		PricePrefix: "deepseek", ChatOnly: true,
		Sells:  OpenModels,
		Source: "https://api-docs.deepseek.com",
	},
	{
		ID: "xai", Label: "xAI", Group: compatible, Kind: "openai", BaseURL: "https://api.x.ai/v1",
		PricePrefix: "xai",
		Sells:       ClosedModels, AtRouters: "x-ai",
		Source: "https://docs.x.ai/docs/api-reference",
	},
	{
		ID: "together", Label: "Together AI", Group: compatible, Kind: "openai", BaseURL: "https://api.together.xyz/v1",
		PricePrefix: "together_ai", ChatOnly: true,
		Sells:  OthersModels,
		Source: "https://docs.together.ai/docs/openai-api-compatibility",
	},
	{
		ID: "fireworks", Label: "Fireworks AI", Group: compatible, Kind: "openai", BaseURL: "https://api.fireworks.ai/inference/v1",
		PricePrefix: "fireworks_ai",
		Sells:       OthersModels,
		Source:      "https://docs.fireworks.ai/tools-sdks/openai-compatibility",
	},
	{
		ID: "cerebras", Label: "Cerebras", Group: compatible, Kind: "openai", BaseURL: "https://api.cerebras.ai/v1",
		PricePrefix: "cerebras", ChatOnly: true,
		Sells:  OthersModels,
		Source: "https://inference-docs.cerebras.ai/resources/openai",
	},
	{
		ID: "ollama", Label: "Ollama", Group: compatible, Kind: "openai", BaseURL: "http://127.0.0.1:11434/v1",
		PricePrefix: "ollama", SelfHosted: true,
		Sells:  Deployments,
		Source: "https://docs.ollama.com/api/openai-compatibility",
	},
	{
		ID: "vllm", Label: "vLLM", Group: compatible, Kind: "openai", BaseURL: "http://127.0.0.1:8000/v1",
		PricePrefix: "vllm", SelfHosted: true,
		Sells:  Deployments,
		Source: "https://docs.vllm.ai/en/latest/serving/openai_compatible_server.html",
	},
}

// IDs returns the ids of all presets.
func IDs() (ids []string) {
	for _, p := range All() {
		ids = append(ids, p.ID)
	}
	return ids
}

// Find returns the preset with an id or a price prefix, or the zero value.
func Find(name string) Preset {
	if i := slices.IndexFunc(all, func(p Preset) bool { return p.ID == name || p.PricePrefix == name && name != "" }); i >= 0 {
		return all[i]
	}
	return Preset{}
}

// Settings points to the settings of a provider that a preset can fill in.
type Settings struct {
	Preset, Kind, BaseURL, PricePrefix, OnHangup *string
	APIs                                         *[]string
	StandInPrices                                **bool
}

// Check returns an error if no preset has a name.
func Check(name string) error {
	if Find(name).ID == "" {
		return message.New("There is no preset %.40q. Choose one of %s.", name, strings.Join(IDs(), ", "))
	}
	return nil
}

// Fill gives the empty settings the values of their preset, if they have one.
func Fill(s Settings) error {
	if *s.Preset == "" {
		return nil
	}
	p := Find(*s.Preset)
	if p.ID == "" {
		return Check(*s.Preset)
	}
	*s.Preset = p.ID
	*s.Kind, *s.BaseURL = cmp.Or(*s.Kind, p.Kind), cmp.Or(*s.BaseURL, p.BaseURL)
	*s.PricePrefix, *s.OnHangup = cmp.Or(*s.PricePrefix, p.PricePrefix), cmp.Or(*s.OnHangup, p.OnHangup)
	*s.StandInPrices = cmp.Or(*s.StandInPrices, new(!p.SelfHosted))
	if len(*s.APIs) == 0 && p.ChatOnly {
		*s.APIs = []string{"chat"}
	}
	return nil
}

// PublicPriceMap is the price map from which the built-in catalog is made, as its authors keep it up to date.
const PublicPriceMap = "https://raw.githubusercontent.com/BerriAI/litellm/main/model_prices_and_context_window.json"
