package tokenizer

import (
	"compress/gzip"
	_ "embed"
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"
)

var (
	//go:embed o200k_base.gz
	o200kFile string
	//go:embed cl100k_base.gz
	cl100kFile string
)

// Parts of the patterns that split a text. The \s of package regexp is ASCII only.
const (
	space       = `\s\v\x{85}\p{Z}`
	lead        = `[^\r\n\p{L}\p{N}]?`
	upper       = `[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]`
	lower       = `[\p{Ll}\p{Lm}\p{Lo}\p{M}]`
	contraction = `(?i:'s|'t|'re|'ve|'m|'ll|'d)`
	digits      = `\p{N}{1,3}`
	signs       = ` ?[^` + space + `\p{L}\p{N}]+`
	blanks      = `[` + space + `]*[\r\n]+|[` + space + `]+`
)

// The vocabularies are loaded at the first call, which takes some tens of milliseconds and some megabytes.
var (
	// O200k is o200k_base, of GPT-4o and later models.
	O200k = sync.OnceValue(func() *Vocabulary {
		return load(o200kFile, lead+upper+`*`+lower+`+`+contraction+`?`, lead+upper+`+`+lower+`*`+contraction+`?`, digits, signs+`[\r\n/]*`, blanks)
	})
	// Cl100k is cl100k_base, of GPT-3.5 and GPT-4.
	Cl100k = sync.OnceValue(func() *Vocabulary {
		return load(cl100kFile, contraction, lead+`\p{L}+`, digits, signs+`[\r\n]*`, blanks)
	})
)

// Vocabulary is the tokens of a family of models. It is safe for concurrent use.
type Vocabulary struct {
	ranks map[string]int
	piece *regexp.Regexp // matches at least the first character of any text
}

// load reads an embedded file. A piece is what the first of the patterns matches that matches at all.
func load(file string, patterns ...string) *Vocabulary {
	var plain strings.Builder
	r, err := gzip.NewReader(strings.NewReader(file))
	if err == nil {
		_, err = io.Copy(&plain, r)
	}
	if err != nil {
		panic("the embedded vocabulary is damaged: " + err.Error())
	}
	v := &Vocabulary{ranks: map[string]int{}, piece: regexp.MustCompile(`^(?:` + strings.Join(patterns, "|") + `)`)}
	for rest := plain.String(); rest != ""; {
		end := 1 + int(rest[0])
		v.ranks[rest[1:end]] = len(v.ranks)
		rest = rest[end:]
	}
	return v
}

// Count returns how many tokens a text is. A byte that is not UTF-8 counts as U+FFFD. It takes O(n log n) time
// for n bytes.
func (v *Vocabulary) Count(text string) (n int) {
	if !utf8.ValidString(text) {
		text = string([]rune(text))
	}
	for text != "" {
		piece := v.firstPiece(text)
		n += v.merged(piece)
		text = text[len(piece):]
	}
	return n
}

// firstPiece returns the start of a text that no token reaches beyond. It is not empty.
func (v *Vocabulary) firstPiece(text string) string {
	// Most pieces of prose are a word in small letters, which is found much faster without the patterns.
	word := strings.TrimPrefix(text, " ")
	if rest := strings.TrimLeft(word, "abcdefghijklmnopqrstuvwxyz"); len(rest) < len(word) && rest != "" && strings.IndexByte(" ,.\n", rest[0]) >= 0 {
		return text[:len(text)-len(rest)]
	}
	piece := v.piece.FindString(text)
	// The last of several blanks goes with what follows. OpenAI's patterns say so by a lookahead, \s+(?!\S),
	// which package regexp lacks.
	last, size := utf8.DecodeLastRuneInString(piece)
	if size < len(piece) && len(piece) < len(text) && last != '\r' && last != '\n' && strings.TrimSpace(piece) == "" {
		return piece[:len(piece)-size]
	}
	return piece
}
