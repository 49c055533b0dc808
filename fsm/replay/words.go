package replay

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

//go:embed words.txt
var wordsFile string

var formerFormats = sync.OnceValue(func() map[string]string {
	formats := map[string]string{}
	var today []string
	for line := range strings.Lines(wordsFile) {
		key, quoted, _ := strings.Cut(strings.TrimSpace(line), " ")
		format, _ := strconv.Unquote(quoted)
		switch key {
		case "now":
			today = append(today, format)
		case "was":
			for _, now := range today {
				formats[now] = format
			}
			today = nil
		}
	}
	return formats
})

// FormerWords returns the format that a message had under RefusalWordsAreSummed or FormerWordsAreStored, given today's.
func FormerWords(format string) string {
	if former, ok := formerFormats()[format]; ok {
		return former
	}
	return format
}
