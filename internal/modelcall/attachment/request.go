package attachment

// Uncounted is what a request says about the input that is not its text.
type Uncounted struct {
	Files       int64 // of its estimated tokens, those of images, documents, audio and video
	Surplus     int64 // beyond its estimated tokens; see File.Surplus
	FetchTokens int64 // the most of one page that web_fetch brings in; 0: no limit
	ToolsOff    bool  // its tool_choice lets no tool run
}

// Of takes a *provider.Request. That package sets it, because a method there would be public for good.
var Of func(request any) Uncounted

// WebPlugin is the type of tool that stands for OpenRouter's web plugin.
const WebPlugin = "openrouter:web"
