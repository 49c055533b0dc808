package tokenizer

import (
	"bytes"
	"compress/gzip"
	"flag"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode"

	"github.com/tiktoken-go/tokenizer/codec"
)

var update = flag.Bool("update", false, "write the vocabularies' files from the library")

var vocabularies = []struct {
	name    string
	size    int
	ours    func() *Vocabulary
	library func() *codec.Codec
}{
	{"o200k_base", 199_998, O200k, sync.OnceValue(codec.NewO200kBase)},
	{"cl100k_base", 100_256, Cl100k, sync.OnceValue(codec.NewCl100kBase)},
}

func TestVocabulariesAreTheLibrarys(t *testing.T) {
	for _, v := range vocabularies {
		var all []string
		for {
			token, err := v.library().Decode([]uint{uint(len(all))})
			if err != nil {
				break
			}
			all = append(all, token)
		}
		if *update {
			write(t, v.name+".gz", all)
			continue
		}
		ranks := v.ours().ranks
		if len(all) != v.size || len(ranks) != v.size {
			t.Fatalf("%s has %d tokens, and %d in the library, want %d", v.name, len(ranks), len(all), v.size)
		}
		for want, token := range all {
			if got, ok := ranks[token]; !ok || got != want {
				t.Fatalf("%s: %q has rank %d (%t), want %d", v.name, token, got, ok, want)
			}
		}
	}
}

func write(t *testing.T, path string, tokens []string) {
	var file bytes.Buffer
	w, _ := gzip.NewWriterLevel(&file, gzip.BestCompression) // a valid level
	for _, token := range tokens {
		w.Write(append([]byte{byte(len(token))}, token...)) // a buffer takes all
	}
	w.Close()
	if err := os.WriteFile(path, file.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// blankLine is a line of blanks only. The library begins a new piece there, and OpenAI's tiktoken does not.
var blankLine = regexp.MustCompile(`[\r\n][\t\v\f\x{85}\p{Z}]+[\r\n]`)

// The counts are those of tiktoken 0.14.0, in both vocabularies. The library also skips U+007F.
func TestCountAgreesWithTiktokenWhereTheLibraryDoesNot(t *testing.T) {
	for text, want := range map[string]int{"\n  \n": 1, "a\n \n \n b": 4, "\x7f": 1} {
		for _, v := range vocabularies {
			if got := v.ours().Count(text); got != want {
				t.Errorf("%s: %q is %d tokens, want %d", v.name, text, got, want)
			}
		}
	}
}

// agrees compares with the library, after emptying the lines of blanks.
func agrees(t *testing.T, text string) {
	t.Helper()
	for blankLine.MatchString(text) {
		text = blankLine.ReplaceAllString(text, "\n\n")
	}
	for _, v := range vocabularies {
		want, err := v.library().Count(text)
		if got := v.ours().Count(text); err != nil || got != want {
			t.Fatalf("%s: %+.200q is %d tokens, and %d by the library (%v)", v.name, text, got, want, err)
		}
	}
}

// fragments are of each class that the patterns tell apart.
var fragments = []string{
	" ", " ", "  ", "\t", "\n", "\r", "\r\n", "\v", "\f", "\x1c", "\u0085", "\u00a0", "\u2028", "\u3000", "\u200b", "\x00",
	"a", "e", "the", "ing", "A", "HTTP", "ǅ", "ʰ", "中", "東京", "\u0301", "é", "ß", "İ", "Привет", "नमस्ते", "مرحبا",
	"'", "'s", "'S", "'ſ", "'t", "'re", "'VE", "'m", "'lL", "'d", "1", "2024", "٣", "½", "Ⅷ",
	".", "/", "==", "{\"", "-", "😀", "<|endoftext|>", "\ufffd", "\xff", "\xe4\xb8",
}

func TestCountAgreesWithTheLibraryOnMixedText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var text strings.Builder
		for range random.IntN(12) {
			text.WriteString(fragments[random.IntN(len(fragments))])
		}
		agrees(t, text.String())
	}
}

func TestCountAgreesWithTheLibraryOnLongRuns(t *testing.T) {
	for _, f := range fragments {
		agrees(t, strings.Repeat(f, 301))
		agrees(t, strings.Repeat(f, 301)+"x")
	}
	agrees(t, strings.Repeat("a", 64<<10))
}

func TestCountAgreesWithTheLibraryOnProse(t *testing.T) {
	for _, path := range []string{"../../LICENSE", "../../README.md", "merge.go"} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		agrees(t, string(text))
	}
}

// Count would never end if a character began no piece, and firstPiece must mean by a blank what the patterns do.
func TestEveryCharacterBeginsAPiece(t *testing.T) {
	for _, v := range vocabularies {
		for r := rune(0); r <= unicode.MaxRune; r++ {
			if r > 0xffff && r%97 != 0 {
				continue
			}
			if got := v.ours().firstPiece(string(r)); got != string(r) {
				t.Fatalf("%s: the first piece of %U is %q", v.name, r, got)
			}
			if unicode.IsSpace(r) || unicode.Is(unicode.Z, r) {
				agrees(t, "a"+strings.Repeat(string(r), 3)+"b")
			}
		}
	}
}

// mergedSlowly is the definition of merged.
func mergedSlowly(v *Vocabulary, piece string) int {
	if _, ok := v.ranks[piece]; ok {
		return 1
	}
	var parts []string
	for i := range len(piece) {
		parts = append(parts, piece[i:i+1])
	}
	for {
		at, lowest := -1, len(v.ranks)
		for i := range len(parts) - 1 {
			if rank, ok := v.ranks[parts[i]+parts[i+1]]; ok && rank < lowest {
				at, lowest = i, rank
			}
		}
		if at < 0 {
			return len(parts)
		}
		parts = slices.Replace(parts, at, at+2, parts[at]+parts[at+1])
	}
}

// The library is no judge of arbitrary text, since it miscounts some.
func FuzzCount(f *testing.F) {
	f.Add("It's 2024:  \"Hello\",\r\n\t東京 \xff")
	f.Add(strings.Join(fragments, ""))
	f.Fuzz(func(t *testing.T, text string) {
		text = text[:min(len(text), 300)]
		for _, v := range vocabularies {
			if got, want := v.ours().merged(text), mergedSlowly(v.ours(), text); got != want {
				t.Errorf("%s: %+q as one piece is %d tokens, want %d", v.name, text, got, want)
			}
			if n, most := v.ours().Count(text), len(string([]rune(text))); n < min(1, most) || n > most {
				t.Errorf("%s: %+q is %d tokens, and has %d bytes", v.name, text, n, most)
			}
		}
	})
}

func BenchmarkCount(b *testing.B) {
	license, err := os.ReadFile("../../LICENSE")
	if err != nil {
		b.Fatal(err)
	}
	v := vocabularies[0]
	v.ours()
	v.library()
	for name, text := range map[string]string{"prose": string(license), "one letter": strings.Repeat("a", 64<<10)} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				v.ours().Count(text)
			}
		})
		b.Run(name+" by the library", func(b *testing.B) {
			for b.Loop() {
				v.library().Count(text)
			}
		})
	}
}
