package replay

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

//go:embed words.txt
var wordsFile string

//go:embed words_13.txt
var wordsOf13File string

var (
	formerFormats = sync.OnceValue(func() map[string]string { return parseWords(wordsFile) })
	formatsOf13   = sync.OnceValue(func() map[string]string { return parseWords(wordsOf13File) })
)

// parseWords returns the former formats in a file of words, by today's formats.
func parseWords(file string) map[string]string {
	formats := map[string]string{}
	var today []string
	for line := range strings.Lines(file) {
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
}

// FormerWords returns the format that a message had under RefusalWordsAreSummed or FormerWordsAreStored, given today's.
func FormerWords(format string) string {
	if former, ok := formerFormats()[format]; ok {
		return former
	}
	return format
}

// WordsOf13 returns the format that a message had under WordsOf13AreStored, given today's.
func WordsOf13(format string) string {
	if former, ok := formatsOf13()[format]; ok {
		return former
	}
	return format
}
