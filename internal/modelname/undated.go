package modelname

import "time"

// layouts are the dates that end a snapshot's name: OpenAI's, Anthropic's, and Anthropic's on Vertex AI.
var layouts = [...]string{"-2006-01-02", "-20060102", "@20060102"}

// Undated returns a model's name without the date of its snapshot: gpt-4o for gpt-4o-2024-08-06.
func Undated(name string) string {
	for _, layout := range layouts {
		at := len(name) - len(layout)
		if at <= 0 || name[at:at+3] != layout[:3] {
			continue
		}
		if _, err := time.Parse(layout[1:], name[at+1:]); err == nil {
			return name[:at]
		}
	}
	return name
}
