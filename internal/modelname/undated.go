package modelname

import "time"

// layouts are the dates that end a snapshot's name: OpenAI's, Anthropic's, Anthropic's on Vertex AI, and
// the short ones of gpt-4-0613 and mistral-large-2411.
var layouts = [...]string{"-2006-01-02", "-20060102", "@20060102", "-0102", "-0601"}

// Undated returns a model's name without the date of its snapshot: gpt-4o for gpt-4o-2024-08-06.
func Undated(name string) string {
	for _, layout := range layouts {
		at := len(name) - len(layout)
		if at <= 0 || name[at] != layout[0] || !digitsAs(layout, name[at:]) {
			continue
		}
		if t, err := time.Parse(layout[1:], name[at+1:]); err == nil && t.Year() < 2100 {
			return name[:at]
		}
	}
	return name
}

// digitsAs reports whether text has digits where a layout has. It spares time.Parse an error, which allocates.
func digitsAs(layout, text string) bool {
	for i := range len(layout) {
		if (layout[i]-'0' < 10) != (text[i]-'0' < 10) {
			return false
		}
	}
	return true
}
